public import QuartetBase
import QuartetJSON
public import QuartetModel
public import QuartetRights
public import QuartetTopology

/// A parsed snapshot of the cluster metadata: members, survival goals, roles, tokens and revocations.
///
/// It remembers the revision of each row, so that ``transaction(_:)`` can build a write that fails if the rows it
/// relies on have changed.
public struct ControlRows: Hashable, Sendable {
  public private(set) var nodes: [NodeID: NodeRow] = [:]
  /// The desired members of each Raft group, keyed by keyspace.
  public private(set) var groups: [String: GroupRow] = [:]
  public private(set) var nextReplica: NextReplicaRow?
  /// The survival goals that membership changes must preserve.
  public private(set) var goals: [SurvivalGoal] = []
  public private(set) var setUp: SetUpRow?
  /// The cluster's feature level, or nil if it is unchanged since bootstrap.
  public private(set) var level: UInt16?
  /// A counter that rises with each command that changes the desired members. It is 0 if the row is absent.
  public private(set) var era: UInt32 = 0
  /// How often the desired members of `system` were written. Every change of the cluster's nodes does that.
  private(set) var membershipChanges: UInt32 = 0
  public private(set) var revoked: [Digest: RevokedRow] = [:]
  public private(set) var revokedNames: [Principal: RevokedRow] = [:]
  /// The roles that are not built in, by name.
  public private(set) var roles: [String: Role] = [:]
  /// The names of roles, by principal or prefix.
  public private(set) var grants: [String: [String]] = [:]
  public private(set) var tokens: [Digest: AccessRules.Token] = [:]
  /// The suppliers that are or were isolated, keyed by their label.
  public private(set) var suppliers: [String: SupplierRow] = [:]
  public private(set) var drills: [String: DrillRow] = [:]
  public private(set) var drains: [DrainTarget: DrainRow] = [:]
  private var drainedNodes: Set<NodeID> = []
  /// The access rules derived from `roles`, `grants` and `tokens`.
  public private(set) var access = AccessRules()
  /// The keys and names to refuse, derived from `revoked`, `revokedNames` and `suppliers`.
  public private(set) var revocations = Revocations()
  /// The revision at which each metadata row was last written.
  private var revisions: [ControlKey: Revision] = [:]

  /// The error for a row that cannot be parsed. All the rows are then rejected, because skipping only this one could
  /// apply half of a change.
  public struct Unreadable: Error, Hashable, Sendable, CustomStringConvertible {
    public let key: ControlKey
    public let error: RowError
    public var description: String { "row '\(String(decoding: key.key.bytes, as: UTF8.self))': \(error)" }
  }

  /// A write, deletion or precondition for one metadata row.
  public enum Change: Hashable, Sendable {
    case node(NodeRow)
    case group(keyspace: String, GroupRow)
    case nextReplica(NextReplicaRow)
    case goals([SurvivalGoal])
    case setUp(SetUpRow)
    case level(UInt16)
    case era(UInt32)
    case revoked(Digest, RevokedRow)
    case revokedName(Principal, RevokedRow)
    case role(Role)
    case grant(String, roles: [String])
    case token(Digest, AccessRules.Token)
    case supplier(SupplierRow)
    case drill(supplier: String, DrillRow)
    case drain(DrainTarget, DrainRow)
    case deletion(ControlKey)
    /// The row is not written, but the transaction fails if it has changed.
    case unchanged(ControlKey)
  }

  /// Creates empty metadata, which describes a cluster that is unchanged since bootstrap.
  public init() {}

  /// Parses the result of one query of ``ControlKey/range``, which must include values. Unknown keys are skipped.
  public init(_ items: [KeyValue]) throws(Unreadable) {
    for item in items {
      guard let key = ControlKey(item.key) else { continue }
      let bytes = item.value?.bytes ?? []
      do throws(RowError) {
        switch key {
        case .node(let node): nodes[node] = try NodeRow(node, from: bytes)
        case .group(let keyspace):
          groups[keyspace] = try GroupRow(from: bytes)
          if keyspace == ControlKey.keyspace { membershipChanges = UInt32(min(item.version, UInt64(Self.eraMax / 2))) }
          guard [nil, keyspace].contains(groups[keyspace]?.home?.rule.nation.description) else {
            throw .invalid("rule", expected: "the keyspace's own nation")
          }
        case .nextReplica: nextReplica = try NextReplicaRow(from: bytes)
        case .goals:
          var reader = try MetadataRowParser(bytes)
          goals = try reader.texts("survives", "goals such as supplier+node") { SurvivalGoal(word: $0) }
        case .setUp: setUp = SetUpRow(from: bytes)
        case .level:
          var reader = try MetadataRowParser(bytes)
          level = try reader.value("level").uint64.flatMap { UInt16(exactly: $0) }
          guard let level, level > 0 else { throw .invalid("level", expected: "a number from 1 to \(UInt16.max)") }
        case .era:
          var reader = try MetadataRowParser(bytes)
          era = UInt32(clamping: try reader.value("era").uint64 ?? 0)
          guard (1...Self.eraMax).contains(era) else {
            throw .invalid("era", expected: "a number from 1 to \(Self.eraMax)")
          }
        case .revoked(let hash): revoked[hash] = RevokedRow(from: bytes)
        case .revokedName(let principal): revokedNames[principal] = RevokedRow(from: bytes)
        case .role(let name): roles[name] = try Role(name, from: bytes)
        case .grant(let grantee):
          var reader = try MetadataRowParser(bytes)
          grants[grantee] = try reader.roleNames()
        case .token(let hash): tokens[hash] = try AccessRules.Token(from: bytes)
        case .supplier(let label): suppliers[label] = try SupplierRow(from: bytes)
        case .drill(let label): drills[label] = try DrillRow(from: bytes)
        case .drain(let target): drains[target] = try DrainRow(from: bytes)
        }
      } catch { throw Unreadable(key: key, error: error) }
      revisions[key] = item.modRevision
    }
    revocations.keys = Set(revoked.keys).union(suppliers.values.flatMap(\.former))
    revocations.names = suppliers.mapValues { $0.state == .isolated ? [] : $0.accepted }
    for (principal, row) in revokedNames { revocations.names[principal.description] = Set(row.accepted) }
    let valid = tokens.filter { hash, token in
      !revocations.keys.contains(hash) && suppliers[token.principal.supplier]?.state != .isolated
    }
    access = AccessRules(grants: grants, roles: Array(roles.values), tokens: valid)
    drainedNodes = Set(drains.keys.flatMap(members(drainedBy:)))
  }

