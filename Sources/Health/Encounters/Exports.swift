@_exported public import struct QuartetBase.Identifier
@_exported public import struct QuartetBase.Interval
@_exported public import enum QuartetBase.Nation
@_exported public import enum QuartetBase.Outcome
@_exported public import struct QuartetBase.Revision
@_exported public import protocol QuartetClient.KeyValueStore
@_exported public import class QuartetClient.QuartetClient
@_exported public import struct QuartetIdentifiers.PatientNumber
@_exported public import enum QuartetJSON.JSONValue

// `import QuartetEncounters` is enough to work on encounters: it brings the types that functions of this library name.
