public import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// Everything that belongs to one person, in all four nations.
public struct PatientRecord: Hashable, Sendable {
  /// The record that stands for the person. After a merge it is the one that stayed.
  public var patient: ResourceID
  /// The person's records and all their resources, by nation, type and id. Those entered in error are among them.
  public var resources: [StoredJSON]
  /// Resources that may be the person's, as `Type/id`. They give a number that is old or shared, or facts that
  /// contradict the record, or they are unmerged records. A person must decide.
  public var doubtful: [String]
  /// Show these. They name what ``resources`` leaves out: archived calls, and the active allergies of possible records.
  public var warnings: [EncounterWarning] = []
  /// Those of possible records are among them.
  var entries: [RecordEntry] = []
}

/// A resource of a record that is the patient's, or may be.
struct RecordEntry: Hashable, Sendable {
  var resource: StoredJSON
  var owner: ResourceID
  var isCertain: Bool = true
  var isOfUnmergedRecord: Bool = false

  var reference: String { "\(resource.type)/\(resource.id)" }
}

extension EncounterStore {
  /// Returns a person's whole record, given any of the records that were merged into it.
  ///
  /// A nation that ``nationsToRebuild(timeout:)`` names is read from end to end, which is slow.
  ///
  /// - Parameter timeout: for each read.
  /// - Throws: `unavailable` if a nation is silent. ``despiteSilence(timeout:_:)`` answers without that nation.
  public func record(of patient: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientRecord
  {
    try await record(of: patient, scanning: try await nationsToRebuild(timeout: timeout), timeout: timeout)
  }

  /// The same with the resources of one type alone, such as `AllergyIntolerance`, `MedicationRequest`, `Condition`,
  /// `Observation` or `Appointment`. It needs no right to read the other types.
  ///
  /// It covers unmerged records that are certainly the person's. The resources of possible ones are `doubtful`.
  public func record(of patient: ResourceID, only type: String, timeout: Interval = .seconds(5))
    async throws(EncounterError) -> PatientRecord
  {
    guard keyPart(type) != nil, ![R4.Patient.type, R4.Encounter.type, R4.Location.type].contains(type) else {
      throw .invalid("type", "it is a type of resource that names its patient or its encounter")
    }
    var found = try await record(of: patient, only: type, withRelated: true, timeout: timeout)
    let possible = found.entries.filter { !$0.isCertain && !$0.resource.json.isEnteredInError }
    found.doubtful += possible.map(\.reference)
    found.warnings += possible.compactMap(\.possibleAllergyWarning)
    return found
  }

  package func record(of patient: ResourceID, only type: String, withRelated: Bool, timeout: Interval)
    async throws(EncounterError) -> PatientRecord
  {
    let scanning = try await nationsToRebuild(timeout: timeout)
    return try await unlessDamageIsUntold { (store) async throws(EncounterError) in
      var search = try await RecordSearch(store, patient, only: type, withRelated: withRelated, scanning: scanning) {
        timeout
      }
      var found = try await search.record()
      found.warnings += try await search.archiveWarnings()
      return found
    }
  }

  /// - Parameter scanning: nations whose resources are all read, so that the answer does not depend on index rows.
  package func record(
    of patient: ResourceID, scanning: [Nation], timeout: Interval
  ) async throws(EncounterError) -> PatientRecord {
    var search = try await RecordSearch(self, patient, scanning: scanning) { timeout }
    var found = try await search.record()
    let unmerged = try await unmergedRecords(of: patient, scanning: scanning, timeout: timeout)
    found.doubtful += unmerged.names
    found.warnings = try await unmerged.warnings + search.archiveWarnings()
    return found
  }

  /// A whole record is what leaves in an export, so it has merged records only. This names the other related records,
  /// and warns of their allergies.
  func unmergedRecords(of patient: ResourceID, scanning: [Nation], timeout: Interval) async throws(EncounterError)
    -> (names: [String], warnings: [EncounterWarning])
  {
    var search = try await RecordSearch(
      self, patient, only: R4.AllergyIntolerance.type, withRelated: true, scanning: scanning
    ) { timeout }
    let allergies: PatientRecord = try await search.record()
    return (
      search.related.map { "\(R4.Patient.type)/\($0.record.id)" }.sorted(),
      allergies.warnings + allergies.entries.filter(\.isOfUnmergedRecord).compactMap(\.possibleAllergyWarning)
    )
  }

  /// The encounters of a person, latest first, wherever they took place. Those without a start come last.
  ///
  /// In ``nationsToRebuild(timeout:)`` it misses encounters that name the patient by number, or a record that only
  /// the duplicate calls merged.
  public func encounters(
    of patient: ResourceID, limit: Int = 100, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [EncounterFound] {
    let clock = Deadline(timeout)
    var search = try await RecordSearch(self, patient, scanning: []) { clock.rest }
    return try await search.encounters(limit: limit)
  }

  /// The answering nations whose resources may lack the index rows of 0.3.0. ``rebuildIndexes(timeout:)`` adds them.
  public func nationsToRebuild(timeout: Interval = .seconds(5)) async throws(EncounterError) -> [Nation] {
    try await indexGaps(timeout: timeout).heard.filter(\.value).map(\.nation)
  }

  /// Asks each nation whether it needs a rebuild.
  func indexGaps(timeout: Interval) async throws(EncounterError) -> Answers<Bool> {
    try await everywhereInReach { (store) async throws(QuartetError) in
      let rows = try await store.get([Keys.indexKeys, Keys.fullyIndexed], options: ReadOptions(timeout: timeout)).value
      return rows[0] != nil && rows[1] == nil
    }
  }
}
