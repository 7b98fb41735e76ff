package import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// The resources that an index lists for a search. A caller reads only as many of them as its page needs.
package struct Candidates {
  package struct Selection {
    /// The resources that belong in the result, in their order.
    package var members: [StoredVersion]
    /// Those that were left out although they may be the patient's, as `Type/id`.
    package var doubtful: [String] = []
  }

  /// Each id tells its home.
  package var names: [(type: String, id: ResourceID)]
  /// Decides on candidates that were read.
  package var select: ([StoredVersion]) async throws -> Selection = { Selection(members: $0) }
  /// These two apply to every page. See ``PatientRecord``.
  package var warnings: [EncounterWarning] = []
  package var doubtful: [String] = []
  /// The records whose resources `select` reports as doubtful. Name them unless all candidates were read.
  package var possibleRecords: [String] = []
}

extension Candidates {
  package init(_ type: String, _ ids: [ResourceID]) { self.init(names: ids.map { (type, $0) }) }
}

extension EncounterStore {
  /// Lists the first resources of one type that name the encounter, by nation and id. Hidden ones are not selected.
  package func parts(_ type: String, of encounter: ResourceID, limit: Int, timeout: Interval)
    async throws(EncounterError) -> Candidates
  {
    let clock = Deadline(timeout)
    let others: [Nation] = try await namesakes(of: encounter, R4.Encounter.type, timeout: clock.rest)
    var ranges: [Nation: [KeyRange]] = [:]
    for nation in Nation.allCases where !others.contains(nation) {
      ranges[nation] = [KeyRange(prefix: Keys.ofEncounter(encounter, type))]
    }
    var reader = RecordReader(self) { clock.rest }
    reader.listLimit = (type, limit)
    var candidates = Candidates(type, try await reader.names(in: ranges).prefix(limit).map(\.id))
    candidates.select = { versions in Candidates.Selection(members: versions.filter { !$0.isHidden }) }
    if ArchivedParts.types.contains(type) {
      candidates.warnings = try await archiveWarnings(about: [encounter], timeout: clock.rest)
    }
    return candidates
  }

  /// Lists what ``record(of:timeout:)`` returns.
  package func candidates(inRecordOf patient: ResourceID, timeout: Interval) async throws(EncounterError) -> Candidates
  {
    let scanning: [Nation] = try await nationsToRebuild(timeout: timeout)
    var search = try await RecordSearch(self, patient, scanning: scanning) { timeout }
    var candidates: Candidates = try await search.listing { _ in true }
    let unmerged = try await unmergedRecords(of: patient, scanning: scanning, timeout: timeout)
    candidates.doubtful += unmerged.names
    candidates.warnings += unmerged.warnings
    return candidates
  }

  /// Lists what ``record(of:only:timeout:)`` returns: all, or at least `limit`. Resources that were entered in error
  /// are not selected.
  package func candidates(inRecordOf patient: ResourceID, only type: String, limit: Int, timeout: Interval)
    async throws(EncounterError) -> Candidates
  {
    if type == R4.AllergyIntolerance.type {
      // Every page must warn of all allergies of possible records, so all are read.
      let record: PatientRecord = try await record(of: patient, only: type, timeout: timeout)
      let valid: [StoredJSON] = record.resources.filter { !$0.json.isEnteredInError }
      return Candidates(names: valid.map { (type, $0.id) }, warnings: record.warnings, doubtful: record.doubtful)
    }
    let scanning: [Nation] = try await nationsToRebuild(timeout: timeout)
    var search = try await RecordSearch(
      self, patient, only: type, limit: limit, withRelated: true, scanning: scanning
    ) { timeout }
    return try await search.listing { !$0.isEnteredInError }
  }
}
