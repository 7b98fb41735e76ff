import QuartetBase
import QuartetJSON
import QuartetModel

/// A cache of the other rows that the checker's rules consult while they check one row.
///
/// Rules look rows up synchronously. On a cache miss the key is added to ``lacking``, the rule's findings are
/// discarded, and the rule runs again once the row has been fetched. Rows are cached in parsed form, and those not used
/// recently are evicted when the cache is full.
struct CheckedRows {
  /// A parsed head row, which holds the metadata of one version of a resource.
  struct ParsedHeadRow {
    /// Nil if the row cannot be parsed.
    var head: ResourceHead?
    /// The revision that created the row. For the current head, that is when the resource was created. For an earlier
    /// version's head, it is when that version was superseded.
    var created: Revision
    /// The revision at which the row was last written, which includes re-encryption with a new data key.
    var changed: Revision
  }

  /// A compact summary of an index row that lists many resources. It keeps only the hashes of the entries.
  struct SharedRowSummary {
    var horizon: Instant
    fileprivate var newest: Instant?
    fileprivate var entries: Set<Int>

    fileprivate init?(_ row: KeyValue) {
      guard let row = SharedRow(row.value?.bytes ?? []) else { return nil }
      (horizon, newest) = (row.horizon, row.entries.last?.at)
      entries = Set(row.entries.map(\.hashValue))
    }

    func holds(_ entry: SharedRow.Entry) -> Bool { entries.contains(entry.hashValue) }

    /// Returns true if `call`, which was once evicted from this row of the repeat caller index, could be added back:
    /// the row is not full, and the call is less than 96 hours older than the row's newest call.
    func hasRoom(for call: SharedRow.Entry) -> Bool {
      let newest = max(newest ?? call.at, call.at)
      return entries.count < SharedRow.callsMax && call.at > newest.adding(seconds: -RepeatCaller.windowSeconds)
    }
  }

  /// The entries that one call contributes to the index of recent calls.
  struct RecentCallEntries {
    var entries: [IndexEntry] = []
    var changed = Revision.zero
  }

  private indirect enum CachedRow {
    case absent
    /// The row exists, but its value was not read.
    case there
    case row(KeyValue)
    /// The row belongs to a resource or request (not an index), and its value cannot be decrypted.
    case unopened
    case body(ParsedResource?)
    case oldBody(CheckedFields?)
    case head(ParsedHeadRow)
    case record(RequestRecord?)
    case call(RecentCallEntries)
    case shared(SharedRowSummary?)
    case keys([Key])

    var weight: Int {
      switch self {
      case .shared(let shared?): 1 + shared.entries.count / 64
      case .body(let body?): 1 + body.bytes.count / 4_096
      default: 1
      }
    }
  }

  /// The size at which `forget()` starts a new cache generation. Two generations are kept, so about twice as many rows
  /// stay in memory.
  private let keptMax: Int
  private let indexes: [IndexEntries]
  /// Every row of every keyspace, if the caller has them in memory. Lookups then never miss.
  private let all: [RowAddress: KeyValue]?
  private var recent: [RowAddress: CachedRow] = [:]
  private var earlier: [RowAddress: CachedRow] = [:]
  private var weight = 0
  /// The one resource that still has its JSON, which takes several times the memory of its bytes.
  private var lastParsed: ParsedResource?
  private(set) var lacking: Set<RowAddress> = []
  /// The key prefixes that rules have asked to list, and that are yet to be fetched.
  private(set) var lackingRanges: Set<RowAddress> = []
  /// Becomes false on a cache miss. The caller resets it before running a rule.
  var isComplete = true
  /// Becomes true when a rule looks up a row that cannot be decrypted, whose content may still be valid. The caller
  /// resets it.
  var hasMetUnopened = false

  init(_ secrets: IndexKeys, keptMax: Int = CheckLimits().kept, all: [RowAddress: KeyValue]? = nil) {
    self.keptMax = keptMax
    indexes = Nation.allCases.map { IndexEntries(home: $0, secrets: secrets) }
    self.all = all
  }

  /// The peak number of cached rows.
  private(set) var countMax = 0

  var secrets: IndexKeys { indexes[0].secrets }

  // MARK: Lookups

  mutating func isThere(_ key: Key, of nation: Nation) -> Bool {
    switch find(RowAddress(nation, key), needsValue: false) {
    case .absent?, nil: false
    default: true
    }
  }

  /// Returns a row's raw value.
  mutating func bytes(_ key: Key, of nation: Nation) -> [UInt8]? {
    if case .row(let row)? = find(RowAddress(nation, key)) { row.value?.bytes ?? [] } else { nil }
  }

