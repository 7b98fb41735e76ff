public import QuartetBase
import QuartetJSON
import QuartetTopology

/// The node or supplier that a drain moves leadership away from.
public enum DrainTarget: Hashable, Comparable, Sendable {
  /// The node with this name, even if its data directory is replaced.
  case node(NodeID)
  /// All present and future nodes of the supplier with this label.
  case supplier(String)

  init?(path: String) {
    let parts = path.split(separator: "/").map(String.init)
    guard parts.count == 2 else { return nil }
    if parts[0] == "node", let node = NodeID(parts[1]) {
      self = .node(node)
    } else if parts[0] == "supplier", Principal.isPart(parts[1]) {
      self = .supplier(parts[1])
    } else {
      return nil
    }
  }

  /// What follows `c/drain/` in the row's key.
  var path: String {
    switch self {
    case .node(let node): "node/\(node)"
    case .supplier(let label): "supplier/\(label)"
    }
  }
}

/// The row `c/drain/node/NAME` or `c/drain/supplier/LABEL`. Undoing the drain deletes it.
public struct DrainRow: Hashable, Sendable {
  /// The display name of the node or supplier.
  public let name: String
  /// The administrator who started the drain. Empty in a cluster without TLS.
  public let by: String
  public let at: WallTime
  /// The members that the drain covered when it started. They are stored here because, until the first membership
  /// change, no other row records a node's supplier.
  public let nodes: [NodeID]

  public init(name: String, by: String, at: WallTime, nodes: [NodeID]) {
    self.name = name
    self.by = by
    self.at = at
    self.nodes = nodes
  }

  init(from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    name = try reader.text("name", "a text") { $0 }
    by = try reader.text("by", "a text") { $0 }
    at = WallTime(milliseconds: try reader.milliseconds("at_ms"))
    nodes = try reader.texts("nodes", "names of nodes") { NodeID($0) }
  }

  var json: JSONValue {
    [
      "name": .string(name), "by": .string(by), "at_ms": .integer(at.milliseconds),
      "nodes": .array(nodes.map { .string($0.name) }),
    ]
  }
}

extension ControlRows {
  /// The members that the drain of `target` covers now, sorted by name.
  package func members(drainedBy target: DrainTarget) -> [NodeID] {
    guard let drain = drains[target] else { return [] }
    let recorded = nodes.values.filter { $0.state == .member }.map(\.node).filter {
      target == .node($0.id) || target == .supplier($0.supplier.label)
    }
    return (recorded.map(\.id) + drain.nodes.filter { nodes[$0] == nil }).sorted()
  }
}
