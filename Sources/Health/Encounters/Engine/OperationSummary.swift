package import QuartetBase
import QuartetJSON
package import QuartetModel

/// A summary of what one encounter operation changed, for administrators.
///
/// An attacker with a stolen key can forge a request record and the old resource versions written with it. So only the
/// operation's name comes from the record, and the rest from the key-value history. The summary contains ids, statuses
/// and codes, but no personal details or free text.
package struct OperationSummary: Sendable {
  /// What has happened to one resource or unit.
  package struct ResourceChange: Sendable {
    package let key: Key
    package let text: String
    /// Advice in case the change was unwanted: its consequence, and how to repair it.
    package let remedy: String?
  }

  private static let bodyPrefix: String = "r/"
  private static let unitPrefix: String = "u/"
  private static let unreadable: String = "unreadable"
  private static let encrypted: String = "encrypted"

  package let name: String
  package let effects: [ResourceChange]
  package let putCount: Int
  package let deletionCount: Int

  /// Returns true if the keys include a request record, so that the transaction may be an encounter operation.
  package static func mayApply(to keys: [Key]) -> Bool { keys.contains { Keys.requests.contains($0) } }

  /// Returns true if the summary needs this key's previous value.
  package static func needsEarlierValue(of key: Key) -> Bool { key.bytes.starts(with: bodyPrefix.utf8) }

  /// Summarises the rows of one revision. Returns nil unless they include a new request record.
  ///
  /// - Parameter earlier: what the keys held just before that revision.
  /// - Parameter cipher: decrypts the values. Without it, an encrypted operation is summarised from its row keys alone.
  package init?(_ stored: [StateRow], earlier storedEarlier: [Key: Value], cipher: RowCipher? = nil) {
    let rows = cipher?.opened(stored) ?? stored
    var earlier = storedEarlier
    for (key, value) in storedEarlier { earlier[key] = cipher?.opened(value, at: key) ?? value }
    guard case .request(let text)? = LibraryWriteKind(rows), let id = Identifier(text) else { return nil }
    let record = rows.first { $0.key == Keys.request(id) }?.value
    name =
      Self.code(Self.json(record)?["operation"]?.string)
      ?? (record?.isEncrypted == true ? Self.encrypted : Self.unreadable)
    deletionCount = rows.count { $0.value == nil }
    putCount = rows.count - deletionCount

    let resources = rows.compactMap { Self.effect(onResource: $0, was: earlier[$0.key]) }
    effects = resources + rows.compactMap(Self.effect(onUnit:))
  }

  private static func effect(onResource row: StateRow, was earlier: Value?) -> ResourceChange? {
    guard let reference = name(in: row.key, after: bodyPrefix, orElse: "row with an invalid key") else { return nil }
    let oldBody = json(earlier)
    guard row.value != nil else {
      return ResourceChange(key: row.key, text: "\(reference) deleted", remedy: remedy(before: oldBody, after: nil))
    }

    guard row.value?.isEncrypted != true else {
      let text = earlier == nil ? "new \(reference)" : "\(reference) changed"
      let mayHaveEnded = earlier != nil && reference.hasPrefix("\(R4.Task.type)/")
      return ResourceChange(
        key: row.key, text: text,
        remedy: mayHaveEnded ? "Add --index-keys to see whether this change ended a task." : nil)
    }
    let body = json(row.value)
    let after = state(of: body)
    if earlier == nil {
      return ResourceChange(key: row.key, text: "new \(reference)" + (after.isEmpty ? "" : " (\(after))"), remedy: nil)
    }

    let before = state(of: oldBody)
    let states = [before, after].map { $0.isEmpty ? "no status" : $0 }
    let change = before == after ? "changed" : "(\(states.joined(separator: " → ")))"
    return ResourceChange(key: row.key, text: "\(reference) \(change)", remedy: remedy(before: oldBody, after: body))
  }

  private static func effect(onUnit row: StateRow) -> ResourceChange? {
    guard let unit = name(in: row.key, after: unitPrefix, orElse: "with an invalid key") else { return nil }
    let change = row.value == nil ? "freed" : "sent"
    return ResourceChange(key: row.key, text: "unit \(unit) \(change)", remedy: nil)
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
    // Give advice if an open task was ended without a successor, because its patient may still be waiting.
    guard let before, let open = R4.Task(json: before) else { return nil }
    guard open.status?.isOpen == true, let encounter = open.encounter else { return nil }
    let task = after.flatMap { R4.Task(json: $0) }
    guard task?.status?.isOpen != true, task?.successor == nil else { return nil }
    switch open.kind {
    case .dispatch?:
      return "No ambulance will be sent for this task. To request one, run 'quartet encounter dispatch \(encounter)'."
    case .callback?:
      return "No callback will be made for this task. To request one, run 'quartet callback request \(encounter)'."
    case nil: return nil
    }
  }

  private static func json(_ value: Value?) -> JSONValue? {
    guard let bytes = value?.bytes else { return nil }
    return try? JSONValue(parsing: bytes)
  }

  /// Returns the `Type/id` or `service/callsign` in a key. A malformed key yields `standIn`, because its text could be
  /// crafted to look like Quartet's own output.
  private static func name(in key: Key, after prefix: String, orElse standIn: String) -> String? {
    guard key.bytes.starts(with: prefix.utf8) else { return nil }
    let parts = key.parts.dropFirst()
    let isSound = parts.count == 2 && parts.allSatisfy { keyPart($0) != nil }
    return isSound ? parts.joined(separator: "/") : standIn
  }

  /// Returns `text` only if it is a short code. Other text could be patient data, or be crafted to look like Quartet's
  /// own output.
  private static func code(_ text: String?) -> String? {
    guard let text, (1...32).contains(text.utf8.count) else { return nil }
    let isCode = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
    return isCode ? text : nil
  }
}
