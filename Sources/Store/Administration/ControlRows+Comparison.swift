package import QuartetBase
import QuartetRights

/// Compares the access rules of two snapshots, such as the cluster's and a rules file's.
extension ControlRows {
  /// Describes everything that these rules allow and `other` does not, one line each.
  ///
  /// An administrator approves rules by these lines, so they must cover every row that can affect access. That includes
  /// expired secrets, because a renewal takes their roles.
  package func access(beyond other: ControlRows) -> [String] {
    [grants(beyond: other), tokens(beyond: other), permissions(beyond: other)].flatMap { $0.sorted() }
      + access(revokedBy: other)
  }

  /// Returns those lines of ``access(beyond:)`` that come from a revocation or an isolation in `other`.
  package func access(revokedBy other: ControlRows) -> [String] {
    names(beyond: other).sorted() + keys(beyond: other).sorted()
  }

  /// Returns the holders whom these rules admit, but who have no access while `earlier` applies too.
  package func holders(lockedOutBy earlier: ControlRows, at now: WallTime) -> [String] {
    let valid: [Digest: AccessRules.Token] = access.tokens.filter { $0.value.expires.milliseconds > now.milliseconds }
    let admitted: [Principal] = valid.filter { earlier.access.tokens[$0.key] != nil }.map(\.value.principal)
    let grantees: [String] = grants.keys.filter { grantee in
      !earlier.grants.keys.contains { $0 == grantee || $0.hasSuffix("/") && grantee.hasPrefix($0) }
    }
    return (Set(valid.values.map(\.principal)).subtracting(admitted).map(\.description) + grantees).sorted()
  }

  private static func roles(_ names: [String], beyond others: [String]) -> [String] {
    names.filter { !others.contains($0) && !others.contains(Role.plainName($0)) }
  }

  private func grants(beyond other: ControlRows) -> [String] {
    grants.flatMap { grantee, names in
      Self.roles(names, beyond: other.grants[grantee] ?? []).map { "the role \($0) for \(grantee)" }
    }
  }

  private func tokens(beyond other: ControlRows) -> [String] {
    tokens.flatMap { hash, token -> [String] in
      let name: String = "\(token.principal) (hash \(hash.short))"
      guard let known = other.tokens[hash], known.principal == token.principal else {
        return ["the token \(name) as \(token.roles.joined(separator: " and ")), until \(UTCText.time(token.expires))"]
      }
      let added: [String] = Self.roles(token.roles, beyond: known.roles).map { "the role \($0) for \(name)" }
      guard token.expires.milliseconds > known.expires.milliseconds else { return added }
      return added + ["the use of \(name) from \(UTCText.time(known.expires)) to \(UTCText.time(token.expires))"]
    }
  }

  private func permissions(beyond other: ControlRows) -> [String] {
    roles.values.flatMap { role -> [String] in
      let known: Role? = other.roles[role.name]
      let added: [Right] = role.rights.filter { right in known?.rights.contains { $0.includes(right) } != true }
      guard known != nil || !added.isEmpty else { return ["the role \(role.name), without permissions"] }
      return added.map { "the permission \($0.text) in the role \(role.name)" }
    }
  }

  private func names(beyond other: ControlRows) -> [String] {
    other.revocations.names.flatMap { name, accepted -> [String] in
      let title: String = other.suppliers[name] == nil ? name : "supplier \(name)"
      let endsIsolation: Bool = other.suppliers[name]?.state == .isolated && suppliers[name]?.state != .isolated
      guard let own = revocations.names[name] else { return ["access for \(title)"] }
      let added: [String] = own.subtracting(accepted).map { "access for \(title) with the key \($0.short)" }
      return added.isEmpty && endsIsolation ? ["access for \(title)"] : added
    }
  }

  private func keys(beyond other: ControlRows) -> [String] {
    other.revocations.keys.compactMap { hash -> String? in
      guard let row = other.revoked[hash] else {
        let supplier: String = other.suppliers.first { $0.value.former.contains(hash) }?.key ?? ""
        return revocations.keys.contains(hash) ? nil : "access for the former key \(hash.short) of supplier \(supplier)"
      }
      guard row.endsSessions else {
        return revocations.keys.contains(hash) ? nil : "access for the key \(hash.short) of \(row.name)"
      }
      // These times have a fixed width, so their text sorts as they do.
      if let own = revoked[hash], own.endsSessions, own.at >= row.at { return nil }
      return "access for \(row.name) from before \(row.at)"
    }
  }
}
