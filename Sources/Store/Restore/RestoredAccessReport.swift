import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetRights
import QuartetTopology

/// A report of who has access to a restored cluster, and who has lost it.
package struct RestoredAccessReport {
  /// Roles that a principal or token had at or after the recovery point, but lacks in the new cluster.
  package struct DroppedRoles {
    package enum Cause: String {
      case withdrawnLater = "withdrawn after the point"
      case givenLater = "given after the point"
      case replaced = "replaced by --administrator"
      case unapproved = "not in the rules file"
    }

    package let name: String
    package let roles: [String]
    package let cause: Cause
    /// The last principal to change the grant or token after the recovery point, or empty if unknown.
    package let by: String
  }

  /// A supplier that stays isolated, or a name or key that stays revoked.
  package struct BlockedIdentity {
    package let name: String
    package let by: String
    package let isAfterPoint: Bool
  }

  /// A principal that changed the cluster metadata after the recovery point.
  package struct MetadataAuthor {
    package let name: String
    /// The kinds of metadata that were changed, such as "grants" and "revocations".
    package let subjects: [String]
    package let isIgnored: Bool
  }

  /// True if there are no grants, in which case every administrator's certificate has full access.
  package let isOpen: Bool
  package let administrators: [String]
  package private(set) var droppedGrants: [DroppedRoles] = []
  package private(set) var droppedTokens: [DroppedRoles] = []
  package private(set) var isolated: [BlockedIdentity] = []
  /// The names and keys that were revoked after the recovery point.
  package private(set) var revoked: [BlockedIdentity] = []
  package private(set) var changers: [MetadataAuthor] = []
  /// The restored grants, tokens and roles that a distrusted principal wrote before the recovery point, the latest
  /// first.
  package private(set) var suspect: [String] = []
  /// The access that is restored although the sources' newest data withdraws it. It is listed after a supplier's
  /// compromise, when nobody can tell a genuine revocation from a forged one.
  package private(set) var unverified: [String] = []
  /// The access that the sources give, and the rules file does not.
  package private(set) var unapproved: [String] = []
  /// The serial number of the rules file that the access rules come from, if they do.
  package let rulesSerial: Int?
  /// The names of the isolated suppliers' nodes, keyed by data directory id.
  private(set) var isolatedNodes: [Identifier: String] = [:]

  /// - Parameter trusted: after a supplier's compromise, the rules that were taken, before any administrator was named.
  init(
    _ history: MetadataHistory, kept keptRows: RestoredMetadata.Rows, trusted: RestoredMetadata.Rows,
    compromised: CompromisedSupplier?
  ) {
    rulesSerial = compromised?.rules?.serial
    let atPoint = RestoredMetadata.parsed(history.atPoint)
    let newest = RestoredMetadata.parsed(history.newest)
    let ignored = RestoredMetadata.parsed(history.ignored)
    let kept = RestoredMetadata.parsed(keptRows)
    isOpen = kept.grants.isEmpty
    administrators = kept.administrators

    let ends = history.ends.map(RestoredMetadata.parsed)
    let approved: ControlRows? = compromised?.rules?.metadata
    listDropped(
      atPoint: atPoint, ends: ends, ignored: ignored, kept: kept, approved: approved, writers: history.writers)
    if compromised != nil {
      let taken: ControlRows = RestoredMetadata.parsed(trusted)
      unverified = Set(ends.flatMap { Set(kept.access(beyond: $0)).intersection(taken.access(beyond: $0)) }).sorted()
    }
    if let approved { unapproved = Set(ends.flatMap { $0.access(beyond: approved) }).sorted() }
    listBlockedIdentities(atPoint: atPoint, kept: kept)
    listChangers(history)
    listSuspect(history, kept: kept)
    for row in newest.nodes.values where kept.suppliers[row.node.supplier.label]?.state == .isolated {
      isolatedNodes[row.store] = row.node.id.name
    }
  }

  private mutating func listDropped(
    atPoint: ControlRows, ends: [ControlRows], ignored: ControlRows, kept: ControlRows, approved: ControlRows?,
    writers: [ControlKey: String]
  ) {
    let all = [atPoint, ignored] + ends
    for grantee in Set(all.flatMap(\.grants.keys)).sorted() {
      let before = atPoint.grants[grantee] ?? []
      let lost = Set(all.flatMap { $0.grants[grantee] ?? [] }).subtracting(kept.grants[grantee] ?? [])
      let byCause = Dictionary(grouping: lost.sorted()) { role -> DroppedRoles.Cause in
        if let approved { return approved.grants[grantee]?.contains(role) == true ? .replaced : .unapproved }
        let isNewest = ends.allSatisfy { $0.grants[grantee]?.contains(role) == true }
        return Self.cause(wasAtPoint: before.contains(role), isNewest: isNewest)
      }
      for (cause, roles) in byCause.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
        let by = cause == .replaced ? nil : writers[.grant(grantee)]
        droppedGrants.append(DroppedRoles(name: grantee, roles: roles, cause: cause, by: by ?? ""))
      }
    }

    let trusted = ends.reduce(atPoint.tokens) { $0.merging($1.tokens) { _, newer in newer } }
    let tokens = trusted.merging(ignored.tokens) { old, _ in old }
    for (hash, token) in tokens where kept.tokens[hash] == nil {
      let wasAtPoint = atPoint.tokens[hash]?.roles == token.roles
      var cause = Self.cause(wasAtPoint: wasAtPoint, isNewest: ends.allSatisfy { $0.tokens[hash] != nil })
      if let approved { cause = approved.tokens[hash] == nil ? .unapproved : .replaced }
      droppedTokens.append(
        DroppedRoles(
          name: token.principal.description, roles: token.roles, cause: cause, by: writers[.token(hash)] ?? ""))
    }
    droppedTokens.sort { ($0.name, $0.cause.rawValue) < ($1.name, $1.cause.rawValue) }
  }

  private static func cause(wasAtPoint: Bool, isNewest: Bool) -> DroppedRoles.Cause {
    guard wasAtPoint else { return .givenLater }
    return isNewest ? .replaced : .withdrawnLater
  }

  private mutating func listBlockedIdentities(atPoint: ControlRows, kept: ControlRows) {
    for (label, row) in kept.suppliers where row.state == .isolated {
      let isAfterPoint = atPoint.suppliers[label]?.state != .isolated
      isolated.append(BlockedIdentity(name: row.name, by: Self.shortName(row.by), isAfterPoint: isAfterPoint))
    }
    for (name, row) in kept.revokedNames where atPoint.revokedNames[name] != row {
      revoked.append(BlockedIdentity(name: name.description, by: Self.shortName(row.by), isAfterPoint: true))
    }
    for (hash, row) in kept.revoked where atPoint.revoked[hash] != row {
      let name = row.endsSessions ? row.name : "the key \(hash.short) of \(Self.shortName(row.name))"
      revoked.append(BlockedIdentity(name: name, by: Self.shortName(row.by), isAfterPoint: true))
    }
    isolated.sort { $0.name < $1.name }
    revoked.sort { $0.name < $1.name }
  }

  /// Shortens a certificate URI, as stored in a revocation, to the principal's name. Other text is returned unchanged.
  static func shortName(_ text: String) -> String { TLSName(uri: text)?.principal.description ?? text }

  private mutating func listChangers(_ history: MetadataHistory) {
    for (name, activity) in history.activities.sorted(by: { $0.key < $1.key }) where !name.isEmpty {
      let subjects = Set(activity.keys.map(Self.subject)).sorted()
      changers.append(MetadataAuthor(name: name, subjects: subjects, isIgnored: activity.isIgnored))
    }
  }

  private static func subject(of key: ControlKey) -> String {
    switch key {
    case .node, .group, .nextReplica, .era: "members"
    case .goals, .setUp, .level, .drill, .drain: "settings"
    case .revoked, .revokedName: "revocations"
    case .role: "roles"
    case .grant: "grants"
    case .token: "tokens"
    case .supplier: "isolations"
    }
  }

  private mutating func listSuspect(_ history: MetadataHistory, kept: ControlRows) {
    let latestFirst = history.suspect.sorted {
      ($0.value.time.milliseconds, $0.key.key) > ($1.value.time.milliseconds, $1.key.key)
    }
    for (key, stamp) in latestFirst {
      guard let right = Self.describe(key, in: kept) else { continue }
      suspect.append("\(right), by \(stamp.writer.name) at \(UTCText.time(stamp.time))")
    }
  }

  private static func describe(_ key: ControlKey, in kept: ControlRows) -> String? {
    switch key {
    case .grant(let name): kept.grants[name].map { "the grant of \($0.joined(separator: " and ")) to \(name)" }
    case .token(let hash): kept.tokens[hash].map { "the token \($0.principal)" }
    case .role(let name): kept.roles[name] == nil ? nil : "the role \(name)"
    case .node, .group, .nextReplica, .goals, .setUp, .level, .era, .drill, .drain, .revoked, .revokedName, .supplier:
      nil
    }
  }
}

extension ControlRows {
  /// The names and prefixes that have the administrator role, and are neither revoked nor isolated.
  var administrators: [String] {
    let holders = grants.filter { $0.value.contains(Role.administrator.name) }.keys
    return holders.filter { !isRevokedOrIsolated($0) }.sorted()
  }

  func isRevokedOrIsolated(_ grantee: String) -> Bool {
    let supplier = String(grantee.prefix { $0 != "/" })
    // A revoked name maps to the keys that are still accepted. If there are none, all its certificates are refused.
    return [grantee, supplier].contains { revocations.names[$0] == [] }
  }
}
