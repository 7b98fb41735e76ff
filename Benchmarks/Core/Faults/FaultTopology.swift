/// The machines of `quartet-bench faults`: the nodes of `cluster/five-nodes.topology`, and one for the callers.
public enum FaultTopology {
  public enum Supplier: String, Hashable, Sendable, CaseIterable {
    case a = "A"
    case b = "B"
    case c = "C"

    public var nodes: [Node] { FaultTopology.nodes.filter { $0.supplier == self } }

    /// A keyspace whose preferred leaders all belong to this supplier.
    public var keyspace: String { nodes[0].nation }

    /// The next supplier in the cycle A, B, C. Fault descriptions call the faulty supplier A, and the next one B.
    public var next: Supplier {
      switch self {
      case .a: .b
      case .b: .c
      case .c: .a
      }
    }

    /// The previous supplier in the cycle A, B, C. Fault descriptions call the faulty supplier A, and the previous one
    /// C.
    public var previous: Supplier { next.next }
  }

  public struct Node: Hashable, Sendable {
    public let name: String
    public let nation: String
    public let supplier: Supplier
    public let host: String

    public var clientAddress: String { "\(host):\(clientPort)" }
    public var peerAddress: String { "\(host):\(peerPort)" }
    public var httpAddress: String { "\(host):\(httpPort)" }
  }

  public static let clientPort: UInt16 = 7400
  public static let peerPort: UInt16 = 7401
  public static let httpPort: UInt16 = 7402
  public static let callersHost = "10.77.0.100"

  /// The nodes in the order in which the test client tries them. Suppliers alternate, so a retry goes to another one.
  public static let nodes = [
    Node(name: "england-1", nation: "england", supplier: .a, host: "10.77.0.1"),
    Node(name: "scotland-1", nation: "scotland", supplier: .b, host: "10.77.0.3"),
    Node(name: "england-2", nation: "england", supplier: .a, host: "10.77.0.2"),
    Node(name: "wales-1", nation: "wales", supplier: .b, host: "10.77.0.4"),
    Node(name: "northern-ireland-1", nation: "northern-ireland", supplier: .c, host: "10.77.0.5"),
  ]

  /// Returns ``nodes``, rotated to begin with `first`.
  public static func rotation(from first: Node) -> [Node] {
    Array(nodes.drop { $0 != first } + nodes.prefix { $0 != first })
  }
}
