import QuartetBase

/// Two records are of one person: `duplicate` becomes inactive and points to `survivor`, which points back.
///
/// Where the records are at home in two nations ask by ``EncounterStore/merge(_:as:)``.
public struct MergePatients: EncounterOperation {
  public static let name = "mergePatients"
  public var duplicate: ResourceID
  public var survivor: ResourceID

  public init(_ duplicate: ResourceID, into survivor: ResourceID) {
    self.duplicate = duplicate
    self.survivor = survivor
  }

  public var home: Nation? { duplicate.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    try view.require(duplicate != survivor, "survivor", "a record is not merged into itself")
    let loaded = try view.subject(R4.Patient.self, duplicate)
    view.note(encounter: nil, patient: duplicate)
    try view.requireMergeable(loaded.resource, duplicate)
    var staying = try view.activePatient(survivor)
    view.warn(ifTwoPeople: loaded.resource, staying, about: [duplicate, survivor])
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

  /// Two desks may each keep their own nation's record of one person at the same moment. Either record names the other
  /// before one ends, so the second request sees it. If both see each other, the lower id stays.
  private func requireAnnounced(
    to staying: R4.Patient, by loaded: Loaded<R4.Patient>
  ) throws(DecisionStop) {
    guard staying.replaces(duplicate) else {
      throw .refused(
        .invalid("survivor", "the records are of two nations: merge them in two steps, the record that stays first"))
    }
    // The record that stays has taken its alerts in the step before, and cannot be changed from here.
    if let alert = loaded.resource.alerts(missingIn: staying).first {
      throw .refused(
        EncounterError(
          .conflict, "the record has come to say '\(alert)' during the merge, and the other does not: merge them anew",
          about: [loaded.reference]))
    }
    guard !loaded.resource.replaces(survivor) || survivor < duplicate else {
      throw .refused(
        EncounterError(
          .conflict, "somebody else merges the other record into this one: leave it at that, or ask for the same",
          about: ["\(R4.Patient.type)/\(survivor)"]))
    }
  }
}

/// Before a merge between nations: the record that stays names the one whose place it takes.
package struct AnnounceMerge: EncounterOperation {
  package static let name = "announceMerge"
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
    // An import may bring a merged record whose survivor does not name it.
    if merged.replacedBy != survivor { try view.requireMergeable(merged, duplicate) }
    var staying = try view.activePatient(survivor)
    let gained = staying.takeAlerts(from: merged)
    view.warn(ofGained: gained, survivor)
    guard !staying.replaces(duplicate) || !gained.isEmpty else {
      return VersionedID(type: R4.Patient.type, id: survivor, version: loaded.version)
    }
    staying.setReplaces(duplicate, true)
    return try view.update(loaded, staying)
  }
}

/// Takes that back, unless the other record has been merged into this one all the same.
struct WithdrawMerge: EncounterOperation {
  static let name = "withdrawMerge"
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
          .invalidTransition, "the record is not active: it was merged already", about: ["\(R4.Patient.type)/\(id)"]))
    }
  }

  mutating func warn(ofGained alerts: [PatientAlert], _ id: ResourceID) {
    warnings += alerts.map { .gained($0, id) }
  }
}

extension EncounterStore {
  /// Two records are of one person: the duplicate becomes inactive and points to the survivor, which points back.
  ///
  /// Between nations the survivor names the duplicate first, then the duplicate ends. Of two requests that merge the
  /// same two records into each other at once, one is refused (`conflict`): one record always stays active. Should the
  /// caller die half way, ``settle(_:by:at:timeout:)`` completes it or takes it back.
  ///
  /// - Returns: the duplicate's record.
  @discardableResult
  public func merge(
    _ merging: MergePatients, as request: Request
  ) async throws(EncounterError) -> Performed<VersionedID> {
    let clock = Deadline(request.deadline)
    var merging = merging
    merging.duplicate = try await locate(R4.Patient.type, merging.duplicate, for: request, within: clock)
    merging.survivor = try await locate(R4.Patient.type, merging.survivor, for: request, within: clock)
    let duplicate = merging.duplicate
    guard let home = duplicate.home, merging.survivor.home != home else {
      return try await perform(merging, as: request.within(clock))
    }
    let done = try await cross(
      .record(duplicate, into: merging.survivor), R4.Patient.self, duplicate, as: request, within: clock)
    var performed = Performed(done.ended, nation: home, revision: done.revision, isRepeat: done.isRepeat)
    performed.warnings = done.warnings
    return noting(performed, request)
  }

  /// Makes both records say what an imported link says of one of them. If their facts contradict, a person decides.
  ///
  /// - Returns: what that person must know.
  package func completeMerge(
    of duplicate: ResourceID, into survivor: ResourceID, as request: Request
  ) async throws(EncounterError) -> [EncounterWarning] {
    var reader = RecordReader(self) { request.deadline }
    func left(_ reason: String) -> [EncounterWarning] {
      let about = [duplicate, survivor].map { "\(R4.Patient.type)/\($0)" }
      return [EncounterWarning(.contradiction, "the records are not merged: \(reason)", about: about)]
    }
    guard let old = try await reader.patient(duplicate), let new = try await reader.patient(survivor) else {
      return left("one of them is not on record")
    }
    let (from, to) = (try await reader.person(of: old), try await reader.person(of: new))
    let doubt = EncounterWarning(ifTwoPeople: old.resource, new.resource, about: [duplicate, survivor])
    guard from.key != to.key else {
      guard old.resource.replacedBy == survivor, to.key == new.key, new.resource.isActive else { return [] }
      var staying = new.resource
      let isNews = !staying.replaces(duplicate)
      // A person may have taken an alert away since the two were joined.
      let isUnchanged = try await read(R4.Patient.self, new.id, timeout: request.deadline).version == 1
      guard isNews || isUnchanged && !staying.takeAlerts(from: old.resource).isEmpty else {
        return doubt.map { [$0] } ?? []
      }
      return try await perform(AnnounceMerge(of: old.id, into: new.id), as: request).warnings
        + (doubt.map { [$0] } ?? [])
    }
    if let text = old.identity.contradictions(with: new.identity).text {
      return left("they differ in \(text). If they are one person's, use 'quartet patient merge'")
    }
    return try await merge(MergePatients(old.id, into: to.id), as: request).warnings
  }
}
