public import QuartetBase

/// Orders one node to stop communicating with a supplier for a while. The order bypasses Raft, because that supplier's
/// nodes may be the leaders.
public struct SupplierCut: Hashable, Sendable {
  public enum Purpose: UInt8, Hashable, Sendable, CaseIterable {
    /// Blocks the supplier's nodes and clients, until the cluster metadata makes the isolation permanent.
    case isolation = 1
    /// Rehearses an outage by ignoring the supplier's nodes, but not its clients. A node ends the drill early if a
    /// keyspace loses its quorum.
    case drill = 2
    /// Ends a drill. The node returns an error if the drill has already ended, because an interrupted drill proves
    /// nothing.
    case endOfDrill = 3
  }

  /// How long a node enforces an isolation or a drill, by its own clock.
  public static let isolationLength = Interval.seconds(60)
  public static let drillLength = Interval.seconds(30)

  /// The supplier's label, in the form returned by ``QuartetBase/Principal/label(ofSupplier:)``.
  public var supplier: String
  public var purpose: Purpose
  /// If set, the drill partitions this nation's nodes instead, and `supplier` is empty.
  package private(set) var nation: Nation?

  public init(supplier: String, purpose: Purpose) {
    self.supplier = supplier
    self.purpose = purpose
  }

  package init(nation: Nation, purpose: Purpose) {
    self.init(supplier: "", purpose: purpose)
    self.nation = nation
  }

  /// The target of the partition for use in messages, such as "supplier b".
  package var subject: String { nation.map { "nation \($0)" } ?? "supplier \(supplier)" }
}

/// Wire format: the supplier's label, then the purpose (1 byte). If the purpose's highest bit is set, the label names a
/// nation.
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
