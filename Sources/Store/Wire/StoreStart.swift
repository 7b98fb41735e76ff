public import QuartetBase

/// A start of a store's process that a node knows of. Who has met it counts no promise from an earlier one.
public struct StoreStart: Hashable, Sendable {
  public var store: Identifier
  /// Of the process, raised at each start.
  public var bootCount: UInt64
  public init(store: Identifier, bootCount: UInt64) {
    self.store = store
    self.bootCount = bootCount
  }
}

/// 24 bytes: store (16), boot count (8).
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
