@_exported public import struct QuartetBase.Identifier
@_exported public import struct QuartetBase.Interval
@_exported public import struct QuartetBase.Key
@_exported public import struct QuartetBase.KeyRange
@_exported public import struct QuartetBase.LogTime
@_exported public import enum QuartetBase.Nation
@_exported public import enum QuartetBase.Outcome
@_exported public import struct QuartetBase.Revision
@_exported public import struct QuartetBase.WallTime
@_exported public import enum QuartetModel.CommandBody
@_exported public import enum QuartetModel.CommandResult
@_exported public import struct QuartetModel.KeyValue
@_exported public import struct QuartetModel.LeaseID
@_exported public import struct QuartetModel.LeaseState
@_exported public import struct QuartetModel.RangeQuery
@_exported public import struct QuartetModel.RangeResult
@_exported public import struct QuartetModel.Transaction
@_exported public import struct QuartetModel.TransactionResult
@_exported public import struct QuartetModel.Value
@_exported public import struct QuartetNetwork.TLSFiles
@_exported public import struct QuartetWire.ClusterMap
@_exported public import enum QuartetWire.FailureCode
@_exported public import struct QuartetWire.HistoryItem
@_exported public import struct QuartetWire.NodeStatus
@_exported public import struct QuartetWire.ReadRequest
@_exported public import struct QuartetWire.ReadResult

// `import QuartetClient` is enough to put, get and run a transaction: it brings the types that functions of this library
// name. `Actor` is not among them, as it would hide Swift's own: write `.init(principal: …)`.
