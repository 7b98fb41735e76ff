package import QuartetBase
package import QuartetJSON

// An exported resource says in `meta` which version it is, where it is stored, and when it was made.
extension JSONValue {
  /// Returns the resource as an export has it. A time that its sender gave stays, and otherwise it gets Quartet's.
  /// - Parameter head: the resource's version row, or nil if that is missing.
  package func exported(from home: Nation, head: [UInt8]?) -> JSONValue {
    let head: ResourceHead? = head.flatMap { ResourceHead($0) }
    var meta: JSONValue = withoutExportMeta["meta"] ?? [:]
    meta.setMember("versionId", to: head.map { .string("\($0.version)") })
    meta.setMember("lastUpdated", to: self["meta"]?["lastUpdated"] ?? head.map { .instant($0.storedAt ?? $0.at) })
    let tag: JSONValue = ["system": .string(Vocabulary.homeTag), "code": .string("\(home)")]
    meta.setMember("tag", to: .array(meta.elements("tag") + [tag]))
    var resource: JSONValue = self
    resource.setMember("meta", to: meta)
    return resource
  }

  package var isExported: Bool {
    self["meta"]?["versionId"] != nil && self["meta"]?.elements("tag").contains(where: \.isHomeTag) == true
  }

  private var isHomeTag: Bool { self["system"]?.string == Vocabulary.homeTag }

  /// The resource without what an export adds: `meta`'s fields, and a task's attendances.
  package var withoutExportMeta: JSONValue {
    guard var meta = self["meta"], meta.members != nil else { return self }
    for field in ["versionId", "lastUpdated"] { meta.setMember(field, to: nil) }
    if let tags = meta["tag"]?.array?.filter({ !$0.isHomeTag }) {
      meta.setMember("tag", to: tags.isEmpty ? Optional.none : .array(tags))
    }
    var resource: JSONValue = R4.Task(json: self)?.stating([]).json ?? self
    resource.setMember("meta", to: meta == [:] ? Optional.none : meta)
    return resource
  }
}

extension DecisionView {
  private static let sendersLeadMax: Int64 = 86_400

  /// Refuses a sender's time that would hold up its later versions for more than a day.
  func requirePossibleTime(of json: JSONValue) throws(DecisionStop) {
    try require(
      json.lastUpdated.map { $0.seconds(since: now) <= Self.sendersLeadMax } ?? true,
      "\(json.resourceType ?? "").meta.lastUpdated", "'meta.lastUpdated' is more than a day ahead: check your clock")
  }

  /// Returns true, with a warning, if `json` is older than the stored version and must be skipped.
  mutating func isOlder(_ json: JSONValue, than before: StoredResource, _ reference: String) throws(DecisionStop)
    -> Bool
  {
    // An export's time is by Quartet's clock if the resource has none, so only that can be compared with the version row.
    let written: Instant? = json.isExported ? before.head.storedAt ?? before.head.at : nil
    return try isOlder(json.lastUpdated, than: before.body.lastUpdated ?? written, reference)
  }

  mutating func isOlder(_ new: Instant?, than old: Instant?, _ reference: String) throws(DecisionStop) -> Bool {
    guard let old, let new, new < old else { return false }
    // A sender that has corrected its clock would lose its newer versions, so it must hear of each.
    guard old.seconds(since: now) <= Self.clockSlackSeconds else {
      let text: String =
        "the stored version's 'meta.lastUpdated' is later than this one's, and is still in the future. "
        + "If this version is the newer one, check your time zone, and send it with a time after \(old)"
      throw .refused(EncounterError(.conflict, text, about: [reference]))
    }
    let text: String = "this version was skipped: the stored version has a later meta.lastUpdated"
    warnings.append(EncounterWarning(.olderVersion, text, about: [reference]))
    return true
  }
}
