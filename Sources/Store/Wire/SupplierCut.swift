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
  /// If it is set, a drill cuts off the nodes of this nation, and `supplier` is empty. It needs protocol 4.
  package private(set) var nation: Nation?

  public init(supplier: String, purpose: Purpose) {
    self.supplier = supplier
    self.purpose = purpose
  }

  package init(nation: Nation, purpose: Purpose) {
    self.init(supplier: "", purpose: purpose)
    self.nation = nation
  }

  /// What is cut off, as in "supplier b".
  package var subject: String { nation.map { "nation \($0)" } ?? "supplier \(supplier)" }
}

/// Supplier, purpose (1). If the purpose has its highest bit set, the text names a nation.
extension SupplierCut: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.text(nation?.description ?? supplier)
    writer.u8(purpose.rawValue | (nation == nil ? 0 : 0x80))
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    let (name, code) = (try reader.text("cut's supplier", limit: Principal.bytesMax), try reader.u8("cut's purpose"))
    guard let purpose = Purpose(rawValue: code & 0x7F) else { throw .invalid(field: "cut's purpose") }
    guard code & 0x80 != 0 else {
      self.init(supplier: name, purpose: purpose)
      return
    }
    guard let nation = Nation(name), nation.description == name, purpose != .isolation else {
      throw .invalid(field: "cut's nation")
    }
    self.init(nation: nation, purpose: purpose)
  }
}
