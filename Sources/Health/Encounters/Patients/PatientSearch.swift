import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// Finds the patients of a keyspace who agree with a person in at least three of the five demographics.
///
/// The search covers both the names as typed, which is all that older releases index, and their plain (unaccented)
/// spellings.
struct PatientSearch {
  private let person: SpelledDemographics
  private let likeness: Likeness

  init(_ person: SpelledDemographics, _ secrets: IndexKeys) {
    self.person = person
    likeness = Likeness(person, secrets)
  }

  /// True if at least three demographic fields are known, the minimum for a search.
  var isPossible: Bool { person.fields.count { $0 != nil } >= 3 }

  /// One index range that the search reads.
  private struct IndexRange {
    var range: KeyRange
    /// Set if this range lists patients by the unaccented spellings of two fields. Every patient in the range matches
    /// in those two fields, even if the row's hashes, which are of the names as typed, differ from the search's.
    var pair: DemographicPair?
  }

  private struct MatchedPatient {
    var patient: String
    var agreed: Set<Int>
    var isByPlain: Bool
  }

  private typealias Answer = (hits: [MatchedPatient], revision: Revision)

  private var parts: [IndexRange] {
    var parts: [IndexRange] = []
    for row in likeness.rows {
      if row.pair.isIndexed { parts.append(IndexRange(range: Keys.patients(alike: row.code))) }
      if row.isPlain { parts.append(IndexRange(range: Keys.patients(alikeInPlain: row.code), pair: row.pair)) }
    }
    return parts
  }

  var ranges: [KeyRange] { parts.map(\.range) }

  /// Maps each patient id to the positions of the matching demographic fields, given the rows of ``ranges``.
  func agreements(in rows: [KeyRange: [KeyValue]]) -> [String: Set<Int>] {
    let hits = parts.flatMap { part in (rows[part.range] ?? []).compactMap { hit($0, in: part) } }
    return Dictionary(hits.map { ($0.patient, $0.agreed) }) { $0.union($1) }
  }

  /// Runs the search. Returns the id of each matching patient, with the number of demographic fields that match.
  func run(
    in store: some KeyValueStore, within clock: Deadline
  ) async throws(QuartetError) -> (agreements: [String: Int], revision: Revision) {
    var agreed: [String: Set<Int>] = [:]
    var doubtful: Set<String> = []
    var revision = Revision.zero
    for answer in try await read(parts, in: store, within: clock) {
      revision = max(revision, answer.revision)
      for hit in answer.hits {
        agreed[hit.patient, default: []].formUnion(hit.agreed)
        if hit.isByPlain { doubtful.insert(hit.patient) }
      }
    }
    var agreements = agreed.mapValues(\.count).filter { $0.value >= 3 }
    // Verify matches by plain (unaccented) spelling against the record itself. An older release may have changed the
    // record without updating those index rows.
    let ids = agreements.keys.filter { doubtful.contains($0) }.sorted()
    for start in stride(from: 0, to: ids.count, by: Limits.readKeysMax) {
      let some = ids[start..<min(start + Limits.readKeysMax, ids.count)]
      let keys = some.compactMap { ResourceID($0).map { Keys.body(R4.Patient.type, $0) } }
      for (id, row) in zip(some, try await store.get(keys, options: clock.reading).value) {
        let record = row?.json.flatMap { R4.Patient(json: $0) }
        let details = record.flatMap { $0.isActive ? [$0.spelledAsIndexed] + $0.spelledVariants : nil } ?? []
        let agreement = details.map { person.agreement(withRecord: $0) }.max() ?? 0
        agreements[id] = agreement >= 3 ? agreement : nil
      }
    }
    return (agreements, revision)
  }

  /// Reads all the index ranges concurrently.
  private func read(
    _ parts: [IndexRange], in store: some KeyValueStore, within clock: Deadline
  ) async throws(QuartetError) -> [Answer] {
    let results = await withTaskGroup(of: Result<Answer, QuartetError>.self) { group in
      for part in parts {
        group.addTask {
          do throws(QuartetError) {
            return .success(try await read(part, in: store, within: clock))
          } catch {
            return .failure(error)
          }
        }
      }
      return await group.reduce(into: []) { $0.append($1) }
    }
    var answers: [Answer] = []
    for result in results { answers.append(try result.get()) }
    return answers
  }

  /// Reads one index range page by page, because a common name has more rows than fit in one response.
  private func read(
    _ part: IndexRange, in store: some KeyValueStore, within clock: Deadline
  ) async throws(QuartetError) -> Answer {
    var answer: Answer = ([], .zero)
    var pages = store.pages(RangeQuery(range: part.range)).makeAsyncIterator()
    while true {
      pages.options = clock.reading
      guard let page = try await pages.next() else { return answer }
      answer.revision = page.revision
      answer.hits += page.value.items.compactMap { hit($0, in: part) }
    }
  }

  private func hit(_ row: KeyValue, in part: IndexRange) -> MatchedPatient? {
    guard let patient = keyPart(row.key.lastPart) else { return nil }
    let json = row.json
    var agreed = likeness.agreed(CallerMarks.fields(json?["fields"] ?? json))
    for variant in json?["variants"]?.array ?? [] { agreed.formUnion(likeness.agreed(CallerMarks.fields(variant))) }
    return MatchedPatient(patient: patient, agreed: agreed.union(part.pair?.places ?? []), isByPlain: part.pair != nil)
  }
}
