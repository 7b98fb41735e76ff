internal import QuartetBase
package import QuartetModel
package import QuartetReplica
internal import QuartetStorage
internal import Synchronization
package import QuartetWire

/// Reads a state in memory, on any one thread.
final class MemoryStateReader: StateReader {
  /// Keys of one slice of a digest.
  private static let digestKeysMax = 10_000

  private let file: MemoryStateFile

  init(_ file: MemoryStateFile) { self.file = file }

  func header() throws(ReadError) -> StateHeader { file.committed.header }

  /// The state, if it still knows `revision` (zero: now).
  private func state(asOf revision: Revision) throws(ReadError) -> MemoryState {
    let state = file.committed
    guard revision > .zero else { return state }
    guard revision <= state.header.revision else { throw .futureRevision(state.header.revision) }
    guard revision >= state.header.compacted else { throw .compacted(state.header.compacted) }
    return state
  }

  func answer(_ query: ReadRequest.Query) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    switch query {
    case .range(let query): return try range(query)
    case .history(let key, let before, let limit):
      let state = file.committed
      try checkSeals(of: CollectionOfOne(key))
      return (history(state, key, before: before, limit: limit), state.header.revision)
    case .outcome(let request):
      let state = file.committed
      return (.outcome(RequestOutcome(state.remembered(request))), state.header.revision)
    case .sessionOutcome(let session, let sequence):
      let state = file.committed
      return (.outcome(RequestOutcome(state.sessionResult(session, sequence: sequence))), state.header.revision)
    case .rows(let keys, let revision): return try rows(of: keys, asOf: revision)
    }
  }

  func remembered(under names: Envelope) throws(ReadError) -> Remembered? {
    let state = file.committed
    return state.sessionResult(names.session, sequence: names.sequence)
      ?? state.remembered(names.request).flatMap { $0.keepUntil < state.header.logTime ? nil : $0 }
  }

  private func rows(
    of keys: [Key], asOf revision: Revision
  ) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    let state = try state(asOf: revision)
    let revision = revision > .zero ? revision : state.header.revision
    var page = AnswerPage()
    for key in keys {
      if let row = state.change(key, asOf: revision), row.value != nil { page.add { row.item() } }
    }
    try checkSeals(of: page.result.items.lazy.map(\.key))
    return (.range(page.result), revision)
  }

  private func range(_ query: RangeQuery) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
    let state = try state(asOf: query.revision)
    let revision = query.revision > .zero ? query.revision : state.header.revision
    let count = state.count(query.range, asOf: revision)
    var result = RangeResult(items: [], more: false, count: count)
    guard !query.countOnly else { return (.range(result), revision) }
    let limit = query.limit > 0 ? min(query.limit, Limits.rangeKeysMax) : Limits.rangeKeysMax
    let rows = state.rows(
      query.range, asOf: revision, limit: limit, keysOnly: query.keysOnly, reverse: query.reverse)
    var page = AnswerPage()
    result.items = Array(rows.prefix { page.takes($0) })
    if !query.keysOnly { try checkSeals(of: result.items.lazy.map(\.key)) }
    result.more = count > result.items.count
    return (.range(result), revision)
  }

  private func checkSeals(of keys: some Sequence<Key>) throws(ReadError) {
    do throws(StorageError) { try file.checkSeals(of: keys) } catch { throw .storage(error) }
  }

  private func history(_ state: MemoryState, _ key: Key, before: Revision, limit: Int) -> ReadResult.Value {
    let limit = limit > 0 ? min(limit, Limits.rangeKeysMax) : Limits.rangeKeysMax
    let rows = state.history(key, before: before)
    var page = AnswerPage()
    let items = rows.prefix(limit).map { HistoryItem($0) }
      .prefix { page.takes($0.item) }
    return .history(Array(items), more: rows.count > items.count)
  }

  func changes(after revision: Revision, limit: Int) throws(ReadError) -> [StateRow] {
    var found: [StateRow] = []
    // Of so many revisions: each has a change at least.
    for row in file.committed.changes(after: revision, limit: max(limit, 1)) {
      if found.count >= limit, let last = found.last, last.revision != row.revision { break }
      found.append(row)
    }
    try checkSeals(of: found.lazy.map(\.key))
    return found
  }

  func changes(_ query: ChangeQuery) throws(ReadError) -> (page: ChangePage, revision: Revision) {
    let state = file.committed
    let page = try state.page(of: query)
    try checkSeals(of: page.rows.lazy.map(\.key))
    return (page, state.header.revision)
  }

  func digest(_ query: DigestQuery) throws(ReadError) -> DigestResult {
    var query = query
    if ScrubCursor(query.range.start).isTableScan { query.range = .all }
    let state = try state(asOf: query.revision)
    let revision = query.revision > .zero ? query.revision : state.header.revision
    let limit = query.limit > 0 ? min(query.limit, Self.digestKeysMax) : Self.digestKeysMax
    var result = DigestResult(setHash: .zero, rows: 0, next: nil, members: [], damaged: [], error: "")
    let rows = state.rows(query.range, asOf: revision, limit: limit + 1, keysOnly: true, reverse: false)
    for item in rows.prefix(limit) {
      // Values in memory are what was put: only what is noted as rotten, below, is not.
      guard let row = state.change(item.key, asOf: revision), let head = row.head else {
        result.damaged.append(item.key.hash)
        continue
      }
      let member = SetHash.member(key: item.key, head: head)
      result.setHash.insert(member)
      result.rows += 1
      if query.perRow { result.members.append(DigestResult.Member(key: item.key.hash, member: member)) }
    }
    if rows.count > limit { result.next = rows.last?.key }
    // Deleted and superseded rows are looked at as well.
    let covered = KeyRange(start: query.range.start, end: result.next ?? query.range.end)
    let rotten = file.images.withLock { $0.rotten }.filter(covered.contains).sorted()
    for key in rotten where !result.damaged.contains(key.hash) { result.damaged.append(key.hash) }
    return result
  }
}

extension MemoryState {
  package func page(of query: ChangeQuery) throws(ReadError) -> ChangePage {
    var gathering = try ChangeGathering(query, header)
    for row in changes(after: query.after, limit: .max) {
      let wantsMore = gathering.take(row.revision, row.ordinal, row.key) { row } previous: {
        let rows = history(row.key, before: Revision(row.revision.rawValue + 1))
        return rows.first { ($0.revision, $0.ordinal) < (row.revision, row.ordinal) } ?? row
      }
      guard wantsMore else { break }
    }
    var page = gathering.page
    page.compactions = contents.compactions.filter { $0.revision > query.after && $0.revision <= page.through }
    return page
  }
}
