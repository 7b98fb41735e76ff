import QuartetBase
package import QuartetJSON
import QuartetModel

/// What a write states about a patient whose record it may not replace. Every such write goes through this type.
package struct AdditionalPatientDetails: Hashable, Sendable, Encodable {
  package var record: ResourceID
  /// The stated Patient resource.
  package var patient: JSONValue
  /// The system whose copy of the patient this is. What it stated last time is a repeat, and changes nothing. Nil for what
  /// a caller said, which is always new.
  var source: String?
  /// False after the caller turned out to lack permission to change the record.
  var mayChangeRecord: Bool = true

  private enum CodingKeys: CodingKey { case record, patient }

  package init(to record: ResourceID, _ patient: JSONValue, from source: String?) {
    self.record = record
    self.patient = patient
    self.source = source
  }

  /// Adds the details to the record, or to the one into which that was merged. If the record is in another nation, they
  /// are kept with the calls and copied later.
  ///
  /// - Parameter calls: the request's calls of this patient, which must be in the request's nation.
  func apply(_ view: inout DecisionView, calls: [ResourceID] = []) throws(DecisionStop) {
    let (id, known) = try survivor(&view)
    let stored: R4.Patient = known ?? R4.Patient(unknown: nil)
    guard let stated = possible(beside: stored, id, &view) else { return }
    let last: LastStatement? = try source.flatMap { source throws(DecisionStop) in
      try view.lastStated(of: id, by: source)
    }
    let reference: String = "\(R4.Patient.type)/\(id)"
    try view.requirePossibleTime(of: source == nil ? [:] : stated.json)
    guard try !view.isOlder(stated.json.lastUpdated, than: last?.time, reference) else { return }
    let repeated: [String] = last?.facts ?? []
    let fresh: [R4.Patient.Fact] = stated.facts.filter { !repeated.contains(stated.digest(of: $0)) }
    var changed: R4.Patient = stored
    let others: [JSONMember] = changed.add(
      fresh, of: stated,
      at: min(stated.json.lastUpdated ?? view.at, view.at),
      try recency(of: stated, beside: stored, id, isFirst: source != nil && last == nil, &view))
    let news: R4.Patient = changed.news(since: stored)
    if source != nil { changed.json.keep(R4.Patient(others)) }
    let isRemembered: Bool = source == nil || repeated == stated.facts.map(stated.digest)
    if !mayChangeRecord, changed != stored { return try leaveOut(news, of: id, &view) }
    if known != nil { view.warn(ofAlertsIn: news, id) }
    if source != nil, known != nil { warn(of: others, beside: stored, id, &view) }
    for alert in stored.alerts(missingIn: stated) where repeated.contains(where: { $0.hasPrefix(alert.name) }) {
      view.warnOnce(.kept(alert, of: reference))
    }
    for call in calls where source == nil {
      try view.change(call) {
        $0.json.keep(R4.Patient(others))
        $0.noteAddition(news, to: id)
      }
    }
    guard id.home != view.home else {
      if let source { try view.remember(stated, of: id, by: source) }
      if changed != stored { try view.update(try view.require(R4.Patient.self, id), changed) }
      return
    }
    // Earlier statements may still wait to be copied, so only the record's nation can tell a repeat for certain.
    guard mayChangeRecord, changed != stored || !isRemembered || !stated.alerts(missingIn: stored).isEmpty else {
      return
    }
    var shown: R4.Patient = news
    // A number that only moves to the front is no news to the record, but the call must show it first too.
    for case .element(let member, let element) in fresh where changed.json[member]?[0] != stored.json[member]?[0] {
      shown.add([.element(member: member, element)], of: stated, at: view.at)
    }
    for call in calls { try view.change(call) { $0.json.keep(shown) } }
    let details: AdditionalPatientDetails = AdditionalPatientDetails(to: id, stated.json, from: source)
    let key: Key = Keys.pendingDetails(id, view.now, view.request.id, Digest(of: stated.json.serialized()))
    PendingDetails(key: key, details: details, calls: calls).store(&view)
    view.postponeOnce(.copyDetails(patient: id))
  }

  /// - Parameter isFirst: whether nothing shows what the source stated before.
  private func recency(
    of stated: R4.Patient, beside stored: R4.Patient, _ id: ResourceID, isFirst: Bool, _ view: inout DecisionView
  ) throws(DecisionStop) -> R4.Patient.Recency {
    guard isFirst else { return .latest }
    guard let time = stated.json.lastUpdated else { return .unknown }
    let written: Instant? = id.home == view.home ? try view.stored(R4.Patient.type, id)?.head.at : nil
    let recorded: Instant? = [stored.json.lastUpdated ?? written, stored.lastAdded].compactMap(\.self).max()
    // Times from two systems show which is older only if they are far apart.
    return recorded.map { $0.seconds(since: time) > 86_400 } == true ? .outdated : .unknown
  }

  /// Follows the record's merges. The patient is nil if its nation does not answer.
  private func survivor(_ view: inout DecisionView) throws(DecisionStop) -> (ResourceID, R4.Patient?) {
    var id: ResourceID = record
    var nation: Nation = if let home = record.home { home } else { try view.home(of: R4.Patient.type, record) }
    for _ in 0...MergedRecords.countMax {
      nation = id.home ?? nation
      id = ResourceID(id.text, at: nation) ?? id
      let patient: R4.Patient
      if nation == view.home {
        patient = try view.require(R4.Patient.self, id).resource
      } else if case .row(let bytes?) = try view.elsewhere(nation, Keys.body(R4.Patient.type, id), mustAnswer: false),
        let found = (try? JSONValue(parsing: bytes)).flatMap({ R4.Patient(json: $0) })
      {
        patient = found
      } else {
        return (id, nil)
      }
      guard let next = patient.replacedBy else { return (id, patient) }
      id = next
    }
    throw .refused(.damaged("the patient's chain of merges is too long or circular", ["\(R4.Patient.type)/\(record)"]))
  }

  /// Returns the stated patient as it would be stored. Its death is judged by the record's date of birth if it has none.
  private func possible(beside stored: R4.Patient, _ id: ResourceID, _ view: inout DecisionView) -> R4.Patient? {
    var json: JSONValue = patient
    if json["deceasedDateTime"] != nil, let born = stored.json["birthDate"] { json.fillMember("birthDate", with: born) }
    json = view.withPossibleDates(json, besidesThoseOf: stored.json, about: ["\(R4.Patient.type)/\(id)"])
    return R4.Patient(json: StoredContent(json).json)
  }

  /// Handles a caller who may not change patients. Its other entries are stored, unless it reports an alert.
  private func leaveOut(_ news: R4.Patient, of id: ResourceID, _ view: inout DecisionView) throws(DecisionStop) {
    let text: String =
      "the patient's record lacks some of these details, and only the role `call-handling` or `records` can add them"
    let about: [String] = ["\(R4.Patient.type)/\(id)"]
    guard news.alerts.isEmpty else { throw .refused(EncounterError(.unauthorised, text, about: about)) }
    view.warnOnce(EncounterWarning(.notUpdated, text))
  }

  /// For a restricted patient the warning is always given and names no field, so that it confirms no guess.
  private func warn(of others: [JSONMember], beside stored: R4.Patient, _ id: ResourceID, _ view: inout DecisionView) {
    let isRestricted: Bool = stored.alerts.contains(.restricted)
    guard isRestricted || !others.isEmpty else { return }
    view.warnOnce(.keptBeside(isRestricted ? [] : others.map(\.name), of: id, in: "the record's"))
  }
}

