package import QuartetBase
import QuartetJSON
package import QuartetModel

/// Tells an administrator what one operation has done.
///
/// A stolen key can forge a request's record, and the old versions beside it. So only the name comes from there, and
/// all else from the store's own history. It holds ids, statuses and codes, but nobody's details and no free text.
package struct OperationAccount: Sendable {
  /// What has happened to one resource or unit.
  package struct Effect: Sendable {
    package let key: Key
    package let text: String
    /// Says what is missing if the effect was not wanted, and how to mend that.
    package let remedy: String?
  }

  private static let bodyPrefix: String = "r/"
  private static let unitPrefix: String = "u/"
  private static let unreadable: String = "unreadable"
  private static let encrypted: String = "encrypted"

  package let name: String
  package let effects: [Effect]
  package let putCount: Int
  package let deletionCount: Int

  /// Whether a transaction with these keys may be an operation.
  package static func mayApply(to keys: [Key]) -> Bool { keys.contains { Keys.requests.contains($0) } }

  /// Whether an account needs the value that this key had before.
  package static func needsEarlierValue(of key: Key) -> Bool { key.bytes.starts(with: bodyPrefix.utf8) }

  /// Returns nil unless the rows of this one revision hold a request's new record.
  ///
  /// - Parameter earlier: what the keys held just before that revision.
  /// - Parameter cipher: without it, the account of an encrypted operation has only what the keys tell.
  package init?(_ stored: [StateRow], earlier storedEarlier: [Key: Value], cipher: RowCipher? = nil) {
    let rows = cipher?.opened(stored) ?? stored
    var earlier = storedEarlier
    for (key, value) in storedEarlier { earlier[key] = cipher?.opened(value, at: key) ?? value }
    guard case .request(let text)? = OperationTrace(rows), let id = Identifier(text) else { return nil }
    let record = rows.first { $0.key == Keys.request(id) }?.value
    name =
      Self.code(Self.json(record)?["operation"]?.string)
      ?? (record?.isEncrypted == true ? Self.encrypted : Self.unreadable)
    deletionCount = rows.count { $0.value == nil }
    putCount = rows.count - deletionCount

    let resources = rows.compactMap { Self.effect(onResource: $0, was: earlier[$0.key]) }
    effects = resources + rows.compactMap(Self.effect(onUnit:))
  }

  private static func effect(onResource row: StateRow, was earlier: Value?) -> Effect? {
    guard let reference = name(in: row.key, after: bodyPrefix, orElse: "row with an odd key") else { return nil }
    let oldBody = json(earlier)
    guard row.value != nil else {
      return Effect(key: row.key, text: "\(reference) deleted", remedy: remedy(before: oldBody, after: nil))
    }

    guard row.value?.isEncrypted != true else {
      let text = earlier == nil ? "new \(reference)" : "\(reference) changed"
      let mayHaveEnded = earlier != nil && reference.hasPrefix("\(R4.Task.type)/")
      return Effect(
        key: row.key, text: text,
        remedy: mayHaveEnded ? "With --index-keys the plan says whether this has ended a task." : nil)
    }
    let body = json(row.value)
    let after = state(of: body)
    if earlier == nil {
      return Effect(key: row.key, text: "new \(reference)" + (after.isEmpty ? "" : " (\(after))"), remedy: nil)
    }

    let before = state(of: oldBody)
    let states = [before, after].map { $0.isEmpty ? "no status" : $0 }
    let change = before == after ? "changed" : "(\(states.joined(separator: " → ")))"
    return Effect(key: row.key, text: "\(reference) \(change)", remedy: remedy(before: oldBody, after: body))
  }

  private static func effect(onUnit row: StateRow) -> Effect? {
    guard let unit = name(in: row.key, after: unitPrefix, orElse: "with an odd key") else { return nil }
    let change = row.value == nil ? "freed" : "sent"
    return Effect(key: row.key, text: "unit \(unit) \(change)", remedy: nil)
  }

  /// Returns a resource's status. A task's state also has its priority and its service.
  private static func state(of body: JSONValue?) -> String {
    guard let body, body.resourceType != nil else { return unreadable }
    let task = R4.Task(json: body)
    let parts = [body["status"]?.string, task?.priorityCode, task?.service]
    return parts.compactMap(code).joined(separator: " ")
  }

  private static func remedy(before: JSONValue?, after: JSONValue?) -> String? {
    if after.flatMap({ R4.Encounter(json: $0) })?.archiveFile != nil {
      return "The call stays archived. 'quartet archive recall' brings it back."
    }
    // Somebody waits in vain if an open task was ended, and no other took its place.
    guard let before, let open = R4.Task(json: before) else { return nil }
    guard open.status?.isOpen == true, let encounter = open.encounter else { return nil }
    let task = after.flatMap { R4.Task(json: $0) }
    guard task?.status?.isOpen != true, task?.successor == nil else { return nil }
    switch open.kind {
    case .dispatch?: return "No ambulance goes for this task. 'quartet encounter dispatch \(encounter)' asks for one."
    case .callback?: return "Nobody calls back for this task. 'quartet callback request \(encounter)' asks for that."
    case nil: return nil
    }
  }

  private static func json(_ value: Value?) -> JSONValue? {
    guard let bytes = value?.bytes else { return nil }
    return try? JSONValue(parsing: bytes)
  }

  /// Returns `Type/id` or `service/callsign`. The text of any other key is not shown: it may pass for our own words.
  private static func name(in key: Key, after prefix: String, orElse standIn: String) -> String? {
    guard key.bytes.starts(with: prefix.utf8) else { return nil }
    let parts = key.parts.dropFirst()
    let isSound = parts.count == 2 && parts.allSatisfy { keyPart($0) != nil }
    return isSound ? parts.joined(separator: "/") : standIn
  }

  /// Returns nil for a text that is no short code, because it may be a patient's data or pass for our own words.
  private static func code(_ text: String?) -> String? {
    guard let text, (1...32).contains(text.utf8.count) else { return nil }
    let isCode = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
    return isCode ? text : nil
  }
}
