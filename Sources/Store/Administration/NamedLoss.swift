public import QuartetBase
public import QuartetTopology

/// The failure of one node, supplier or nation, as `--accept-loss-of` names it: `supplier b`, `node wales-1`, `nation
/// wales`.
public enum NamedLoss: Hashable, Sendable, CustomStringConvertible {
  case node(NodeID)
  case supplier(Supplier)
  case nation(Nation)

  public init?(_ text: String) {
    let words = text.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
    guard words.count == 2 else { return nil }
    let loss: NamedLoss? =
      switch words[0] {
      case "node": NodeID(words[1]).map { .node($0) }
      case "supplier": Supplier(words[1]).map { .supplier($0) }
      case "nation": Nation(words[1]).map { .nation($0) }
      default: nil
      }
    guard let loss else { return nil }
    self = loss
  }

  public var description: String {
    switch self {
    case .node(let node): "node \(node)"
    case .supplier(let supplier): "supplier \(supplier)"
    case .nation(let nation): "nation \(nation)"
    }
  }
}
