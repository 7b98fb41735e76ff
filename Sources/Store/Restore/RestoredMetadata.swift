import QuartetAdministration
import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRights

/// Decides the initial metadata of a restored cluster, by merging the metadata at the recovery point with the newest in
/// the sources. Revocations and withdrawn grants stay in force even if they came after the recovery point, and
/// whichever cluster made them. The exception is a restore after a supplier's compromise, because its nodes could forge
/// those too.
struct RestoredMetadata {
  typealias Rows = [ControlKey: Value]

  private(set) var rows: Rows = [:]
  /// Warnings for the restore's report.
  private(set) var notes: [String] = []
  /// The error that should fail the restore. It is set if a principal given with `--administrator` is revoked or
  /// isolated, or if `--distrust` was given and no administrator would remain.
  private(set) var refusal: ArchiveError?

  /// After a supplier's compromise, the rows before the operator's own changes.
  private var rowsOfTrustedSource: Rows = [:]
  private let history: MetadataHistory
  private let compromised: CompromisedSupplier?
  private var atPoint: Rows { history.atPoint }
  private var newest: Rows { history.newest }
  private let parsedAtPoint: ControlRows
  /// The metadata at the end of the restored cluster and of each later one.
  private let parsedEnds: [ControlRows]
  /// The last of those that has grants, or else the last.
  private let parsedNewest: ControlRows

  /// True if there were no grants at the recovery point, which leaves services without access. In that case the
  /// newest grants and roles are restored.
  private var wasOpenAtPoint: Bool { parsedAtPoint.grants.isEmpty }
  private var isOpenAtEnd: Bool { parsedNewest.grants.isEmpty }

  /// - Parameter administrators: if not empty, only these principals get the administrator role.
  init(
    _ history: MetadataHistory, administrators: [Principal] = [], compromised: CompromisedSupplier? = nil,
    now: WallTime = .zero
  ) {
    self.history = history
    self.compromised = compromised
    parsedAtPoint = Self.parsed(history.atPoint)
    parsedEnds = history.ends.map(Self.parsed)
    parsedNewest = parsedEnds.last { !$0.grants.isEmpty } ?? Self.parsed(history.newest)

    if let compromised {
      takeTrustedRows(without: compromised, at: now)
    } else {
      for key in Set(atPoint.keys).union(history.ends.flatMap(\.keys)) { decide(key) }
    }
    for name in history.distrusted { revoke(distrusted: name) }

    if administrators.isEmpty {
      ensureAdministrator()
    } else {
      appoint(administrators)
    }
    warnOfRevokedKeys()

    let grantsBeganLater = wasOpenAtPoint && !isOpenAtEnd && compromised == nil
    if grantsBeganLater {
      notes.append("there were no grants at the recovery point, so the grants that were made later are restored")
    }
    for supplier in Self.parsed(rows).suppliers.values where supplier.state == .isolated {
      notes.append(
        "supplier \(supplier.name) stays isolated: bootstrap the new cluster without its nodes")
    }
    for drain in parsedNewest.drains.values {
      notes.append("the drain of \(drain.name) is not restored: repeat 'quartet cluster drain' if you still need it")
    }
    notes.sort()
  }

  var access: RestoredAccessReport {
    RestoredAccessReport(history, kept: rows, trusted: rowsOfTrustedSource, compromised: compromised)
  }

  /// Takes the access rules of the rules file or of the recovery point, and no other row. It also isolates the supplier.
  private mutating func takeTrustedRows(without supplier: CompromisedSupplier, at now: WallTime) {
    rows = supplier.rules?.rows ?? atPoint.filter { $0.key.isAccessRule && Self.isReadable($0.value, at: $0.key) }
    let row = SupplierRow(
      isolating: supplier.name, in: Self.parsed(rows), keys: [], by: "--compromised", at: now, reason: "compromised")
    rows[.supplier(Principal.label(ofSupplier: supplier.name))] = Self.encoded(.supplier(row))
    // The supplier may have forged what the row accepts, so keep only its presence, which sets the retention.
    if lastKnown(.setUp) != nil { rows[.setUp] = Self.encoded(.setUp(SetUpRow())) }
    rowsOfTrustedSource = rows
    notes.append("survival goals and drills are not restored: 'quartet cluster apply' records the goals again")
  }

  // MARK: One row

