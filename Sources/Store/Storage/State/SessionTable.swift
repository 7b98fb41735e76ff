internal import QuartetBase
internal import QuartetModel
internal import QuartetSQLite

/// Sessions and what they remember.
///
/// Heads are few (``QuartetBase/Limits/sessionsMax``), change with every command and are asked for with every command: they
/// live in memory and are written once a transaction. What is remembered of a request is mostly acknowledged by the next
/// ones: results that the transaction itself forgets again never reach the file. ``begin()`` and ``rollback()`` keep
/// memory and file the same.
final class SessionTable {
  private let write: Statement
  private let delete: Statement
  private let results: ResultTable

  private(set) var heads: [UInt64: SessionHead] = [:]
  /// What the open transaction changed: each head as it was before it (nil: not there).
  private var before: [UInt64: SessionHead?] = [:]
  /// What the open transaction did to the results of each session.
  private var changes: [UInt64: ResultChanges] = [:]
  /// Invariant: no session ends before it.
  private var earliestEnd = LogTime(nanoseconds: .min)

  private struct ResultChanges {
    /// Results of the file below it are forgotten; nil: all are.
    var floor: UInt64?
    /// By sequence, ascending: each session's requests come in order, and are forgotten from the first on.
    private var results: [(sequence: UInt64, remembered: Remembered)] = []
    /// The results before it are forgotten. They are removed once they are half of all, so that few are ever moved.
    private var first = 0

    var added: ArraySlice<(sequence: UInt64, remembered: Remembered)> { results[first...] }

    init(floor: UInt64? = 0) { self.floor = floor }

    func added(_ sequence: UInt64) -> Remembered? {
      let place = place(of: sequence)
      return place < results.count && results[place].sequence == sequence ? results[place].remembered : nil
    }

    mutating func add(_ sequence: UInt64, _ remembered: Remembered) {
      let place = place(of: sequence)
      if place == results.count {
        results.append((sequence, remembered))
      } else if results[place].sequence == sequence {
        results[place].remembered = remembered
      } else {
        results.insert((sequence, remembered), at: place)
      }
    }

    mutating func forget(below sequence: UInt64) {
      first = place(of: sequence)
      if first > 0, first * 2 >= results.count {
        results.removeFirst(first)
        first = 0
      }
      if let known = floor { floor = max(known, sequence) }
    }

    /// Where the first result stands that is not of an earlier request.
    private func place(of sequence: UInt64) -> Int {
      var (low, high) = (first, results.count)
      // Nearly always behind all of them.
      if low < high, results[high - 1].sequence < sequence { return high }
      while low < high {
        let middle = (low + high) / 2
        if results[middle].sequence < sequence { low = middle + 1 } else { high = middle }
      }
      return low
    }
  }

  init(_ connection: Connection) throws(SQLiteError) {
    results = try ResultTable(connection, isWritable: true)
    write = try connection.prepare("INSERT OR REPLACE INTO sessions(id, content, seal) VALUES (?1, ?2, ?3)")
    delete = try connection.prepare("DELETE FROM sessions WHERE id = ?1")
    let all = try connection.prepare("SELECT id, content, seal FROM sessions")
    while try all.step() {
      let id = UInt64(bitPattern: all.int64(0))
      let content = all.bytes(1)
      guard all.int64(2) == Self.seal(id, content).rawValue else { throw .damaged }
      do throws(DecodeError) { heads[id] = try SessionHead(bytes: content) } catch { throw .damaged }
    }
  }

  static func seal(_ id: UInt64, _ content: [UInt8]) -> Seal { Seal(.session, id, content: content) }

  // MARK: transactions

  func begin() {
    before.removeAll(keepingCapacity: true)
    changes.removeAll(keepingCapacity: true)
  }

  /// Writes what the transaction changed.
  func flush() throws(SQLiteError) {
    for id in changes.keys.sorted() {
      guard let change = changes[id] else { continue }
      if let floor = change.floor {
        if floor > 0 { try results.remove(id, below: floor) }
      } else {
        try results.removeAll(id)
      }
      for (sequence, remembered) in change.added { try results.put(id, sequence: sequence, remembered) }
    }
    for id in before.keys.sorted() {
      guard let head = heads[id] else {
        try delete.bind(1, Int64(bitPattern: id))
        try delete.run()
        continue
      }
      let content = head.bytes
      try write.bind(1, Int64(bitPattern: id))
      try write.bind(2, content)
      try write.bind(3, Self.seal(id, content).rawValue)
      try write.run()
    }
  }

  func rollback() {
    for (id, head) in before { heads[id] = head }
    begin()
    earliestEnd = LogTime(nanoseconds: .min)
  }

  // MARK: reading

  func head(_ id: UInt64) -> SessionHead? { heads[id] }

  var leases: [(id: LeaseID, head: SessionHead)] {
    heads.compactMap { id, head in head.isLease ? (LeaseID(id), head) : nil }.sorted { $0.id < $1.id }
  }

  /// Up to `limit` sessions that end before `time`, by id.
  func expired(before time: LogTime, limit: Int) -> [UInt64] {
    guard earliestEnd < time, limit > 0 else { return [] }
    var expired: [UInt64] = []
    var earliest = LogTime(nanoseconds: .max)
    for (id, head) in heads where !head.isLease {
      let end = head.expires
      earliest = min(earliest, end)
      if end < time { expired.append(id) }
    }
    earliestEnd = earliest
    return Array(expired.sorted().prefix(limit))
  }

  func result(_ id: UInt64, sequence: UInt64) throws(SQLiteError) -> Remembered? {
    if let change = changes[id] {
      if let added = change.added(sequence) { return added }
      guard let floor = change.floor, sequence >= floor else { return nil }
    }
    return try results.get(id, sequence: sequence)
  }

  // MARK: changes

  private func change(_ id: UInt64, _ head: SessionHead?) {
    if before.index(forKey: id) == nil { before.updateValue(heads[id], forKey: id) }
    heads[id] = head
    if let head, !head.isLease { earliestEnd = min(earliestEnd, head.expires) }
  }

  func put(_ id: UInt64, _ head: SessionHead) { change(id, head) }

  func remove(_ id: UInt64) {
    change(id, nil)
    changes[id] = ResultChanges(floor: nil)
  }

  /// Nothing for a session that is not there.
  func remember(_ id: UInt64, sequence: UInt64, _ remembered: Remembered) {
    guard heads.keys.contains(id) else { return }
    changes[id, default: ResultChanges()].add(sequence, remembered)
  }

  func forget(_ id: UInt64, below sequence: UInt64) {
    changes[id, default: ResultChanges()].forget(below: sequence)
  }
}
