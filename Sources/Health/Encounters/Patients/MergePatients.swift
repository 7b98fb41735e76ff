import QuartetBase
import QuartetIdentifiers

/// Merges two records of the same person. `duplicate` becomes inactive and links to `survivor`, which links back.
///
/// The result is the duplicate's record. Records with different verified numbers of one kind are refused.
///
/// Across nations, the survivor gets its link first, and then the duplicate is deactivated. If two requests
/// concurrently merge the same records in opposite directions, one fails with `conflict`, so one record always stays
/// active. If the caller crashes between the steps, ``EncounterStore/settle(_:by:at:timeout:)`` completes the merge or
/// rolls it back.
public struct MergePatients: EncounterOperation, Decodable {
  public static let name = "mergePatients"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [], readsAllergies: false,
    lifts: { [.moving(.patient($0.duplicate, near: .england), to: $0.survivor, reason: nil)] })
  public var duplicate: ResourceID
  public var survivor: ResourceID

  public init(_ duplicate: ResourceID, into survivor: ResourceID) {
    self.duplicate = duplicate
    self.survivor = survivor
  }

  public var home: Nation? { duplicate.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.require(duplicate != survivor, "survivor", "a record cannot be merged into itself")
    let loaded = try view.subject(R4.Patient.self, duplicate)
    view.note(encounter: nil, patient: duplicate)
    try view.requireMergeable(loaded.resource, duplicate)
    var staying = try view.activePatient(survivor)
    view.warn(ifTwoPeople: loaded.resource, staying, about: [duplicate, survivor])
    try view.requireOnePerson((duplicate, loaded.resource), (survivor, staying))
    if try view.home(of: R4.Patient.type, survivor) == view.home {
      staying.setReplaces(duplicate, true)
      view.warn(ofGained: staying.takeAlerts(from: loaded.resource), survivor)
      try view.update(try view.require(R4.Patient.self, survivor), staying)
    } else {
      try requireAnnounced(to: staying, by: loaded)
    }
    var changed = loaded.resource
    changed.replace(by: survivor)
    changed.dropIntent(at: view.at)
    return try view.update(loaded, changed)
  }

  /// Validates the last step of a merge across nations: `AnnounceMerge` must already have updated the survivor.
  ///
  /// Two services may concurrently merge the same two records in opposite directions. Each merge links its survivor to
  /// the duplicate before it deactivates the duplicate, so the later request sees the conflict. If each request sees
  /// the other, the record with the lower id survives.
  private func requireAnnounced(
    to staying: R4.Patient, by loaded: Loaded<R4.Patient>
  ) throws(DecisionStop) {
    guard staying.replaces(duplicate) else {
      throw .refused(
        EncounterError(.conflict, "the survivor has no link to the duplicate: merge again", about: [loaded.reference]))
    }
    // The previous step copied the duplicate's alerts to the survivor. Refuse if an alert is missing there, because
    // this transaction cannot write to the survivor's nation.
    if let alert = loaded.resource.alerts(missingIn: staying).first {
      throw .refused(
        EncounterError(
          .conflict,
          "the duplicate was marked '\(alert)' during the merge: merge again to copy this alert to the survivor",
          about: [loaded.reference]))
    }
    guard !loaded.resource.replaces(survivor) || survivor < duplicate else {
      throw .refused(
        EncounterError(
          .conflict,
          "another request is merging these records in the opposite direction: let it finish, or swap the two ids",
          about: ["\(R4.Patient.type)/\(survivor)"]))
    }
  }
}

/// Prepares a merge across nations: links the surviving record to the duplicate, and copies the duplicate's alerts.
package struct AnnounceMerge: EncounterOperation {
  package static let name = "announceMerge"
  package static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var duplicate: ResourceID
  var survivor: ResourceID

  package init(of duplicate: ResourceID, into survivor: ResourceID) {
    self.duplicate = duplicate
    self.survivor = survivor
  }

  package var home: Nation? { survivor.home }

  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.require(R4.Patient.self, survivor)
    view.note(encounter: nil, patient: survivor)
    let merged = try view.evidence(R4.Patient.self, duplicate)
    // Accept a duplicate that already links to this survivor. An import may store that link without the link back.
    if merged.replacedBy != survivor { try view.requireMergeable(merged, duplicate) }
    var staying = try view.activePatient(survivor)
    if merged.replacedBy != survivor { try view.requireOnePerson((duplicate, merged), (survivor, staying)) }
    let gained = staying.takeAlerts(from: merged)
    view.warn(ofGained: gained, survivor)
    guard !staying.replaces(duplicate) || !gained.isEmpty else {
      return VersionedID(type: R4.Patient.type, id: survivor, version: loaded.version)
    }
    staying.setReplaces(duplicate, true)
    return try view.update(loaded, staying)
  }
}

/// Removes the link that `AnnounceMerge` added to the survivor, unless the duplicate has in fact been merged into it.
struct WithdrawMerge: EncounterOperation {
  static let name = "withdrawMerge"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var duplicate: ResourceID
  var survivor: ResourceID

  init(of duplicate: ResourceID, into survivor: ResourceID) {
    self.duplicate = duplicate
    self.survivor = survivor
  }

