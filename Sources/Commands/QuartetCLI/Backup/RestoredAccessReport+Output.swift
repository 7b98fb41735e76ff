import QuartetJSON
import QuartetRestore

/// Formats the section of the restore report that lists who has access to the new cluster.
extension RestoredAccessReport {
  var lines: [String] {
    var lines = ["Who has access:", "  administrators: \(administratorsText)"]
    if let rulesSerial { lines.append("  The access rules are those of the rules file, serial \(rulesSerial).") }
    lines += changers.map { "  \($0.text)" }
    lines += droppedGrants.map { "  dropped grant: \($0.text)" }
    lines += droppedTokens.map { "  dropped token: \($0.text)" }
    lines += unapproved.map { "  not in the rules file: \($0)" }
    if droppedGrants.isEmpty, droppedTokens.isEmpty, unapproved.isEmpty {
      lines.append("  No grant or token is dropped.")
    }
    lines += isolated.map { "  stays isolated: supplier \($0.text)" }
    if isolated.isEmpty { lines.append("  No supplier is isolated.") }
    lines += revoked.map { "  revoked: \($0.text)" }
    if !unverified.isEmpty {
      lines.append("  The sources withdraw the following access, but the attacker may have done that. It is restored.")
      lines.append("  Review it, and repeat each genuine revocation before you start the services:")
    }
    lines += unverified.map { "    unverified revocation: \($0)" }
    return lines + suspect.map { "  kept, although granted by a distrusted name: \($0)" }
  }

  private var administratorsText: String {
    if isOpen { return "there are no grants, so every administrator's certificate is accepted" }
    guard !administrators.isEmpty else { return "nobody. Restore with --administrator NAME" }
    return administrators.map { $0.hasSuffix("/") ? "everybody under \($0)" : $0 }.joined(separator: ", ")
  }

  var members: [JSONMember] {
    [
      JSONMember("has_grants", .bool(!isOpen)),
      JSONMember("administrators", .array(administrators.map { .string($0) })),
      JSONMember("dropped_grants", .array(droppedGrants.map(\.json))),
      JSONMember("dropped_tokens", .array(droppedTokens.map(\.json))),
      JSONMember("isolated", .array(isolated.map(\.json))),
      JSONMember("revoked_after_point", .array(revoked.map(\.json))),
      JSONMember("changed_rights", .array(changers.map(\.json))),
      JSONMember("not_in_rules_file", .array(unapproved.map { .string($0) })),
      JSONMember("unverified_revocations", .array(unverified.map { .string($0) })),
      JSONMember("kept_from_distrusted", .array(suspect.map { .string($0) })),
    ]
  }
}

extension RestoredAccessReport.DroppedRoles {
  fileprivate var text: String {
    "\(name) as \(roles.joined(separator: " and ")), \(cause.rawValue)" + (by.isEmpty ? "" : " by \(by)")
  }

  fileprivate var json: JSONValue {
    [
      "name": .string(name), "roles": .array(roles.map { .string($0) }), "cause": .string(cause.rawValue),
      "by": .string(by),
    ]
  }
}

extension RestoredAccessReport.BlockedIdentity {
  fileprivate var text: String {
    name + (isAfterPoint ? ", after the recovery point" : ", before the recovery point")
      + (by.isEmpty ? "" : " by \(by)")
  }

  fileprivate var json: JSONValue { ["name": .string(name), "by": .string(by), "after_point": .bool(isAfterPoint)] }
}

extension RestoredAccessReport.MetadataAuthor {
  fileprivate var text: String {
    "after the recovery point, \(name) has changed \(subjects.joined(separator: ", "))"
      + (isIgnored ? ". These changes are ignored" : "")
  }

  fileprivate var json: JSONValue {
    ["name": .string(name), "changed": .array(subjects.map { .string($0) }), "ignored": .bool(isIgnored)]
  }
}
