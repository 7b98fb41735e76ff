import QuartetBase
import QuartetModel

/// etcd's PutRequest.
struct EtcdPut: Hashable, Sendable {
  var key: Key
  var value: [UInt8]
  var wantsPrevious: Bool
  var lease: LeaseID?
  /// The key must exist, and keeps its lease: etcd's `ignore_lease`.
  var mustExist: Bool

  init(from reader: inout MessageReader) throws(GatewayError) {
    let key = try reader.bytes("key") ?? []
    value = try reader.bytes("value") ?? []
    lease = LeaseID(etcd: try reader.int64("lease"))
    wantsPrevious = try reader.bool("prev_kv")
    let ignoresValue = try reader.bool("ignore_value")
    mustExist = try reader.bool("ignore_lease")
    try reader.finish()
    guard !key.isEmpty else { throw .emptyKey(reader.name(of: "key")) }
    self.key = Key(key)
    if ignoresValue, !value.isEmpty {
      throw .invalid(
        "field '\(reader.name(of: "ignore_value"))' cannot be combined with a value", error: EtcdText.valueProvided)
    }
    if mustExist, lease != nil {
      throw .invalid(
        "field '\(reader.name(of: "ignore_lease"))' cannot be combined with a lease", error: EtcdText.leaseProvided)
    }
    guard !ignoresValue else {
      throw .unimplemented("field '\(reader.name(of: "ignore_value"))' is not supported: send the value")
    }
  }

  var operation: Operation { .put(key: key, value: Value(value), wantsPrevious: wantsPrevious) }

  var transaction: Transaction {
    let exists = Compare(key: key, relation: .greater, target: .version(0))
    var transaction = Transaction(compares: mustExist ? [exists] : [], success: [operation])
    transaction.leases[key] = lease
    return transaction
  }
}

/// etcd's DeleteRangeRequest.
struct EtcdDeleteRange: Hashable, Sendable {
  var range: KeyRange
  var wantsPrevious: Bool

  init(from reader: inout MessageReader) throws(GatewayError) {
    range = try KeyRange(etcd: &reader)
    wantsPrevious = try reader.bool("prev_kv")
    try reader.finish()
  }

  var operation: Operation { .delete(range, wantsPrevious: wantsPrevious) }
}

/// etcd's CompactionRequest. `physical` needs nothing: the state's file gives the room free as part of applying.
struct EtcdCompaction: Hashable, Sendable {
  var revision: Revision

  init(from reader: inout MessageReader) throws(GatewayError) {
    revision = Revision(UInt64(max(try reader.int64("revision") ?? 0, 0)))
    _ = try reader.bool("physical")
    try reader.finish()
  }
}
