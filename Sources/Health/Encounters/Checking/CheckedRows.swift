import QuartetBase
import QuartetJSON
import QuartetModel

/// The rows that rules look at beside the one that is checked.
///
/// A rule asks for a row as if all were in memory. If one is not, it is added to ``lacking``, and what the rule found does
/// not count: it runs again when the row has been read. Rows are kept in the form that rules use. When there are too many,
/// those go that were not asked for lately.
struct CheckedRows {
  struct Body {
    var facts: Facts
    var entries: [IndexEntry]
    /// Resources that it refers to.
    var references: [LocalReference]
    /// Why it stands in no list.
    var gap: ListingGap?
  }

  struct Head {
    /// Nil when it cannot be read.
    var head: ResourceHead?
    /// When the resource's first version was written. Of an earlier version: when the next took its place.
    var created: Revision
    /// When the row was last written. A change of the data key writes it again.
    var changed: Revision
  }

  /// A row that many resources share, without what they say.
  struct Shared {
    var horizon: Instant
    fileprivate var newest: Instant?
    fileprivate var entries: Set<Int>

    fileprivate init?(_ row: KeyValue) {
      guard let row = SharedRow(row.value?.bytes ?? []) else { return nil }
      (horizon, newest) = (row.horizon, row.entries.last?.at)
      entries = Set(row.entries.map(\.hashValue))
    }

    func holds(_ entry: SharedRow.Entry) -> Bool { entries.contains(entry.hashValue) }

    /// Whether there is room for a call that it has forgotten.
    func hasRoom(for call: SharedRow.Entry) -> Bool {
      let newest = max(newest ?? call.at, call.at)
      return entries.count < SharedRow.callsMax && call.at > newest.adding(seconds: -RepeatCaller.windowSeconds)
    }
  }

  /// What a call adds to rows of recent calls.
  struct Call {
    var entries: [IndexEntry] = []
    var changed = Revision.zero
  }

  private enum Seen {
    case absent
    /// Its value was not read.
    case there
    case row(KeyValue)
    /// It is a resource's or a request's own row, and its value does not open.
    case unopened
    case body(Body?)
    case oldBody(Facts?)
    case head(Head)
    case record(RequestRecord?)
    case call(Call)
    case shared(Shared?)
    case keys([Key])

    var weight: Int {
      if case .shared(let shared?) = self { 1 + shared.entries.count / 64 } else { 1 }
    }
  }

  /// More rows are not kept when no rule waits for any; twice as many in all.
  private let keptMax: Int
  private let indexes: [IndexEntries]
  /// All rows there are, if they are at hand.
  private let all: [RowAddress: KeyValue]?
  private var recent: [RowAddress: Seen] = [:]
  private var earlier: [RowAddress: Seen] = [:]
  private var weight = 0
  private(set) var lacking: Set<RowAddress> = []
  /// Ranges of which the keys are lacking, by how these begin.
  private(set) var lackingRanges: Set<RowAddress> = []
  /// Whether everything was there that was asked for since this was set.
  var isComplete = true
  /// Whether a row was asked for, since this was cleared, that does not open. What it holds may be right.
  var hasMetUnopened = false

  init(_ secrets: IndexKeys, keptMax: Int = CheckLimits().kept, all: [RowAddress: KeyValue]? = nil) {
    self.keptMax = keptMax
    indexes = Nation.allCases.map { IndexEntries(home: $0, secrets: secrets) }
    self.all = all
  }

  /// The most rows that there were at once.
  private(set) var countMax = 0

  var secrets: IndexKeys { indexes[0].secrets }

  // MARK: What is asked

  mutating func isThere(_ key: Key, of nation: Nation) -> Bool {
    switch find(RowAddress(nation, key), needsValue: false) {
    case .absent?, nil: false
    default: true
    }
  }

  /// The row as it is.
  mutating func bytes(_ key: Key, of nation: Nation) -> [UInt8]? {
    if case .row(let row)? = find(RowAddress(nation, key)) { row.value?.bytes ?? [] } else { nil }
  }

  /// Nil also when the body is not JSON of the type and id of its key.
  mutating func body(_ name: ResourceName, of nation: Nation) -> Body? {
    let address = RowAddress(nation, Keys.body(name.type, name.id))
    switch find(address) {
    case .body(let body)?: return body
    case .row(let row)?:
      let body = Self.body(name, row.value?.bytes ?? [], indexes[Int(nation.rawValue) - 1])
      keep(.body(body), at: address)
      return body
    default: return nil
    }
  }

  private static func body(_ name: ResourceName, _ bytes: [UInt8], _ index: IndexEntries) -> Body? {
    guard let json = try? JSONValue(parsing: bytes), json.resourceType == name.type, json["id"]?.string == name.id.text
    else { return nil }
    return Body(
      facts: Facts(name.type, bytes, json), entries: index.of(name.type, name.id, json),
      references: json.localReferences, gap: ListingGap(ofStored: json))
  }