  var home: Nation? { survivor.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.require(R4.Patient.self, survivor)
    view.note(encounter: nil, patient: survivor)
    guard loaded.resource.replaces(duplicate), try view.evidence(R4.Patient.self, duplicate).replacedBy != survivor
    else {
      return VersionedID(type: R4.Patient.type, id: survivor, version: loaded.version)
    }
    var changed = loaded.resource
    changed.setReplaces(duplicate, false)
    return try view.update(loaded, changed)
  }
}

extension DecisionView {
  func requireMergeable(_ patient: R4.Patient, _ id: ResourceID) throws(DecisionStop) {
    guard patient.isActive || patient.replacedBy == nil else {
      throw .refused(
        EncounterError(
          .invalidTransition, "the record is not active: it has already been merged",
          about: ["\(R4.Patient.type)/\(id)"]))
    }
  }

  /// Refuses to join two records whose verified numbers differ, counting the records that were merged into either.
  fileprivate mutating func requireOnePerson(_ records: (id: ResourceID, patient: R4.Patient)...) throws(DecisionStop) {
    guard !request.isSourcesMerge else { return }
    var identities: [PersonIdentity] = []
    for (id, patient) in records {
      var identity = PersonIdentity(patient: patient.json)
      let own: Set<PatientNumber.Scheme> = Set(identity.verified.map(\.scheme))
      // A record's own number overrides one of the same kind in a record that an import or an earlier release merged.
      for former in try merged(into: patient, id).records.map({ PersonIdentity(patient: $0.patient.json) })
      where own.isDisjoint(with: former.verified.map(\.scheme)) { identity.add(former) }
      identities.append(identity)
    }
    guard identities[0].mustStayApart(from: identities[1]) else { return }
    let text: String =
      "the records have different verified numbers, so they are two people's. "
      + "If a number is wrong, correct it with 'quartet patient correct-number' ($correctNumber), and merge again"
    throw .refused(EncounterError(.anothersRecord, text, about: records.map { "\(R4.Patient.type)/\($0.id)" }))
  }

  mutating func warn(ofGained alerts: [PatientAlert], _ id: ResourceID) {
    warnings += alerts.map { .gained($0, id) }
  }
}

extension MergePatients: CrossingOperation {
  func run(in store: StoreContext, as request: Request) async throws(EncounterError)
    -> Performed<VersionedID>
  {
    let clock = Deadline(request.deadline)
    var located = self
    located.duplicate = try await store.within(clock).locate(R4.Patient.type, duplicate, for: request)
    located.survivor = try await store.within(clock).locate(R4.Patient.type, survivor, for: request)
    guard let home = located.home, located.survivor.home != home else {
      return try await store.performUnreported(located, as: request.within(clock))
    }
    let done = try await store.within(clock).cross(
      .record(located.duplicate, into: located.survivor), R4.Patient.self, located.duplicate, as: request)
    let performed = Performed(done.ended, nation: home, revision: done.revision, isRepeat: done.isRepeat)
    return store.noting(performed.warning(done.warnings), request)
  }
}

extension StoreContext {
  /// The same as ``perform(_:as:)``.
  @discardableResult
  package func merge(_ merging: MergePatients, as request: Request) async throws(EncounterError)
    -> Performed<VersionedID>
  {
    try await perform(merging, as: request)
  }

  /// Completes a merge that an import has recorded in only one of the two records. Records that are still unmerged and
  /// have contradicting details are left for a person to decide.
  /// - Returns: warnings for that person.
  package func completeMerge(
    of duplicate: ResourceID, into survivor: ResourceID, as request: Request
  ) async throws(EncounterError) -> [EncounterWarning] {
    var reader = RecordReader(allowingEachRead(request.deadline))
    func left(_ reason: String) -> [EncounterWarning] {
      let about = [duplicate, survivor].map { "\(R4.Patient.type)/\($0)" }
      return [EncounterWarning(.contradiction, "the records are not merged: \(reason)", about: about)]
    }
    guard let old = try await reader.patient(duplicate), let new = try await reader.patient(survivor) else {
      return left("one of them was not found")
    }
    // The last link of a chain completes it. Following the chain from each link would take quadratic time.
    if old.resource.replacedBy == survivor, new.resource.replacedBy != nil { return [] }
    let (from, to) = (try await reader.person(of: old), try await reader.person(of: new))
    let doubt = EncounterWarning(ifTwoPeople: old.resource, new.resource, about: [duplicate, survivor])
    guard from.key != to.key else {
      guard old.resource.replacedBy == survivor, to.key == new.key, new.resource.isActive else { return [] }
      var staying = new.resource
      let isNews = !staying.replaces(duplicate)
      // Update the survivor if it lacks the link back to the duplicate (`isNews`). Also update it if it lacks the
      // duplicate's alerts, but only if it has never been edited, because an edit may have removed an alert on purpose.
      let isUnchanged = try await within(request.deadline).read(R4.Patient.self, new.id).version == 1
      guard isNews || isUnchanged && !staying.takeAlerts(from: old.resource).isEmpty else {
        return doubt.map { [$0] } ?? []
      }
      return try await perform(AnnounceMerge(of: old.id, into: new.id), as: request).warnings
        + (doubt.map { [$0] } ?? [])
    }
    if let text = new.identity.contradictions(withEarlier: old.identity).text {
      return left("they differ in \(text). If they are the same person, use 'quartet patient merge'")
    }
    var request: Request = request
    request.isSourcesMerge = true
    return try await perform(MergePatients(old.id, into: to.id), as: request).warnings
  }
}
