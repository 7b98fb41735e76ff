package import QuartetBase

/// Records that a cluster was bootstrapped from state files made by `quartet restore`.
package struct Restoration: Hashable, Sendable {
  /// Describes the restored state of one keyspace.
  package struct Start: Hashable, Sendable {
    package var keyspace: String
    /// The offset that converts the new cluster's log indexes into revisions: revision = index + base.
    package var base: UInt64
    package var logTime: LogTime
    /// A digest of the rows, history and idempotency keys. It is the initial value of the state's hash chain.
    package var digest: Digest

    package init(keyspace: String, base: UInt64, logTime: LogTime, digest: Digest) {
      self.keyspace = keyspace
      self.base = base
      self.logTime = logTime
      self.digest = digest
    }
  }

  /// The ids of the data directories that have the restored files. They are a majority of the initial members, so a
  /// node without the restored state cannot be elected.
  package var holders: [Identifier]
  /// One for each keyspace, ascending by name.
  package var starts: [Start]

  package init(holders: [Identifier], starts: [Start]) {
    self.holders = holders
    self.starts = starts
  }

  package subscript(keyspace: String) -> Start? { starts.first { $0.keyspace == keyspace } }
}

/// Wire format: a list of `holders` (16 bytes each), then a list of `starts`.
extension Restoration: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.count(holders.count)
    for store in holders { writer.identifier(store) }
    writer.list(starts)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    holders = []
    for _ in 0..<(try reader.count("restored stores", limit: Bounds.nodesMax, each: 16)) {
      holders.append(try reader.identifier("restored store"))
    }
    starts = try reader.list("restored states", limit: Bounds.groupsMax, each: 52)
  }
}

/// Wire format (sizes in bytes): keyspace, base (8), log time (8), digest (32).
extension Restoration.Start: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.text(keyspace)
    writer.u64(base)
    writer.i64(logTime.nanoseconds)
    writer.digest(digest)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    keyspace = try reader.name("restored keyspace")
    base = try reader.counter("restored base")
    logTime = try reader.logTime("restored log time")
    digest = try reader.digest("restored digest")
  }
}
