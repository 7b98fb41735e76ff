import QuartetBase
import QuartetJSON

/// Counts earlier calls by the rules of the Repeat Caller Service: a verified number counts fully, as do the same
/// record and four of five demographics; three of five count as perhaps. Two callers with different verified numbers of
/// one scheme are two people, whatever else agrees.
struct CallTally {
  private let marks: CallerMarks
  private let likeness: Likeness
  /// The call that is being recorded, if one is: it does not count as its own predecessor.
  private let call: ResourceID?
  private let windowStart: Instant
  /// Rows that tell in which two demographics their callers agree with this one.
  private let pairs: [Key: DemographicPair]
  /// The rows of records that may be the caller's.
  var possibleRows: [Key] = []
  private var possible: [ResourceID: Instant] = [:]
  private var certain: [ResourceID: Instant] = [:]
  /// Earlier calls, and in which of the five demographics their callers agree. Imported calls of two nations may have one id.
  private var alike: [CallName: (at: Instant, fields: Set<Int>)] = [:]
  /// Of whose calls not all are known.
  private var unheard: [Nation] = []

  private struct CallName: Hashable {
    var id: ResourceID
    var nation: Nation
  }

  init(marks: CallerMarks, _ likeness: Likeness, call: ResourceID?, windowStart: Instant) {
    self.marks = marks
    self.likeness = likeness
    self.call = call
    self.windowStart = windowStart
    pairs = Dictionary(uniqueKeysWithValues: likeness.rows.map { (Keys.calls(alike: $0.code), $0.pair) })
  }

  /// The rows of recent calls that are to be counted.
  var keys: [Key] { marks.certainRows + possibleRows + likeness.rows.map { Keys.calls(alike: $0.code) } }

  mutating func missed(_ nation: Nation) {
    if !unheard.contains(nation) { unheard.append(nation) }
  }

  mutating func count(_ row: SharedRow, at key: Key, of nation: Nation) {
    // Calls that would count were forgotten: that none is found proves nothing.
    if row.horizon > windowStart { missed(nation) }
    let pair = pairs[key]
    for entry in row.entries where entry.at > windowStart {
      guard let id = ResourceID(entry.id, at: nation), id != call else { continue }
      guard let pair else {
        if possibleRows.contains(key) { possible[id] = entry.at } else { certain[id] = entry.at }
        continue
      }
      guard !marks.excludes(entry.value) else { continue }
      let fields = likeness.agreed(CallerMarks.fields(entry.value)).union(pair.places)
      let name = CallName(id: id, nation: nation)
      alike[name] = (entry.at, fields.union(alike[name]?.fields ?? []))
    }
  }

  var verdict: RepeatCaller {
    let certain = certain.merging(calls(4...5), uniquingKeysWith: max)
    let all = certain.merging(calls(3...3).merging(possible, uniquingKeysWith: max)) { certain, _ in certain }
    let answer: RepeatCaller.Answer = certain.count >= 2 ? .yes : all.count >= 2 ? .partial : .no
    let found = (answer == .partial ? all : certain).sorted { ($1.value, $0.key) < ($0.value, $1.key) }
    return RepeatCaller(answer: answer, earlier: found.map(\.key), unheard: unheard)
  }

  /// Earlier calls whose callers agree in so many demographics.
  private func calls(_ agreement: ClosedRange<Int>) -> [ResourceID: Instant] {
    let calls = alike.filter { agreement.contains($0.value.fields.count) }
    return Dictionary(calls.map { ($0.key.id, $0.value.at) }, uniquingKeysWith: max)
  }
}