  private mutating func decide(_ key: ControlKey) {
    switch key {
    case .node, .group, .nextReplica, .level, .era, .drain:
      // The new cluster has its own members, feature level and eras.
      break
    case .goals, .drill:
      rows[key] = atPoint[key]
    case .revoked, .setUp:
      rows[key] = lastKnown(key)
    case .revokedName(let name):
      rows[key] = revocation(of: name, key)
    case .supplier(let label):
      rows[key] = isolation(of: label, key)
    case .token(let hash):
      rows[key] = token(hash, key)
    case .role(let name):
      decideRole(name, key)
    case .grant(let grantee):
      grant(grantee, keptRoles(of: grantee))
    }
  }

  /// Returns the row's newest value, or the last that it had at the end of a cluster or at the recovery point.
  private func lastKnown(_ key: ControlKey) -> Value? { history.ends.compactMap { $0[key] }.last ?? atPoint[key] }

  /// Returns the row of a token's secret, if it is valid at the recovery point and was not withdrawn. A renewal only
  /// shortens the old secret's life, so the earliest expiry applies.
  private func token(_ hash: Digest, _ key: ControlKey) -> Value? {
    guard let first = parsedAtPoint.tokens[hash] else { return nil }
    var (value, expires) = (atPoint[key], first.expires)
    for (end, parsed) in zip(history.ends, parsedEnds) {
      guard let later = parsed.tokens[hash], later.roles == first.roles else { return nil }
      if later.expires.milliseconds < expires.milliseconds { (value, expires) = (end[key], later.expires) }
    }
    return value
  }

  /// Returns the revocation row for a name. If the name is revoked at several of the recovery point and the clusters'
  /// ends, only keys that all of those exempt stay accepted.
  private func revocation(of name: Principal, _ key: ControlKey) -> Value? {
    let all = ([parsedAtPoint] + parsedEnds).compactMap { $0.revokedNames[name] }
    guard var row = all.last else { return nil }

    row.accepted = row.accepted.filter { hash in all.allSatisfy { $0.accepted.contains(hash) } }
    return row == parsedAtPoint.revokedNames[name] ? atPoint[key] : Value(row.bytes)
  }

  /// Returns the row of a supplier. It is isolated if it was at the recovery point or at the end of any cluster.
  private func isolation(of label: String, _ key: ControlKey) -> Value? {
    let states = Array(zip([atPoint] + history.ends, [parsedAtPoint] + parsedEnds))
    let isolated = states.last { $0.1.suppliers[label]?.state == .isolated }
    let value = isolated?.0[key] ?? lastKnown(key)

    // Each cluster may have refused other keys of the supplier for good.
    let former = Set(parsedEnds.flatMap { $0.suppliers[label]?.former ?? [] })
    guard parsedEnds.count > 1, let value, var row = Self.parsed([key: value]).suppliers[label] else { return value }
    guard !former.isSubset(of: row.former) else { return value }
    row.former.formUnion(former)
    return Self.encoded(.supplier(row))
  }

  private mutating func decideRole(_ name: String, _ key: ControlKey) {
    if wasOpenAtPoint {
      rows[key] = lastKnown(key)
      return
    }

    rows[key] = atPoint[key]
    if atPoint[key] == nil {
      notes.append("the role \(name) was defined after the recovery point, and is dropped")
    } else if atPoint[key] != newest[key] {
      notes.append("the role \(name) is restored as of the recovery point, although it was changed or removed later")
    }
  }

  /// Returns the roles that `grantee` keeps in the new cluster: those that it has at the recovery point and at the end
  /// of every cluster. A time at which access control was off (no grants at all) does not count.
  private func keptRoles(of grantee: String) -> [String] {
    let all = ([parsedAtPoint] + parsedEnds).filter { !$0.grants.isEmpty }.map { $0.grants[grantee] ?? [] }
    return (all.first ?? []).filter { role in all.allSatisfy { $0.contains(role) } }
  }

  private mutating func grant(_ grantee: String, _ roles: [String]) {
    rows[.grant(grantee)] = roles.isEmpty ? nil : Self.encoded(.grant(grantee, roles: roles))
  }

  private static func encoded(_ change: ControlRows.Change) -> Value? { change.row?.value }

  // MARK: Administrators

