import QuartetEncounters
import Synchronization

/// Builds one page of a search whose candidates must be read to find out whether they match.
///
/// It reads them in small batches, so that other requests can run in between, and keeps only the page's resources.
struct SearchPageScanner {
  private static let sliceLength: Int = 64
  /// A search with at most this many candidates reads them all for every page. Each page can then give `total`, and
  /// name all the resources for which it is uncertain whether they belong to the patient.
  private static let shortListMax: Int = PagingParameters.countMax

  let page: PagingParameters
  let refinement: SearchRefinement
  let reader: FHIRReader
  /// Looks up the candidates in result order. It may stop early once it has `limit` of them.
  let find: (_ limit: Int) async throws -> SearchCandidates

  private var needsAll: Bool { page.isCounted || refinement.isSorted }

  func answer(including includes: SearchIncludes? = nil) async throws -> FHIRReader.ReadResponse {
    let cursor: Int? = refinement.isSorted ? nil : page.cursor
    var position: Int = cursor ?? 0
    let likelyEnd: Int = (cursor ?? page.offset) + page.count + Self.shortListMax
    var limit: Int = (needsAll ? PagingParameters.rowsMax : min(likelyEnd, PagingParameters.rowsMax)) + 1
    var candidates: SearchCandidates = try await find(limit)
    if needsAll, candidates.names.count > PagingParameters.rowsMax { throw Problem.listTooLong }
    let readsAll: Bool = needsAll || candidates.names.count <= Self.shortListMax
    var matches = MatchCollector(page: page, refinement: refinement, count: cursor == nil ? 0 : page.offset)
    var doubtful: [String] = candidates.doubtful

    while readsAll || matches.nextPosition == nil {
      if position >= min(limit, candidates.names.count) {
        if candidates.names.count < limit { break }
        guard limit <= PagingParameters.rowsMax else { throw Problem.listTooLong }
        limit = PagingParameters.rowsMax + 1
        candidates = try await find(limit)
        continue
      }
      let slice: ArraySlice<FHIRReader.Name> = candidates.names.prefix(limit)[position...].prefix(Self.sliceLength)
      let selection = try await candidates.select(try await reader.store.current(Array(slice)))
      if !refinement.isEmpty {
        let subjects: [Access.Subject] = selection.members.flatMap(Access.Subject.all)
        reader.notes.facts.withLock { $0.disclosure.narrowed.formUnion(subjects) }
      }
      matches.add(selection.members, from: slice)
      doubtful += selection.doubtful
      position = slice.endIndex
    }

    let isAtEnd: Bool = position >= candidates.names.count && candidates.names.count < limit
    if cursor != nil || !isAtEnd { doubtful += candidates.possibleRecords }
    await reader.warn(of: candidates.warnings)
    let extent = PagingParameters.ResultCount(
      count: matches.count, isWhole: isAtEnd, nextCursor: readsAll ? nil : matches.nextPosition)
    var answer = try await reader.bundle(try await matches.onPage(by: reader), page, of: extent, including: includes)
    answer.tag(doubtful: doubtful)
    return answer
  }
}

/// Counts the matches of a scan, and keeps what its page needs.
private struct MatchCollector {
  let page: PagingParameters
  let refinement: SearchRefinement
  var count: Int
  /// The index among the candidates of the first match after this page.
  var nextPosition: Int?
  var kept: [StoredVersion] = []
  /// The name and sort key of every match of a sorted search. The page's contents are known only after sorting, so its
  /// resources are read again at the end.
  var unsorted: [(name: FHIRReader.Name, place: Int64)] = []

  mutating func add(_ versions: [StoredVersion], from slice: ArraySlice<FHIRReader.Name>) {
    let end: Int = page.offset + page.count
    for version in versions where refinement.admits(version.json) {
      let name: FHIRReader.Name = (version.name.type, version.name.id)
      if refinement.isSorted {
        unsorted.append((name, refinement.place(of: version.json)))
      } else if (page.offset..<end).contains(count) {
        kept.append(version)
      } else if count == end {
        // Compare the nation too, because two nations may have imported the same id.
        nextPosition = slice.firstIndex { $0 == name && $0.id.home == name.id.home }
      }
      count += 1
    }
  }

  func onPage(by reader: FHIRReader) async throws -> [StoredVersion] {
    guard refinement.isSorted else { return kept }
    let names: [FHIRReader.Name] = page.cut(unsorted.sorted { $0.place < $1.place }).map(\.name)
    return try await reader.store.current(names)
  }
}