  /// What the rules ask of a version that was superseded; nil also when it is not JSON.
  mutating func oldFacts(_ name: ResourceName, _ version: UInt64, of nation: Nation) -> Facts? {
    let address = RowAddress(nation, Keys.oldBody(name.type, name.id, version))
    switch find(address) {
    case .oldBody(let facts)?: return facts
    case .row(let row)?:
      let bytes = row.value?.bytes ?? []
      let facts = (try? JSONValue(parsing: bytes)).map { Facts(name.type, bytes, $0) }
      keep(.oldBody(facts), at: address)
      return facts
    default: return nil
    }
  }

  mutating func head(_ name: ResourceName, of nation: Nation) -> Head? {
    head(RowAddress(nation, Keys.head(name.type, name.id)))
  }

  mutating func oldHead(_ name: ResourceName, _ version: UInt64, of nation: Nation) -> Head? {
    head(RowAddress(nation, Keys.oldHead(name.type, name.id, version)))
  }

  private mutating func head(_ address: RowAddress) -> Head? {
    switch find(address) {
    case .head(let head)?: return head
    case .row(let row)?:
      let head = Head(
        head: ResourceHead(row.value?.bytes ?? []), created: row.createRevision, changed: row.modRevision)
      keep(.head(head), at: address)
      return head
    default: return nil
    }
  }

  /// Without its result.
  mutating func record(_ request: Identifier, of nation: Nation) -> RequestRecord? {
    let address = RowAddress(nation, Keys.request(request))
    switch find(address) {
    case .record(let record)?: return record
    case .row(let row)?:
      var record = RequestRecord(row.value?.bytes ?? [], request: request, home: nation)
      record?.result = .null
      keep(.record(record), at: address)
      return record
    default: return nil
    }
  }

  mutating func call(_ encounter: ResourceID, of nation: Nation) -> Call {
    let address = RowAddress(nation, Keys.caller(encounter))
    switch find(address) {
    case .call(let call)?: return call
    case .row(let row)?:
      let entries = CallerMarks.read(row.value?.bytes ?? []).map { $0.marks.entries(of: encounter, at: $0.at) } ?? []
      let call = Call(entries: entries, changed: row.modRevision)
      keep(.call(call), at: address)
      return call
    default: return Call()
    }
  }

  /// Nil also when it cannot be read.
  mutating func shared(_ key: Key, of nation: Nation) -> Shared? {
    if case .shared(let shared)? = find(RowAddress(nation, key)) { shared } else { nil }
  }

  /// Keys that begin with `prefix`: the first ``keysMax``.
  mutating func keys(_ prefix: Key, of nation: Nation) -> [Key] {
    let address = RowAddress(nation, prefix)
    if case .keys(let keys)? = recent[address] ?? earlier[address] { return keys }
    if let all {
      let range = KeyRange(prefix: prefix)
      let keys = all.keys.filter { $0.nation == nation && range.contains($0.key) }.map(\.key).sorted()
      keep(.keys(keys), at: address)
      return keys
    }
    lackingRanges.insert(address)
    isComplete = false
    return []
  }

  static let keysMax = 1_000

  // MARK: What is known

  private mutating func find(_ address: RowAddress, needsValue: Bool = true) -> Seen? {
    if case .unopened? = recent[address] ?? earlier[address] { hasMetUnopened = true }
    if let seen = recent[address] {
      if case .there = seen, needsValue { return lack(address) }
      return seen
    }
    if let seen = earlier[address] {
      if case .there = seen, needsValue { return lack(address) }
      keep(seen, at: address)
      return seen
    }
    guard let all else { return lack(address) }
    learn(address, all[address])
    return recent[address]
  }

  private mutating func lack(_ address: RowAddress) -> Seen? {
    lacking.insert(address)
    isComplete = false
    return nil
  }

  private mutating func keep(_ seen: Seen, at address: RowAddress) {
    if let before = recent.updateValue(seen, forKey: address) { weight -= before.weight }
    weight += seen.weight
    countMax = max(countMax, recent.count + earlier.count)
  }

  /// - Parameter row: nil: there is none.
  mutating func learn(_ address: RowAddress, _ row: KeyValue?) {
    lacking.remove(address)
    guard let row else { return keep(.absent, at: address) }
    if RowCipher.Fault(standIn: row.value?.bytes) != nil, ["r", "v", "rq", "rc"].contains(address.key.parts[0]) {
      return keep(.unopened, at: address)
    }
    // These may be long.
    keep(Keys.type(ofEntriesIn: address.key) == nil ? .row(row) : .shared(Shared(row)), at: address)
  }

  /// That there is a row, or that there is none.
  mutating func learn(_ address: RowAddress, isThere: Bool) {
    if recent[address] == nil { keep(isThere ? .there : .absent, at: address) }
  }

  mutating func learn(_ prefix: RowAddress, keys: [Key]) {
    lackingRanges.remove(prefix)
    keep(.keys(keys), at: prefix)
  }

  /// Lets go of rows, if there are many, that were not asked for lately. To be called when no rule waits for rows.
  mutating func forget() {
    guard all == nil, weight > keptMax else { return }
    earlier = recent
    recent = [:]
    weight = 0
  }
}
