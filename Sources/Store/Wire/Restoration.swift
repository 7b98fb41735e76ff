package import QuartetBase

/// Says that a cluster is founded on the states that `quartet restore` has made.
package struct Restoration: Hashable, Sendable {
  /// Describes the restored state of one keyspace.
  package struct Start: Hashable, Sendable {
    package var keyspace: String
    /// A revision of the new cluster is a log index plus this.
    package var base: UInt64
    package var logTime: LogTime
    /// It covers rows, history and remembered requests, and is the first head of the chain.
    package var digest: Digest

    package init(keyspace: String, base: UInt64, logTime: LogTime, digest: Digest) {
      self.keyspace = keyspace
      self.base = base
      self.logTime = logTime
      self.digest = digest
    }
  }

  /// The stores that have the states. They are a majority of the founders, so no other node can be elected.
  package var holders: [Identifier]
  /// One for each keyspace, ascending by name.
  package var starts: [Start]

  package init(holders: [Identifier], starts: [Start]) {
    self.holders = holders
    self.starts = starts
  }

  package subscript(keyspace: String) -> Start? { starts.first { $0.keyspace == keyspace } }
}

/// Holders (a list of 16 bytes each), starts (a list).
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

/// Keyspace, base (8), log time (8), digest (32).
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