  /// Whether the member is drained, by its own name or with its supplier. It should lead only if no other voter can.
  public func isDrained(_ node: NodeID) -> Bool {
    drainedNodes.contains(node)
  }

  /// The access rules for `quartet serve`. Unlike `access`, they include roles that were granted only for use through
  /// that server.
  package var accessAtServe: AccessRules {
    let valid = access.tokens.mapValues {
      AccessRules.Token(principal: $0.principal, roles: $0.roles.map(Role.plainName), expires: $0.expires)
    }
    return AccessRules(
      grants: grants.mapValues { $0.map(Role.plainName) }, roles: Array(roles.values), tokens: valid, isAtServer: true)
  }

  /// The labels of the suppliers that are isolated, sorted.
  package var isolatedSuppliers: [String] { suppliers.filter { $0.value.state == .isolated }.keys.sorted() }

  /// The configured local quorum rules, in the order of `Nation.allCases`.
  public var homeRules: [HomeRule] { Nation.allCases.compactMap { groups[$0.description]?.home?.rule } }

  /// The ids of the data directories that were removed, isolated or replaced. None of them can become a member again.
  private var departed: Set<Identifier> {
    Set(nodes.values.flatMap { $0.replaced + ($0.state == .member ? [] : [$0.store]) })
  }

  /// Whether `other` contains a membership change that this snapshot lacks. If so, this snapshot is not the newer one,
  /// whatever its revision.
  public func lacksChange(of other: ControlRows) -> Bool {
    let departed = departed
    return !departed.isSuperset(of: other.departed)
      || other.nodes.contains { nodes[$0.key]?.store != $0.value.store && !departed.contains($0.value.store) }
  }

  /// Returns the revision at which a row was last written, or zero if it is absent.
  func revision(of key: ControlKey) -> Revision { revisions[key] ?? .zero }

  /// Builds a transaction that writes all of `changes`, or nothing if the membership has changed since this snapshot.
  ///
  /// It checks the revisions of the rows that it writes, and of those on which plans depend: all groups, `c/next`, the
  /// goals and the feature level. Other rows, such as a node's address, may change meanwhile. A checked row that was
  /// absent must still be absent. If two changes affect one row, the last wins.
  public func transaction(_ changes: [Change]) -> Transaction {
    var puts: [ControlKey: [UInt8]?] = [:]
    var read = Set(groups.keys.map { ControlKey.group(keyspace: $0) }).union([.nextReplica, .goals, .level])
    for change in changes {
      switch change {
      case .node(let row): puts[.node(row.node.id)] = row.bytes
      case .group(let keyspace, let row): puts[.group(keyspace: keyspace)] = row.bytes
      case .nextReplica(let row): puts[.nextReplica] = row.bytes
      case .goals(let goals): puts[.goals] = row(["survives": .array(goals.map { .string($0.word) })], []).serialized()
      case .setUp(let row): puts[.setUp] = row.bytes
      case .level(let level): puts[.level] = row(["level": .integer(level)], []).serialized()
      case .era(let era): puts[.era] = row(["era": .integer(era)], []).serialized()
      case .revoked(let hash, let row): puts[.revoked(hash)] = row.bytes
      case .revokedName(let principal, let row): puts[.revokedName(principal)] = row.bytes
      case .role(let role): puts[.role(role.name)] = role.json.serialized()
      case .grant(let grantee, let names):
        puts[.grant(grantee)] = row(["roles": .array(names.map { .string($0) })], []).serialized()
      case .token(let hash, let token): puts[.token(hash)] = token.json.serialized()
      case .supplier(let row): puts[.supplier(Principal.label(ofSupplier: row.name))] = row.json.serialized()
      case .drill(let label, let row): puts[.drill(label)] = row.json.serialized()
      case .drain(let target, let row): puts[.drain(target)] = row.json.serialized()
      case .deletion(let key): puts.updateValue(nil, forKey: key)
      case .unchanged(let key): read.insert(key)
      }
    }
    return Transaction(
      compares: read.union(puts.keys).sorted { $0.key < $1.key }.map { key in
        Compare(key: key.key, relation: .equal, target: .modRevision(revision(of: key)))
      },
      success: puts.sorted { $0.key.key < $1.key.key }.map { key, bytes in
        bytes.map { .put(key: key.key, value: Value($0), wantsPrevious: false) }
          ?? .delete(KeyRange(only: key.key), wantsPrevious: false)
      })
  }
}