  private mutating func revoke(distrusted name: Principal) {
    let row = RevokedRow(name: name.description, by: "--distrust", at: "", reason: "distrusted at a restore")
    rows[.revokedName(name)] = Value(row.bytes)

    if history.activities[name.description] == nil {
      notes.append(
        "\(name) is distrusted, but has changed no permissions after the recovery point: "
          + "check the name given to --distrust, and the recovery point")
    }
  }

  /// Warns if an administrator's key was revoked after the recovery point, which could lock that person out of the new
  /// cluster. It is only a warning, because the metadata does not show whether the person has another key.
  private mutating func warnOfRevokedKeys() {
    let kept = Self.parsed(rows)
    let later = kept.revoked.filter { parsedAtPoint.revoked[$0.key] == nil }.values
    for name in Set(later.map { RestoredAccessReport.shortName($0.name) }) where kept.administrators.contains(name) {
      notes.append(
        "a key of the administrator \(name) was revoked after the recovery point, and stays revoked. If they still "
          + "use that key, make another with 'quartet cert person' and --new-key before you bootstrap the cluster")
    }
  }

  /// Warns about administrators who lose their access. If the cluster has grants but no administrator would remain,
  /// grants that role to the administrators in the newest data, except revoked or isolated ones.
  private mutating func ensureAdministrator() {
    let kept = Self.parsed(rows)
    guard compromised == nil else {
      // No heir is appointed, because the newest grants may be forged.
      if kept.administrators.isEmpty { refusal = Self.noAdministrator }
      return
    }
    let lost = parsedAtPoint.administrators.filter { !kept.administrators.contains($0) }
    let distrusted = history.distrusted.map(\.description)
    for grantee in lost where !distrusted.contains(grantee) {
      notes.append(
        "\(grantee) was an administrator at the recovery point, and lost that access later. "
          + "If an attacker removed it, see 'An administrator's key is stolen' in RECOVERY.md")
    }

    let lacksAdministrator = !isOpenAtEnd && kept.administrators.isEmpty
    guard lacksAdministrator else { return }

    let heirs = parsedNewest.administrators.filter { !kept.isRevokedOrIsolated($0) }
    for grantee in heirs {
      grant(grantee, (kept.grants[grantee] ?? []) + [Role.administrator.name])
      notes.append(
        "no administrator from the recovery point is left, so \(grantee), who became one later, keeps that role")
    }
    if heirs.isEmpty, !distrusted.isEmpty { refusal = Self.noAdministrator }
  }

  private static let noAdministrator = ArchiveError(
    .refused, "nobody would be left to administer the new cluster: add --administrator NAME")

  /// Grants the administrator role to `names` only, and deletes the tokens that have it.
  private mutating func appoint(_ names: [Principal]) {
    let kept = Self.parsed(rows)
    let role = Role.administrator.name
    let wanted = Set(names.map(\.description))

    for grantee in wanted.union(kept.grants.keys) {
      let roles = kept.grants[grantee] ?? []
      guard roles.contains(role) != wanted.contains(grantee) else { continue }
      grant(grantee, wanted.contains(grantee) ? roles + [role] : roles.filter { $0 != role })
    }
    for (hash, token) in kept.tokens where token.roles.contains(role) { rows[.token(hash)] = nil }

    for name in wanted.sorted() {
      if !parsedAtPoint.administrators.contains(name) {
        notes.append(
          "\(name) was not an administrator at the recovery point. It needs a certificate of that exact name from an "
            + "authority that was made with --administrators. Otherwise nobody can administer the new cluster")
      }
      // Fail the restore if the new administrator is revoked or isolated. Lifting the revocation would be unsafe:
      // although an attacker may have made it, it may equally be a genuine one that keeps an attacker out.
      guard kept.isRevokedOrIsolated(name) else { continue }
      refusal = ArchiveError(
        .refused,
        "\(name) is revoked or isolated, so it could not administer the new cluster. If an attacker caused this, "
          + "choose a recovery point before the attack and add --distrust with the name that the attacker used. "
          + "To find that name, run with --plan and without --administrator. Otherwise name another administrator")
    }
  }

  // MARK: Parsing

  /// Parses the metadata. Invalid rows are skipped, because a single one would make `ControlRows` reject them all.
  static func parsed(_ rows: Rows) -> ControlRows {
    (try? ControlRows(rows: rows.filter { isReadable($0.value, at: $0.key) })) ?? ControlRows()
  }

  private static func isReadable(_ value: Value, at key: ControlKey) -> Bool {
    (try? ControlRows(rows: [key: value])) != nil
  }
}
