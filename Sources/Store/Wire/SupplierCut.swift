public import QuartetBase

/// Tells one node to stop talking to a supplier for a while. It needs no keyspace, because the supplier may lead them.
/// Only nodes of protocol 3 know it.
public struct SupplierCut: Hashable, Sendable {
  public enum Purpose: UInt8, Hashable, Sendable, CaseIterable {
    /// The supplier's peers and clients are cut off, until control rows make that permanent.
    case isolation = 1
    /// Only the supplier's peers are not heard. A node ends this early if a keyspace loses its majority.
    case drill = 2
    /// Ends a drill. The node refuses if the drill has ended already, because it then proves nothing.
    case endOfDrill = 3
  }

  /// How long a node keeps each kind of cut, by its own clock.
  public static let isolationLength = Interval.seconds(60)
  public static let drillLength = Interval.seconds(30)

  /// As ``QuartetBase/Principal/label(ofSupplier:)`` writes it.
  public var supplier: String
  public var purpose: Purpose

  public init(supplier: String, purpose: Purpose) {
    self.supplier = supplier
    self.purpose = purpose
  }
}

/// Supplier, purpose (1).
extension SupplierCut: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.text(supplier)
    writer.u8(purpose.rawValue)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    supplier = try reader.text("cut's supplier", limit: Principal.bytesMax)
    guard let purpose = Purpose(rawValue: try reader.u8("cut's purpose")) else {
      throw .invalid(field: "cut's purpose")
    }
    self.purpose = purpose
  }
}