  /// Returns a resource's parsed current version. Nil if it is missing, or is not JSON with the type and id in its key.
  mutating func body(_ name: ResourceName, of nation: Nation) -> ParsedResource? {
    let address = RowAddress(nation, Keys.body(name.type, name.id))
    switch find(address) {
    case .body(let body)?: return body
    case .row(let row)?:
      let body = ParsedResource(name, row.value?.bytes ?? [], indexes[Int(nation.rawValue) - 1])
      lastParsed?.dropJSON()
      lastParsed = body
      keep(.body(body), at: address)
      return body
    default: return nil
    }
  }

  /// Returns the checked fields of an earlier version. Nil if it is missing or is not JSON.
  mutating func oldFacts(_ name: ResourceName, _ version: UInt64, of nation: Nation) -> CheckedFields? {
    let address = RowAddress(nation, Keys.oldBody(name.type, name.id, version))
    switch find(address) {
    case .oldBody(let facts)?: return facts
    case .row(let row)?:
      let bytes = row.value?.bytes ?? []
      let facts = (try? JSONValue(parsing: bytes)).map { CheckedFields(name.type, bytes, $0) }
      keep(.oldBody(facts), at: address)
      return facts
    default: return nil
    }
  }

  mutating func head(_ name: ResourceName, of nation: Nation) -> ParsedHeadRow? {
    head(RowAddress(nation, Keys.head(name.type, name.id)))
  }

  mutating func oldHead(_ name: ResourceName, _ version: UInt64, of nation: Nation) -> ParsedHeadRow? {
    head(RowAddress(nation, Keys.oldHead(name.type, name.id, version)))
  }

  private mutating func head(_ address: RowAddress) -> ParsedHeadRow? {
    switch find(address) {
    case .head(let head)?: return head
    case .row(let row)?:
      let head = ParsedHeadRow(
        head: ResourceHead(row.value?.bytes ?? []), created: row.createRevision, changed: row.modRevision)
      keep(.head(head), at: address)
      return head
    default: return nil
    }
  }

  /// Returns a request's record, with its `result` field cleared.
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

  mutating func call(_ encounter: ResourceID, of nation: Nation) -> RecentCallEntries {
    let address = RowAddress(nation, Keys.caller(encounter))
    switch find(address) {
    case .call(let call)?: return call
    case .row(let row)?:
      let entries = CallerMarks.read(row.value?.bytes ?? []).map { $0.marks.entries(of: encounter, at: $0.at) } ?? []
      let call = RecentCallEntries(entries: entries, changed: row.modRevision)
      keep(.call(call), at: address)
      return call
    default: return RecentCallEntries()
    }
  }

  /// Returns the summary of an index row that lists several resources (a `SharedRow`). Nil if the row is missing or
  /// cannot be parsed.
  mutating func shared(_ key: Key, of nation: Nation) -> SharedRowSummary? {
    if case .shared(let shared)? = find(RowAddress(nation, key)) { shared } else { nil }
  }

  /// Returns the first ``keysMax`` keys that begin with `prefix`.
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

  // MARK: Cache management

  private mutating func find(_ address: RowAddress, needsValue: Bool = true) -> CachedRow? {
    let young = recent[address]
    guard let seen = young ?? earlier[address] else {
      guard let all else { return lack(address) }
      learn(address, all[address])
      return recent[address]
    }
    if case .unopened = seen { hasMetUnopened = true }
    if case .there = seen, needsValue { return lack(address) }
    if young == nil { keep(seen, at: address) }
    return seen
  }

  private mutating func lack(_ address: RowAddress) -> CachedRow? {
    lacking.insert(address)
    isComplete = false
    return nil
  }

  private mutating func keep(_ seen: CachedRow, at address: RowAddress) {
    if let before = recent.updateValue(seen, forKey: address) { weight -= before.weight }
    weight += seen.weight
    countMax = max(countMax, recent.count + earlier.count)
  }

  /// Caches a fetched row. Pass nil if the row does not exist.
  mutating func learn(_ address: RowAddress, _ row: KeyValue?) {
    lacking.remove(address)
    guard let row else { return keep(.absent, at: address) }
    if RowCipher.Fault(standIn: row.value?.bytes) != nil, ["r", "v", "rq", "rc"].contains(address.key.parts[0]) {
      return keep(.unopened, at: address)
    }
    // Shared index rows can be large, so cache only their summary.
    keep(Keys.type(ofEntriesIn: address.key) == nil ? .row(row) : .shared(SharedRowSummary(row)), at: address)
  }

  /// Caches whether a row exists, without its value.
  mutating func learn(_ address: RowAddress, isThere: Bool) {
    if recent[address] == nil { keep(isThere ? .there : .absent, at: address) }
  }

  mutating func learn(_ prefix: RowAddress, keys: [Key]) {
    lackingRanges.remove(prefix)
    keep(.keys(keys), at: prefix)
  }

  /// Evicts the rows that were not used recently, if the cache is full. Call this only when no rule is waiting for
  /// rows.
  mutating func forget() {
    guard all == nil, weight > keptMax else { return }
    earlier = recent
    recent = Dictionary(minimumCapacity: earlier.count)
    weight = 0
  }
}
