public import QuartetBase
public import QuartetJSON
import QuartetRaft
public import QuartetTopology

/// The row `c/node/NAME`: a node's description and addresses, and the id of the only data directory that may act as
/// that node.
public struct NodeRow: Hashable, Sendable {
  public enum State: String, Hashable, Sendable, CaseIterable {
    case member
    /// An administrator removed the node from the cluster.
    case removed
    /// The node's supplier is isolated. Other nodes refuse it, and groups remove it without waiting for a replacement.
    case isolated
  }

  public let node: NodeDescription
  public let store: Identifier
  /// The ids of all earlier data directories of this node, oldest first. All are kept, because a peer that was down
  /// during two replacements still expects the first directory and refuses the current one. This list shows that such a
  /// peer is merely out of date.
  public let replaced: [Identifier]
  public let state: State
  /// Unknown JSON fields from newer versions, sorted by name and kept for writing back.
  public let others: [JSONMember]

  /// Validates the fields as parsing does, so that a row that is written can be read back.
  public init(
    node: NodeDescription, store: Identifier, replaced: [Identifier] = [], state: State = .member
  ) throws(RowError) {
    try self.init(node, store, replaced, state, [])
  }

  private init(
    _ node: NodeDescription, _ store: Identifier, _ replaced: [Identifier], _ state: State, _ others: [JSONMember]
  ) throws(RowError) {
    guard !store.isZero, !replaced.contains(where: \.isZero) else { throw .invalid("store", expected: "non-zero") }
    guard Set(replaced + [store]).count == replaced.count + 1 else { throw .twice("a data directory") }
    guard node.labels.count <= Member.labelsMax else {
      throw .invalid("labels", expected: "at most \(Member.labelsMax)")
    }
    for (name, text) in [("client", node.clientAddress), ("peer", node.peerAddress), ("http", node.httpAddress)] {
      // Check only that the address is safe to log, and leave the rest to the network layer. An empty string means no
      // address.
      guard text.utf8.count <= 261, text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
        throw .invalid(name, expected: "an address without spaces, of at most 261 characters")
      }
    }
    self.node = node
    self.store = store
    self.replaced = replaced
    self.state = state
    self.others = others
  }

  /// Returns the row after the node's disk or machine is replaced. The current data directory moves to `replaced`, and
  /// is refused from then on.
  public func replacing(with store: Identifier, on node: NodeDescription? = nil) throws(RowError) -> NodeRow {
    try NodeRow(node ?? self.node, store, replaced + [self.store], .member, others)
  }

  /// Returns a copy with new addresses or labels, and the same data directory.
  public func with(node: NodeDescription) throws(RowError) -> NodeRow {
    try NodeRow(node, store, replaced, state, others)
  }

  public func with(state: State) throws(RowError) -> NodeRow { try NodeRow(node, store, replaced, state, others) }

  /// Reads the value of the row of the node `id`.
  public init(_ id: NodeID, from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    let wantedStore = "the 32 hexadecimal digits of a data directory id"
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

  /// The row's canonical JSON encoding: the known fields in a fixed order, then the unknown ones.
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

/// Builds a JSON object from the `known` fields that are not nil, followed by `others`.
func row(_ known: KeyValuePairs<String, JSONValue?>, _ others: [JSONMember]) -> JSONValue {
  .object((JSONValue.object(present: known).members ?? []) + others)
}
