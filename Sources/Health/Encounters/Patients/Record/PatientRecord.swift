package import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// Everything that belongs to one person, in all four nations.
public struct PatientRecord: Hashable, Sendable, Encodable {
  /// The id of the person's patient record. After a merge, this is the surviving record.
  public var patient: ResourceID
  /// The person's patient records and all their resources, sorted by nation, type and id. Includes resources that were
  /// entered in error.
  public var resources: [StoredJSON]
  /// Resources that may or may not be the person's, as `Type/id`, for a human to review. Each has an old or shared
  /// national number, has details that contradict the record, or is a record that only possibly is the person's.
  public var doubtful: [String]
  /// Warnings to show to the user. They list what ``resources`` omits: archived calls, and active allergies in other
  /// records that may be this patient's.
  public var warnings: [EncounterWarning] = []
  /// The unmerged records that are certainly the person's, if the caller asked to leave them out.
  package var omittedRecords: [ResourceID] = []
  /// Each resource with its owner. Unlike ``resources``, this includes resources of records that are only possible
  /// matches.
  var entries: [RecordEntry] = []

  private enum CodingKeys: CodingKey { case patient, resources, doubtful, warnings }
}

/// A resource, with the patient record that owns it and whether that record is certainly the patient's.
struct RecordEntry: Hashable, Sendable {
  var resource: StoredJSON
  var owner: ResourceID
  var isCertain: Bool = true

  var reference: String { "\(resource.type)/\(resource.id)" }
}

extension StoreContext {
  package func record(of patient: ResourceID) async throws(EncounterError)
    -> PatientRecord
  {
    try await record(of: patient, scanning: try await nationsToRebuild())
  }

  package func record(of patient: ResourceID, only type: String)
    async throws(EncounterError) -> PatientRecord
  {
    guard keyPart(type) != nil, ![R4.Patient.type, R4.Encounter.type, R4.Location.type].contains(type) else {
      throw .invalid("type", "the type must be a FHIR resource type other than Patient, Encounter or Location")
    }
    var found = try await record(of: patient, only: type, withRelated: true)
    let possible = found.entries.filter { !$0.isCertain && !$0.resource.json.isEnteredInError }
    found.doubtful += possible.map(\.reference)
    found.warnings += possible.compactMap(\.possibleAllergyWarning)
    return found
  }

  package func record(of patient: ResourceID, only type: String, withRelated: Bool)
    async throws(EncounterError) -> PatientRecord
  {
    let scanning = try await nationsToRebuild()
    return try await failingOnUnreportedCorruption { (store) async throws(EncounterError) in
      var search = try await RecordSearch(store, patient, only: type, withRelated: withRelated, scanning: scanning)
      var found = try await search.record()
      found.warnings += try await search.archiveWarnings()
      return found
    }
  }

  /// - Parameters:
  ///   - scanning: nations whose resources are all read, so that the answer does not depend on index rows.
  ///   - withCertain: if false, unmerged records that are certainly the person's are only named, in `doubtful` and
  ///     `omittedRecords`.
  package func record(
    of patient: ResourceID, scanning: [Nation], withCertain: Bool = true
  ) async throws(EncounterError) -> PatientRecord {
    var search = try await RecordSearch(
      self, patient, withRelated: withCertain, includesPossible: false, scanning: scanning
    )
    var found = try await search.record()
    let unmerged = try await unmergedRecords(of: patient, scanning: scanning)
    if !withCertain { found.omittedRecords = unmerged.certain }
    found.doubtful = Set(found.doubtful + unmerged.possible + found.omittedRecords.map { "\(R4.Patient.type)/\($0)" })
      .sorted()
    found.warnings = try await unmerged.warnings + search.archiveWarnings()
    return found
  }

  /// Returns the resources of one record and of those that were merged into it, as an erasure and a legal hold need them.
  package func mergedRecord(of patient: ResourceID) async throws(EncounterError) -> PatientRecord {
    try await record(
      of: patient, scanning: try await nationsToRebuild(), withCertain: false)
  }

  /// Returns the Patient records that certainly or possibly are the same person's but were never merged, and warnings
  /// about the active allergies of the possible ones.
  func unmergedRecords(of patient: ResourceID, scanning: [Nation]) async throws(EncounterError)
    -> (certain: [ResourceID], possible: [String], warnings: [EncounterWarning])
  {
    var search = try await RecordSearch(
      self, patient, only: R4.AllergyIntolerance.type, withRelated: true, scanning: scanning
    )
    let allergies: PatientRecord = try await search.record()
    return (
      search.related.filter(\.isCertain).map(\.record.id).sorted(),
      search.related.filter { !$0.isCertain }.map { "\(R4.Patient.type)/\($0.record.id)" }.sorted(),
      allergies.warnings + allergies.entries.filter { !$0.isCertain }.compactMap(\.possibleAllergyWarning)
    )
  }

  /// Returns the Patient records that searches for this patient cover, and their calls. Those are the merged records,
  /// the related ones whether certain or possible, and the patients of calls that were cancelled as duplicates.
  package func searchScope(of patient: ResourceID) async throws(EncounterError)
    -> (records: [ResourceID], calls: [StoredJSON])
  {
    let scanning: [Nation] = try await nationsToRebuild()
    var search = try await RecordSearch(self, patient, only: R4.Encounter.type, withRelated: true, scanning: scanning)
    let calls: [StoredJSON] = try await search.record().entries.map(\.resource)
    let duplicates: [ResourceID] = calls.flatMap { call in
      (R4.Encounter(json: call.json)?.duplicatePatients ?? []).map { ResourceID($0.text, at: call.nation) ?? $0 }
    }
    return (search.coveredRecords + duplicates, calls)
  }

  package func encounters(of patient: ResourceID, limit: Int = .max) async throws(EncounterError) -> [EncounterFound] {
    try await encountersAndWarnings(of: patient, limit: limit).calls
  }

  /// Like ``encounters(of:limit:timeout:)``, with a warning if the record is being erased.
  /// - Parameter withCertain: whether it covers unmerged records that are certainly the person's.
  package func encountersAndWarnings(of patient: ResourceID, limit: Int, withCertain: Bool = true)
    async throws(EncounterError)
    -> (calls: [EncounterFound], warnings: [EncounterWarning])
  {
    let store = await readingAhead(about: [.patient(patient, near: .england)], .record(types: [R4.Encounter.type]))
    var search = try await RecordSearch(store, patient, withRelated: withCertain, includesPossible: false, scanning: [])
    return (try await search.encounters(limit: limit), search.warnings)
  }

  package func nationsToRebuild() async throws(EncounterError) -> [Nation] {
    try await indexGaps().heard.filter(\.value).map(\.nation)
  }

  /// Returns, for each nation that answers, whether its indexes need to be rebuilt.
  func indexGaps() async throws(EncounterError) -> Answers<Bool> {
    try await everywhereInReach { (store) async throws(QuartetError) in
      let rows = try await store.get([Keys.indexKeys, Keys.fullyIndexed], options: clock.reading).value
      return rows[0] != nil && rows[1] == nil
    }
  }
}
