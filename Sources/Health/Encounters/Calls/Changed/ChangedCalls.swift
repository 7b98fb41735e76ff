package import QuartetBase
import QuartetClient

extension EncounterFound {
  /// One page of the calls of a period.
  public struct Page: Hashable, Sendable, Encodable {
    public var encounters: [EncounterFound] = []
    /// The cursor of the next page, or nil on the last one. A page can be short or empty without being the last.
    public var next: String?
    /// The reasons why calls may be missing. Each page has its own.
    public var warnings: [EncounterWarning] = []
  }
}

/// The service and the period whose calls are wanted.
package struct ChangedCallQuery: Sendable {
  let serviceCode: String
  /// The nations in which the service may have taken over tasks.
  let serviceNations: [Nation]
  package var from: Instant?
  package var before: Instant?
  /// The unreachable nations that the caller does without.
  package var silent: [Nation] = []
  /// If set, only changes to resources of these types count.
  var types: Set<String>?

  package init(_ service: Service, isNationKnown: Bool = true) {
    serviceCode = service.code
    serviceNations = isNationKnown ? [service.nation] : Nation.allCases
  }
}

extension StoreContext {
  package func changedEncounters(
    at service: Service, since start: Instant, before end: Instant? = nil, after cursor: String? = nil, limit: Int = 200
  ) async throws(EncounterError) -> EncounterFound.Page {
    var query: ChangedCallQuery = ChangedCallQuery(service)
    query.from = start
    query.before = end
    return try await changedEncounters(query, after: cursor, limit: limit)
  }

  package func changedEncounters(_ query: ChangedCallQuery, after cursor: String?, limit: Int)
    async throws(EncounterError) -> EncounterFound.Page
  {
    guard limit > 0 else { throw .invalid("limit", "the limit must be at least 1") }
    return try await failingOnUnreportedCorruption { (store) async throws(EncounterError) in
      var pager: ChangedCallPager = ChangedCallPager(store, query, limit: limit, timeout: timeout)
      return try await pager.read(after: cursor)
    }
  }
}

/// Builds one page by walking the period's request records, nation by nation, in the order of their commits.
///
/// Every release stores such a record with every write, so the list needs no index of its own. An index by service
/// would miss the writes of older programs, and those of a pharmacy or clinic, which cannot see who had a call's tasks.
///
/// A call is listed in the batch of records that has its last change, so the cursor need not remember any calls.
private struct ChangedCallPager {
  /// Bounds the work for one page, however few of the period's calls are the service's.
  private static var batchesMax: Int { 16 }

  private let store: StoreContext
  private let query: ChangedCallQuery
  private let limit: Int
  private let timeout: Interval
  private var reader: ChangedCallReader
  private var calls: [EncounterFound] = []
  private var stubs: [ResourceID] = []
  private var isCompacted: Bool = false
  private var beginsInFuture: Bool = false

  init(_ store: StoreContext, _ query: ChangedCallQuery, limit: Int, timeout: Interval) {
    self.store = store
    self.query = query
    self.limit = limit
    self.timeout = timeout
    reader = ChangedCallReader(store.without(query.silent), query, timeout: timeout)
  }

  private var nations: [Nation] { Nation.allCases.filter { !query.silent.contains($0) } }

  mutating func read(after text: String?) async throws(EncounterError) -> EncounterFound.Page {
    let clock: Deadline = Deadline(timeout / 2)
    var cursor: ChangedCallCursor = try await start(at: text)
    for _ in 0..<Self.batchesMax {
      guard let span = cursor.spans.first else { break }
      cursor = try await readBatch(of: span, at: cursor)
      if calls.count == limit || clock.left == nil { break }
    }
    return EncounterFound.Page(
      encounters: calls, next: cursor.spans.isEmpty ? nil : cursor.text, warnings: try await warnings())
  }

  private mutating func start(at text: String?) async throws(EncounterError) -> ChangedCallCursor {
    if let text {
      guard var cursor = ChangedCallCursor(text) else { throw .invalidCursor }
      cursor.spans.removeAll { query.silent.contains($0.nation) }
      return cursor
    }
    var cursor: ChangedCallCursor = ChangedCallCursor()
    for nation in nations {
      let log: RequestLog = RequestLog(store: store, nation: nation, timeout: timeout)
      let state: (origin: Origin, compacted: Revision) = try await log.state()
      var span: ChangedCallCursor.Span = .init(nation: nation, after: .zero, through: state.origin.revision)
      if let from = query.from { span.after = try await log.lastRevision(before: from, in: span) }
      if let before = query.before { span.through = try await log.lastRevision(before: before, in: span) }
      if span.after < state.compacted { isCompacted = true }
      if span.after < span.through { cursor.spans.append(span) }
      if let from = query.from, let now = state.origin.clusterTime {
        beginsInFuture = from.milliseconds - now.milliseconds > DecisionView.clockSlackSeconds * 1_000
      }
      cursor.cluster = state.origin.cluster
    }
    return cursor
  }

  /// Adds the calls of the span's next batch to the page, and returns the cursor behind the last one that fits.
  private mutating func readBatch(of span: ChangedCallCursor.Span, at cursor: ChangedCallCursor)
    async throws(EncounterError) -> ChangedCallCursor
  {
    let log: RequestLog = RequestLog(store: store, nation: span.nation, timeout: timeout)
    let batch: RequestLog.Batch = try await log.firstBatch(of: span, in: cursor.cluster)
    if span.after < batch.compacted { isCompacted = true }
    let (changes, rest) = try await reader.lastChanges(in: batch, at: cursor)
    for change in changes where cursor.precedes(change) {
      guard calls.count < limit else { return cursor.advanced(to: change) }
      if R4.Encounter(json: change.call.json)?.archiveFile != nil {
        // A stub is not listed, because the caller might replace its own full record with it.
        stubs.append(change.call.id)
      } else if let call = EncounterFound(change.call.id, resource: change.call.json) {
        calls.append(call)
      } else {
        store.reportDamage(change.call.row.key, of: change.call.nation)
      }
    }
    return rest
  }

  private func warnings() async throws(EncounterError) -> [EncounterWarning] {
    var warnings: [EncounterWarning] = try await store.within(timeout).archiveWarnings(in: nations, since: query.from)
    warnings += EncounterWarning.archived(stubs)
    if beginsInFuture {
      warnings.append(EncounterWarning(.partialList, "the period begins in the future: check its date and time zone"))
    }
    if isCompacted {
      let message: String =
        "the period begins in compacted history, so calls may be missing if a key rotation, an erasure or archiving "
        + "has rewritten their requests: begin later, or compare with 'quartet fhir export'"
      warnings.append(EncounterWarning(.partialList, message))
    }
    if !reader.forbiddenTypes.isEmpty {
      let message: String =
        "calls that only these types lead to may be missing, so ask for permission to read them: "
        + reader.forbiddenTypes.sorted().joined(separator: ", ")
      warnings.append(EncounterWarning(.partialList, message))
    }
    return warnings
  }
}
