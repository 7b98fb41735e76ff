import QuartetAdministration
import QuartetBase
import QuartetRights

/// Tells who gets into a restored cluster, and who does not any more.
package struct RestoredAccess {
  /// Roles that a name or token had at the point or later, and does not have in the new cluster.
  package struct Dropped {
    package enum Cause: String {
      case withdrawnLater = "withdrawn after the point"
      case givenLater = "given after the point"
      case replaced = "replaced by --administrator"
    }

    package let name: String
    package let roles: [String]
    package let cause: Cause
    /// The last to change the row after the point. It is empty if that is not known.
    package let by: String
  }

  /// A supplier, name or key that stays shut out.
  package struct ShutOut {
    package let name: String
    package let by: String
    package let isAfterPoint: Bool
  }

  /// There is no grant, so every certificate may do everything.
  package let isOpen: Bool
  package let administrators: [String]
  package private(set) var droppedGrants: [Dropped] = []
  package private(set) var droppedTokens: [Dropped] = []
  package private(set) var isolated: [ShutOut] = []
  /// Only those that were revoked after the point are listed.
  package private(set) var revoked: [ShutOut] = []

  /// - Parameter writers: who has last changed each row after the point.
  init(atPoint: ControlRows, newest: ControlRows, kept: ControlRows, writers: [ControlKey: String]) {
    isOpen = kept.grants.isEmpty
    administrators = kept.administrators

    for grantee in Set(atPoint.grants.keys).union(newest.grants.keys).sorted() {
      let before = atPoint.grants[grantee] ?? []
      let after = newest.grants[grantee] ?? []
      let lost = Set(before + after).subtracting(kept.grants[grantee] ?? [])
      let byCause = Dictionary(grouping: lost.sorted()) {
        Self.cause(wasAtPoint: before.contains($0), isNewest: after.contains($0))
      }
      for (cause, roles) in byCause.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
        let by = cause == .replaced ? nil : writers[.grant(grantee)]
        droppedGrants.append(Dropped(name: grantee, roles: roles, cause: cause, by: by ?? ""))
      }
    }

    let tokens = atPoint.tokens.merging(newest.tokens) { _, newer in newer }
    for (hash, token) in tokens where kept.tokens[hash] == nil {
      let isUnchanged = atPoint.tokens[hash] == token
      let cause = Self.cause(wasAtPoint: isUnchanged, isNewest: newest.tokens[hash] != nil)
      droppedTokens.append(
        Dropped(name: token.principal.description, roles: token.roles, cause: cause, by: writers[.token(hash)] ?? ""))
    }
    droppedTokens.sort { ($0.name, $0.cause.rawValue) < ($1.name, $1.cause.rawValue) }

    listShutOut(atPoint: atPoint, kept: kept)
  }

  private static func cause(wasAtPoint: Bool, isNewest: Bool) -> Dropped.Cause {
    guard wasAtPoint else { return .givenLater }
    return isNewest ? .replaced : .withdrawnLater
  }

  private mutating func listShutOut(atPoint: ControlRows, kept: ControlRows) {
    for (label, row) in kept.suppliers where row.state == .isolated {
      let isAfterPoint = atPoint.suppliers[label]?.state != .isolated
      isolated.append(ShutOut(name: row.name, by: row.by, isAfterPoint: isAfterPoint))
    }
    for (name, row) in kept.revokedNames where atPoint.revokedNames[name] != row {
      revoked.append(ShutOut(name: name.description, by: row.by, isAfterPoint: true))
    }
    for (hash, row) in kept.revoked where atPoint.revoked[hash] == nil {
      revoked.append(ShutOut(name: "the key \(hash.short) of \(row.name)", by: row.by, isAfterPoint: true))
    }
    isolated.sort { $0.name < $1.name }
    revoked.sort { $0.name < $1.name }
  }
}

extension ControlRows {
  /// The names and prefixes that have the role, and are not shut out.
  var administrators: [String] {
    let holders = grants.filter { $0.value.contains(Role.administrator.name) }.keys
    return holders.filter { !shutsOut($0) }.sorted()
  }

  func shutsOut(_ grantee: String) -> Bool {
    let supplier = String(grantee.prefix { $0 != "/" })
    // An empty list of exceptions shuts out every certificate of that name.
    return [grantee, supplier].contains { revocations.names[$0] == [] }
  }
}
