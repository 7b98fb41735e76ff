import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// The resources that an index lists as possible results of a search. The caller loads only as many as it needs to fill
/// one page of results.
package struct SearchCandidates {
  package struct Selection {
    /// The resources that belong in the result, in their order.
    package var members: [StoredVersion]
    /// Resources that were excluded but may be the patient's, as `Type/id`.
    package var doubtful: [String] = []
  }

  /// The type and id of each candidate. Every id has its home nation set.
  package var names: [(type: String, id: ResourceID)]
  /// Filters a batch of loaded candidates down to those that belong in the result.
  package var select: ([StoredVersion]) async throws -> Selection = { Selection(members: $0) }
  /// `warnings` and `doubtful` apply to every page of the result. See ``PatientRecord`` for their meaning.
  package var warnings: [EncounterWarning] = []
  package var doubtful: [String] = []
  /// Other patient records that might be the same person's. `select` reports their resources as doubtful, but it sees
  /// only the candidates that are loaded. A caller that stops before loading them all must therefore report these
  /// records itself.
  package var possibleRecords: [String] = []
}

extension SearchCandidates {
  package init(_ type: String, _ ids: [ResourceID]) { self.init(names: ids.map { (type, $0) }) }
}

extension StoreContext {
  /// Lists up to `limit` resources of one type that refer to the encounter, sorted by nation and id. The result's
  /// `select` drops those that were entered in error.
  package func parts(_ type: String, of encounter: ResourceID, limit: Int)
    async throws(EncounterError) -> SearchCandidates
  {
    let others: [Nation] = try await namesakes(of: encounter, R4.Encounter.type)
    var ranges: [Nation: [KeyRange]] = [:]
    for nation in Nation.allCases where !others.contains(nation) {
      ranges[nation] = [KeyRange(prefix: Keys.ofEncounter(encounter, type))]
    }
    var reader = RecordReader(self)
    reader.listLimit = (type, limit)
    var candidates = SearchCandidates(type, try await reader.names(in: ranges).prefix(limit).map(\.id))
    candidates.select = { versions in SearchCandidates.Selection(members: versions.filter { !$0.isHidden }) }
    if ArchivableResources.types.contains(type) {
      candidates.warnings = try await archiveWarnings(about: [encounter])
    }
    return candidates
  }

  /// Lists the resources of ``record(of:timeout:)`` as candidates, so that the caller can load them page by page.
  package func candidates(inRecordOf patient: ResourceID) async throws(EncounterError)
    -> SearchCandidates
  {
    let scanning: [Nation] = try await nationsToRebuild()
    var search = try await RecordSearch(self, patient, withRelated: true, includesPossible: false, scanning: scanning)
    var candidates: SearchCandidates = try await search.listing { _ in true }
    let unmerged = try await unmergedRecords(of: patient, scanning: scanning)
    candidates.doubtful += unmerged.possible
    candidates.warnings += unmerged.warnings.filter { !candidates.warnings.contains($0) }
    return candidates
  }

  /// Like ``record(of:only:timeout:)``, but returns ids for the caller to load page by page. The listing may stop once
  /// it has at least `limit` candidates. Resources that were entered in error are filtered out of the final result.
  package func candidates(inRecordOf patient: ResourceID, only type: String, limit: Int)
    async throws(EncounterError) -> SearchCandidates
  {
    if type == R4.AllergyIntolerance.type {
      // Read all allergies at once, because every page must warn about all allergies in records that may be the
      // patient's.
      let record: PatientRecord = try await record(of: patient, only: type)
      let valid: [StoredJSON] = record.resources.filter { !$0.json.isEnteredInError }
      return SearchCandidates(names: valid.map { (type, $0.id) }, warnings: record.warnings, doubtful: record.doubtful)
    }
    let scanning: [Nation] = try await nationsToRebuild()
    var search = try await RecordSearch(
      self, patient, only: type, limit: limit, withRelated: true, scanning: scanning
    )
    return try await search.listing { !$0.isEnteredInError }
  }
}
