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
    if try view.home(of: R4.Patient.type, survivor) == view.home {
      staying.setReplaces(duplicate, true)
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
    try view.requireMergeable(try view.evidence(R4.Patient.self, duplicate), duplicate)
    var staying = try view.activePatient(survivor)
    guard !staying.replaces(duplicate) else {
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
    guard patient.isActive else {
      throw .refused(
        EncounterError(
          .invalidTransition, "the record is not active: it cannot be merged", about: ["\(R4.Patient.type)/\(id)"]))
    }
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
    return noting(Performed(done.ended, nation: home, revision: done.revision, isRepeat: done.isRepeat), request)
  }
}
