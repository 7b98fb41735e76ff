public import QuartetBase
public import QuartetJSON
import QuartetRaft
public import QuartetTopology

/// The row `c/node/NAME`: who the node is, where it listens, and which store may speak in its name.
public struct NodeRow: Hashable, Sendable {
  public enum State: String, Hashable, Sendable, CaseIterable {
    case member
    /// An administrator took it out of every group.
    case removed
    /// Nobody talks to it, and groups do not wait for others before they do without it.
    case isolated
  }

  public let node: NodeDescription
  public let store: Identifier
  /// All stores that the node had before, oldest first. One would not do: a node that was away through two replacements
  /// still believes in the first store, and its word must not count.
  public let replaced: [Identifier]
  public let state: State
  /// Members of newer programs, by name.
  public let others: [JSONMember]

  /// Refuses what could not be read again.
  public init(
    node: NodeDescription, store: Identifier, replaced: [Identifier] = [], state: State = .member
  ) throws(RowError) {
    try self.init(node, store, replaced, state, [])
  }

  private init(
    _ node: NodeDescription, _ store: Identifier, _ replaced: [Identifier], _ state: State, _ others: [JSONMember]
  ) throws(RowError) {
    guard !store.isZero, !replaced.contains(where: \.isZero) else { throw .invalid("store", expected: "not zero") }
    guard Set(replaced + [store]).count == replaced.count + 1 else { throw .twice("a store") }
    guard node.labels.count <= Member.labelsMax else {
      throw .invalid("labels", expected: "at most \(Member.labelsMax)")
    }
    for (name, text) in [("client", node.clientAddress), ("peer", node.peerAddress), ("http", node.httpAddress)] {
      // Whether it can be dialled is for the network to say; here it must be fit for logs. Empty: none.
      guard text.utf8.count <= 261, text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
        throw .invalid(name, expected: "an address without blanks, of at most 261 characters")
      }
    }
    self.node = node
    self.store = store
    self.replaced = replaced
    self.state = state
    self.others = others
  }

  /// The node with an empty disk, or on another machine: the present store is refused from now on.
  public func replacing(with store: Identifier, on node: NodeDescription? = nil) throws(RowError) -> NodeRow {
    try NodeRow(node ?? self.node, store, replaced + [self.store], .member, others)
  }

  /// The same node and store with other addresses or labels.
  public func with(node: NodeDescription) throws(RowError) -> NodeRow {
    try NodeRow(node, store, replaced, state, others)
  }

  public func with(state: State) throws(RowError) -> NodeRow { try NodeRow(node, store, replaced, state, others) }

  /// Reads the value of the row of the node `id`.
  public init(_ id: NodeID, from bytes: [UInt8]) throws(RowError) {
    var reader = try RowReader(bytes)
    let wantedStore = "the 32 hexadecimal digits of a store"
    let store = try reader.text("store", wantedStore, storeID)
    let replaced = try reader.texts("replaced", wantedStore, storeID)
    let supplier = try reader.text("supplier", "a supplier's name") { Supplier($0) }
    let nation = try reader.text("nation", "one of the four nations") { Nation($0) }
    var labels: [NodeLabel] = []
    if let value = reader.optional("labels") {
      guard let members = value.members else { throw .notAnObject("labels") }
      for member in members {
        guard let label = member.value.string.flatMap({ NodeLabel(member.name, $0) }) else {
          throw .invalid("labels", expected: "names and values of letters, digits, '-', '_' and '.'")
        }
        labels.append(label)
      }
    }
    let client = try reader.text("client", "an address") { $0 }
    let peer = try reader.text("peer", "an address") { $0 }
    let http = try reader.text("http", "an address") { $0 }
    let state = try reader.text("state", "member, removed or isolated") { State(rawValue: $0) }
    let node = NodeDescription(
      id: id, nation: nation, supplier: supplier, labels: labels, clientAddress: client, peerAddress: peer,
      httpAddress: http)
    try self.init(node, store, replaced, state, reader.others)
  }

  /// The one form of the row: known members in this order, then the others.
  public var bytes: [UInt8] {
    let labels = node.labels.map { JSONMember($0.name, .string($0.value)) }
    return row(
      [
        "store": .string(store.description),
        "replaced": replaced.isEmpty ? nil : .array(replaced.map { .string($0.description) }),
        "supplier": .string(node.supplier.name), "nation": .string(node.nation.description),
        "labels": labels.isEmpty ? nil : .object(labels), "client": .string(node.clientAddress),
        "peer": .string(node.peerAddress), "http": .string(node.httpAddress), "state": .string(state.rawValue),
      ], others
    ).serialized()
  }
}

func storeID(_ text: String) -> Identifier? { Identifier(text).flatMap { $0.isZero ? nil : $0 } }

/// An object of the known members that are present, then the others.
func row(_ known: KeyValuePairs<String, JSONValue?>, _ others: [JSONMember]) -> JSONValue {
  .object((JSONValue.object(present: known).members ?? []) + others)
}
