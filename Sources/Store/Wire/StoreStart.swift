public import QuartetBase

/// Identifies one start of a node by its data directory and boot count. A peer that knows of this start ignores votes
/// and acknowledgements from earlier ones.
public struct StoreStart: Hashable, Sendable {
  public var store: Identifier
  /// Incremented each time the node starts.
  public var bootCount: UInt64
  public init(store: Identifier, bootCount: UInt64) {
    self.store = store
    self.bootCount = bootCount
  }
}

/// Wire format: the data directory's id (16 bytes), then the boot count (8 bytes).
extension StoreStart: WirePart {
  static let byteCount = 24

  func write(to writer: inout ByteWriter) {
    writer.identifier(store)
    writer.u64(bootCount)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    let store = try reader.identifier("started store")
    self.init(store: store, bootCount: try reader.counter("start's boot count"))
  }
}
