import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetRights

/// Decides which control rows a restored cluster begins with. Nobody who was shut out after the point comes back.
struct RestoredControl {
  typealias Rows = [ControlKey: Value]

  private(set) var rows: Rows = [:]
  /// What the administrator must know before founding the cluster.
  private(set) var notes: [String] = []

  init(atPoint: Rows, newest: Rows) {
    let (old, new) = (Self.parsed(atPoint), Self.parsed(newest))
    // Without a grant every certificate may do everything, so rights that began later are taken as they are.
    let wasOpen = old.grants.isEmpty
    for key in Set(atPoint.keys).union(newest.keys) {
      switch key {
      case .node, .group, .nextReplica, .level: break
      case .goals, .drill: rows[key] = atPoint[key]
      case .revoked: rows[key] = newest[key] ?? atPoint[key]
      case .revokedName(let name):
        guard var row = new.revokedNames[name] ?? old.revokedNames[name] else { continue }
        row.accepted = row.accepted.filter { old.revokedNames[name]?.accepted.contains($0) ?? true }
        rows[key] = row == old.revokedNames[name] ? atPoint[key] : Value(row.bytes)
      case .supplier(let label):
        let staysOut = old.suppliers[label]?.state == .isolated && new.suppliers[label]?.state != .isolated
        rows[key] = staysOut ? atPoint[key] : newest[key] ?? atPoint[key]
      case .token: rows[key] = atPoint[key] == newest[key] ? atPoint[key] : nil
      case .role(let name):
        rows[key] = wasOpen ? newest[key] ?? atPoint[key] : atPoint[key]
        if !wasOpen, atPoint[key] != nil, atPoint[key] != newest[key] {
          notes.append("the role \(name) is as it was at the point, but was changed or removed later")
        }
      case .grant(let grantee):
        let now = new.grants[grantee] ?? []
        grant(grantee, wasOpen ? now : (old.grants[grantee] ?? []).filter { new.grants.isEmpty || now.contains($0) })
      }
    }
    let kept = Self.parsed(rows)
    if !new.grants.isEmpty, Self.administrators(of: kept).isEmpty {
      for grantee in Self.administrators(of: new) {
        grant(grantee, (kept.grants[grantee] ?? []) + [Role.administrator.name])
        notes.append("no administrator of the point is left, so \(grantee) keeps that role from later")
      }
    }
    if wasOpen, !new.grants.isEmpty { notes.append("there were no grants at the point, so the newest ones hold") }
    for supplier in kept.suppliers.values where supplier.state == .isolated {
      notes.append("supplier \(supplier.name) stays isolated: found the new cluster without its nodes")
    }
    notes.sort()
  }

  private mutating func grant(_ grantee: String, _ roles: [String]) {
    guard !roles.isEmpty,
      case .put(_, let value, _)? = ControlRows().transaction([.grant(grantee, roles: roles)]).success.first
    else { return }
    rows[.grant(grantee)] = value
  }

  private static func administrators(of rows: ControlRows) -> [String] {
    rows.grants.filter { grantee, roles in
      let isShutOut = [grantee, String(grantee.prefix { $0 != "/" })].contains { rows.revocations.names[$0] == [] }
      return roles.contains(Role.administrator.name) && !isShutOut
    }.keys.sorted()
  }

  /// A row that cannot be read is left out, because it would hide all others.
  private static func parsed(_ rows: Rows) -> ControlRows {
    let items = rows.map {
      KeyValue(key: $0.key.key, value: $0.value, createRevision: .zero, modRevision: .zero, version: 1)
    }
    return (try? ControlRows(items.filter { (try? ControlRows([$0])) != nil })) ?? ControlRows()
  }
}