extension StoreContext {
  /// Returns true if adding the details would write anything, so that a repeated conditional create can stay a read.
  package func isNews(_ details: AdditionalPatientDetails, beside record: JSONValue, isStale: Bool)
    async throws(EncounterError) -> Bool
  {
    guard let stated = R4.Patient(json: StoredContent(details.patient).json), let stored = R4.Patient(json: record),
      let source = details.source, let home = details.record.home
    else { return false }
    var changed: R4.Patient = stored
    let others: [JSONMember] = changed.add(stated.facts, of: stated, at: localTime())
    guard changed == stored, isStale || others.isEmpty else { return true }
    guard !isStale else { return false }
    let key: Key = secrets.keyOfLastStated(of: details.record, by: source)
    let row: KeyValue? = try await RecordReader(self).rows([key], of: home)[0]
    let repeated: [String] = row?.json.map { LastStatement($0).facts } ?? []
    return repeated != stated.facts.map(stated.digest)
  }
}

extension EncounterWarning {
  static func kept(_ alert: PatientAlert, of reference: String) -> EncounterWarning {
    let text: String = "the alert '\(alert)' was kept, although this version lacks it: only an amendment can lift it"
    return EncounterWarning(.alertChanged, text, about: [reference])
  }

  /// - Parameter holder: whose extension has the details, in the genitive.
  static func keptBeside(_ fields: [String], of record: ResourceID, in holder: String) -> EncounterWarning {
    let list: String = fields.isEmpty ? "" : " (\(fields.joined(separator: ", ")))"
    let text: String =
      "any details that differ from the patient's record\(list) are kept in \(holder) extension 'stated-details': "
      + "amend the record if they are right"
    return EncounterWarning(.factsLeftOut, text, about: ["\(R4.Patient.type)/\(record)"])
  }
}

