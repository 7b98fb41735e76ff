import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire
import Synchronization

/// The linearizable answers that one request has had, so that its queries can share them.
///
/// It holds only revisions that were current at some moment of the request. It answers a read only if all its rows are
/// known at one revision, which is the read's own if it names one. Values are kept as the node sent them, and the
/// caller's permissions are checked before the cache is asked.
final class RequestCache: Sendable {
  private typealias Answer = StoreContext.Answer

  private struct Answers {
    var rows: [Key: (row: KeyValue?, origin: Origin)] = [:]
    var ranges: [KeyRange: (rows: [KeyValue], origin: Origin)] = [:]
    /// The lowest revision that a read of the present has returned.
    var earliest: Revision?
    /// How long the last read waited in vain, unless the nation has answered since.
    var timedOutAfter: Interval?
  }

  private static let bytesMax: Int = 8 << 20
  private static let entryBytes: Int = 128

  private let state: Mutex<(nations: [Answers], bytes: Int)> = Mutex((Nation.allCases.map { _ in Answers() }, 0))

  private let readAhead: Mutex<Set<ResourceID>> = Mutex([])

  var isFull: Bool { state.withLock { $0.bytes >= Self.bytesMax } }

  func answer(_ query: ReadRequest.Query, of nation: Nation) -> StoreContext.Answer? {
    state.withLock { state in
      switch query {
      case .rows(let keys, let revision): Self.rows(keys, at: revision, in: state.nations[nation.place])
      case .range(let range) where range.isPlain && range.range.isOneKey:
        Self.rows([range.range.start], at: range.revision, in: state.nations[nation.place])
      case .range(let range) where range.isPlain: Self.range(range, in: state.nations[nation.place])
      case .range, .history, .outcome, .sessionOutcome: nil
      }
    }
  }

  func keep(_ answer: StoreContext.Answer, to query: ReadRequest.Query, of nation: Nation) {
    state.withLock { state in
      let (place, revision) = (nation.place, answer.revision)
      state.nations[place].timedOutAfter = nil
      if query.revision == .zero {
        state.nations[place].earliest = min(state.nations[place].earliest ?? revision, revision)
      }
      guard let earliest = state.nations[place].earliest, revision >= earliest, state.bytes < Self.bytesMax,
        case .range(let found) = answer.staleValue, !found.more
      else { return }
      var keys: [Key] = []
      switch query {
      case .rows(let asked, _): keys = asked
      case .range(let range) where range.isPlain && range.range.isOneKey: keys = [range.range.start]
      case .range(let range) where range.isPlain:
        state.nations[place].ranges[range.range] = (found.items, answer.origin)
      case .range, .history, .outcome, .sessionOutcome: return
      }
      // The rows that exist come in the order of the keys. A node that sends another is noticed by the caller.
      var rest = found.items[...]
      let rows = keys.map { rest.first?.key == $0 ? rest.removeFirst() : nil }
      guard keys.isEmpty || rest.isEmpty else { return }
      for (key, row) in zip(keys, rows) { state.nations[place].rows[key] = (row, answer.origin) }
      state.bytes += (keys.count + 1) * Self.entryBytes
      for row in found.items { state.bytes += Self.entryBytes + (row.value?.bytes.count ?? 0) }
    }
  }

  func noteReadAhead(_ subjects: Set<ResourceID>) { readAhead.withLock { $0.formUnion(subjects) } }

  func hasReadAhead(_ subject: Access.Subject) -> Bool {
    switch subject {
    case .patient(let id, _), .encounter(let id, _): readAhead.withLock { $0.contains(id) }
    case .everybody: true
    }
  }

  func noteTimeout(of nation: Nation, _ timeout: Interval) {
    state.withLock { $0.nations[nation.place].timedOutAfter = timeout }
  }

  /// Whether the request has already waited this long for the nation in vain. A hung nation must not cost each step
  /// the same wait again.
  func hasTimedOut(_ nation: Nation, within timeout: Interval?) -> Bool {
    guard let timeout, let waited = state.withLock({ $0.nations[nation.place].timedOutAfter }) else { return false }
    return timeout <= waited
  }

  private static func rows(_ keys: [Key], at wanted: Revision, in known: Answers) -> Answer? {
    let entries = keys.compactMap { known.rows[$0] }
    guard entries.count == keys.count, var origin = entries.map(\.origin).min(by: { $0.revision < $1.revision }) else {
      return nil
    }
    if wanted != .zero { origin.revision = wanted }
    for (key, (row, read)) in zip(keys, entries) {
      // A row has stood since it was last written. Of a missing row, only the revision of the read is known.
      let since: Revision = row?.modRevision ?? read.revision
      guard since <= origin.revision, origin.revision <= read.revision else { return nil }
      // A row of another nation that was read later may refer to a resource that has been created meanwhile.
      if row == nil, wanted == .zero, key.isOfResource { return nil }
    }
    let rows = entries.compactMap(\.row)
    return Answer(.range(RangeResult(items: rows, more: false, count: rows.count)), origin: origin, age: .zero)
  }

  private static func range(_ query: RangeQuery, in known: Answers) -> Answer? {
    guard let (all, origin) = known.ranges[query.range] ?? query.range.enclosing.flatMap({ known.ranges[$0] }),
      query.revision == .zero || query.revision == origin.revision
    else { return nil }
    let rows = all.filter { query.range.contains($0.key) }
    let page = query.limit == 0 ? rows : Array(rows.prefix(query.limit))
    return Answer(
      .range(RangeResult(items: page, more: page.count < rows.count, count: rows.count)), origin: origin, age: .zero)
  }
}

extension RangeQuery {
  fileprivate var isPlain: Bool { !keysOnly && !countOnly && !reverse }
}

extension KeyRange {
  /// For the keys that begin with `a/b/c/`, those that begin with `a/b/`.
  fileprivate var enclosing: KeyRange? {
    guard self == KeyRange(prefix: start), let slash = start.bytes.dropLast().lastIndex(of: UInt8(ascii: "/")) else {
      return nil
    }
    return KeyRange(prefix: Key(Array(start.bytes[...slash])))
  }
}

extension Key {
  fileprivate var isOfResource: Bool { bytes.starts(with: "r/".utf8) || bytes.starts(with: "v/".utf8) }
}
