@_exported public import struct QuartetBase.Identifier
@_exported public import struct QuartetBase.Interval
@_exported public import struct QuartetBase.Key
@_exported public import enum QuartetBase.Nation
@_exported public import enum QuartetBase.Outcome
@_exported public import struct QuartetBase.Revision
@_exported public import struct QuartetClient.ChangeReply
@_exported public import protocol QuartetClient.ChangeSource
@_exported public import protocol QuartetClient.KeyValueStore
@_exported public import struct QuartetClient.Keyspace
@_exported public import class QuartetClient.QuartetClient
@_exported public import struct QuartetClient.QuartetError
@_exported public import struct QuartetClient.ReadOptions
@_exported public import struct QuartetClient.Reply
@_exported public import struct QuartetClient.StaleBound
@_exported public import struct QuartetClient.StaleReply
@_exported public import struct QuartetClient.WriteOptions
@_exported public import enum QuartetIdentifiers.IdentifierFault
@_exported public import struct QuartetIdentifiers.PatientNumber
@_exported public import struct QuartetJSON.JSONMember
@_exported public import struct QuartetJSON.JSONNumber
@_exported public import enum QuartetJSON.JSONValue
@_exported public import enum QuartetModel.CommandBody
@_exported public import enum QuartetModel.CommandResult
@_exported public import struct QuartetNetwork.TLSFiles
@_exported public import struct QuartetWire.ChangeQuery
@_exported public import struct QuartetWire.ReadRequest
@_exported public import struct QuartetWire.ReadResult

// These re-exports make `import QuartetEncounters` enough to use every type in this library's API.
// Tests/Services/exports checks that.