extension DecisionView {
  /// Changes a call, unless it is withdrawn or archived.
  fileprivate mutating func change(_ call: ResourceID, _ edit: (inout R4.Encounter) -> Void) throws(DecisionStop) {
    guard let loaded = try load(R4.Encounter.self, call), loaded.resource.status != .enteredInError,
      loaded.resource.archiveFile == nil
    else { return }
    var changed: R4.Encounter = loaded.resource
    edit(&changed)
    if changed != loaded.resource { try update(loaded, changed) }
  }

  /// Returns true if a version of a patient merely added to the one before it. The record's source may still replace it.
  mutating func isAddition(_ version: UInt64, of id: ResourceID, by operation: String) throws(DecisionStop) -> Bool {
    let adding: [String] = [
      StoreResources.name, SaveResources.name, TakeCall.name, LinkPatient.name, MarkEnteredInError.name,
    ]
    guard version > 1, adding.contains(operation),
      let current = try stored(R4.Patient.type, id)
    else { return false }
    let keys: [Key] = [version - 1, version].map {
      $0 == current.head.version ? Keys.body(R4.Patient.type, id) : Keys.oldBody(R4.Patient.type, id, $0)
    }
    try need(keys)
    var versions: [R4.Patient] = []
    for key in keys {
      guard let json = try row(key).flatMap({ try? JSONValue(parsing: $0) }), let patient = R4.Patient(json: json)
      else {
        return false
      }
      versions.append(patient)
    }
    return versions[0].json.lastUpdated == versions[1].json.lastUpdated
      && versions[0].differsOnlyInAdditions(from: versions[1])
  }
}

extension DecisionView {
  /// Returns the new version of a patient, with the merge links and alerts of the stored version carried over. The
  /// writer may be unaware of these, so an alert is cleared only if the new version explicitly denies it.
  mutating func next(_ patient: R4.Patient, after earlier: R4.Patient, _ id: ResourceID) -> R4.Patient {
    var next = patient
    for replaced in earlier.replaced where !patient.replaces(replaced) && replaced != patient.replacedBy {
      next.setReplaces(replaced, true)
    }
    let kept = next.takeAlerts(from: earlier, except: patient.deniedAlerts)
    if earlier.alerts(missingIn: next).contains(.restricted) { liftsRestriction = true }
    if [earlier, next].allSatisfy({ $0.alerts.contains(.restricted) }), next.mayLiftRestriction(of: earlier) {
      let text =
        "this restricted patient's details have changed, so "
        + "the restriction no longer protects unmerged records that match only the old details. "
        + "Merge those records, or keep the old "
        + "name and address with 'use: old'"
      warnings.append(EncounterWarning(.restricted, text, about: ["\(R4.Patient.type)/\(id)"]))
    }
    for alert in [PatientAlert.deceased, .restricted]
    where earlier.alerts.contains(alert) && !patient.alerts.contains(alert) {
      let denial = alert == .deceased ? "'deceasedBoolean: false'" : "the label N in 'meta.security'"
      let message =
        kept.contains(alert)
        ? "the alert '\(alert)' was kept, although the submitted version omits it. "
          + "To remove the alert, amend the record with \(denial)"
        : "this version removes the alert '\(alert)' from the record"
      warnings.append(EncounterWarning(.alertChanged, message, about: ["\(R4.Patient.type)/\(id)"]))
    }
    // Fields that were carried over may be in a different order. Return the stored version if nothing else differs.
    return Set(next.json.members ?? []) == Set(earlier.json.members ?? []) ? earlier : next
  }
}
