import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import QuartetTestSupport
import Testing
import QuartetWire

@Suite("A state store, on SQLite and in memory")
struct StateConformanceTests {
  static let commands = LongRun.isOn ? 600 : 160

  @Test(
    "Shows what the model's own state shows after any commands, compactions and checkpoints",
    arguments: StateKind.allCases, [1, 2, 3, 4] as [UInt64])
  func followsTheModel(_ kind: StateKind, _ seed: UInt64) throws {
    var work = StateWorkload(seed: seed)
    let store = try kind.make(work.founding)
    var differences: [String] = []
    while work.entries.count < Self.commands {
      let report = try Applier.apply(work.batch(1 + work.below(8)), to: store)
      if report.header != work.header { differences.append("header at \(work.header.applied)") }
      if work.oneIn(4) { _ = try store.checkpoint() }
      if work.oneIn(6) { _ = try store.deleteCompacted() }
      if store.wantsConversion, work.entries.count > 50 * (seed - 1) { try store.convert() }
      if work.oneIn(10) { differences += try work.differences(store, from: work.oracle.contents) }
      if work.oneIn(3) { differences += try rangesDiffer(&work, store) }
      if !differences.isEmpty { break }
    }
    while try store.deleteCompacted() {}
    differences += try work.differences(store, from: work.oracle.contents)
    differences += try rangesDiffer(&work, store)
    #expect(differences == [])
    store.close()
  }

  /// Random ranges with all options, and the state as of every revision that is still kept.
  func rangesDiffer(_ work: inout StateWorkload, _ store: any StateStore) throws -> [String] {
    var differences: [String] = []
    let reader = try store.makeReader()
    let oldest = max(work.header.compacted.rawValue, 1)
    for revision in oldest...work.revision.rawValue {
      let range = work.range()
      let asOf: Revision? = revision == work.revision.rawValue && work.oneIn(2) ? nil : Revision(revision)
      let keysOnly = work.oneIn(2)
      let reverse = work.oneIn(2)
      let limit = 1 + work.below(30)
      let rows = try store.rows(range, asOf: asOf, limit: limit, keysOnly: keysOnly, reverse: reverse)
      let wanted = work.oracle.rows(range, asOf: asOf, limit: limit, keysOnly: keysOnly, reverse: reverse)
      if rows != wanted { differences.append("rows as of \(revision)") }
      let count = work.oracle.count(range, asOf: asOf)
      if try store.count(range, asOf: asOf) != count { differences.append("count as of \(revision)") }
      let countOnly = work.oneIn(5)
      let (value, at) = try reader.answer(
        .range(
          RangeQuery(
            range: range, revision: asOf ?? .zero, limit: limit, keysOnly: keysOnly, countOnly: countOnly,
            reverse: reverse)))
      let answer = ReadResult.Value.range(
        RangeResult(
          items: countOnly ? [] : wanted, more: !countOnly && count > wanted.count, count: count))
      if value != answer || at.rawValue != revision { differences.append("answer as of \(revision)") }

      var uncounted = RangeQuery(range: range, revision: asOf ?? .zero, limit: limit, keysOnly: keysOnly, reverse: reverse)
      uncounted.skipsCount = true
      guard case .range(let page) = try reader.answer(.range(uncounted)).value else { return ["not a range"] }
      let mayHaveCounted = !(store is SQLiteStateStore) || page.count == min(count, limit + 1)
      if page.items != wanted || page.more != (count > limit) || !mayHaveCounted {
        differences.append("uncounted answer as of \(revision)")
      }

      let keys = [range.start, wanted.last?.key ?? range.start, Key("nobody's"), wanted.first?.key ?? range.start]
      let some = keys.flatMap { work.oracle.rows(KeyRange(only: $0), asOf: asOf, limit: 1, keysOnly: false, reverse: false) }
      let named = try reader.answer(.rows(keys, revision: asOf ?? .zero))
      let rowsOfKeys = ReadResult.Value.range(RangeResult(items: some, more: false, count: some.count))
      if named.value != rowsOfKeys || named.revision.rawValue != revision { differences.append("keys as of \(revision)") }
    }
    let revision = Revision(oldest + UInt64(work.below(Int(work.revision.rawValue - oldest + 1))))
    let whole = try wholeDigest(reader, revision: revision)
    let sliced = try wholeDigest(reader, revision: revision, limit: 3, perRow: true)
    if whole.setHash != sliced.setHash || whole.rows != UInt64(sliced.members.count) {
      differences.append("sliced digest as of \(revision)")
    }
    return differences
  }

  @Test("Refuses reads below the compacted revision and above the newest", arguments: StateKind.allCases)
  func refusesOutOfRange(_ kind: StateKind) throws {
    var work = StateWorkload(seed: 9)
    let store = try kind.make(work.founding)
    _ = try Applier.apply(work.batch(20), to: store)
    let target = Revision(work.revision.rawValue - 5)
    let compaction = try work.add(Command(envelope: Envelope(), body: .compact(target)))
    _ = try Applier.apply(
      ApplyBatch(group: StateWorkload.group, entries: [compaction], resultsFrom: nil), to: store)
    #expect(store.header.compacted == target)
    let reader = try store.makeReader()
    func answer(_ revision: UInt64) throws {
      _ = try reader.answer(.range(RangeQuery(range: .all, revision: Revision(revision))))
    }
    try answer(target.rawValue)
    #expect(throws: ReadError.compacted(target)) { try answer(target.rawValue - 1) }
    let newest = work.revision
    #expect(throws: ReadError.futureRevision(newest)) { try answer(newest.rawValue + 1) }
    #expect(throws: ReadError.compacted(target)) {
      try reader.digest(
        DigestQuery(revision: Revision(target.rawValue - 1), range: .all, limit: 0, perRow: false))
    }
  }

  @Test("Rows of some keys that are too large for one answer come in several, of one revision", arguments: StateKind.allCases)
  func gathersLargeRows(_ kind: StateKind) throws {
    var work = StateWorkload(seed: 12)
    let store = try kind.make(work.founding)
    func put(_ key: String, _ byte: UInt8) throws {
      let value = Value([UInt8](repeating: byte, count: Limits.valueBytesMax))
      let put = Operation.put(key: Key(key), value: value, wantsPrevious: false)
      let entry = try work.add(Command(envelope: Envelope(), body: .transaction(Transaction(success: [put]))))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    for number in 1...7 { try put("k\(number)", UInt8(number)) }
    let revision = work.revision
    let reader = try store.makeReader()
    var gathering = RowGathering(["k7", "none", "k1", "k2", "k3", "k4", "none", "k5", "k6"].map { Key($0) }, asOf: .zero)
    var answers = 0
    while !gathering.isComplete, answers < 9 {
      let answer = try reader.answer(gathering.question)
      guard case .range(let found) = answer.value else { return #expect(Bool(false), "\(answer.value)") }
      let isTaken = gathering.take(found, at: answer.revision)
      #expect(isTaken && answer.revision == revision)
      answers += 1
      try put("k6", 0)
    }
    #expect(answers == 7)
    #expect(gathering.rows.map { $0?.value?.bytes.first } == [7, nil, 1, 2, 3, 4, nil, 5, 6])
    var misled = RowGathering([Key("a"), Key("b")], asOf: .zero)
    let isMisled = misled.take(RangeResult(items: [], more: true, count: 2), at: revision)
    #expect(!isMisled)
    store.close()
  }

  @Test("A long range is read in parts, between which its reader can be asked for something else")
  func readsInParts() throws {
    var work = StateWorkload(seed: 11)
    let store = try StateKind.sqlite.make(work.founding)
    let keys = 24_000
    for first in stride(from: 0, to: keys, by: 100) {
      let puts = (first..<first + 100).map { Operation.put(key: Key("k\($0)"), value: Value([1]), wantsPrevious: false) }
      let entry = try work.add(Command(envelope: Envelope(), body: .transaction(Transaction(success: puts))))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    let reader = try store.makeReader()
    let one = ReadRequest.Query.range(RangeQuery(range: KeyRange(only: Key("k7"))))
    var found: [Int] = []
    var result = reader.result(of: .query(.range(RangeQuery(range: KeyRange(prefix: Key("k")), limit: 3))))
    while case .unfinished(let rest) = result {
      if case .range(let row) = try reader.answer(one).value { found.append(row.items.count) }
      result = reader.result(of: rest)
    }
    guard case .value(.range(let page), _) = result else { return #expect(Bool(false), "\(result)") }
    #expect(page.count == keys && page.items.map(\.key) == [Key("k0"), Key("k1"), Key("k10")])
    #expect(found == [1])
    store.close()
  }

  /// Else its file would be found missing at the end, which was taken for a fault of the state.
  @Test("A snapshot that is removed while it is written is written no further, and the next one is whole")
  func removedInTheMaking() throws {
    var work = StateWorkload(seed: 15)
    let store = try StateKind.sqlite.make(work.founding)
    for number: UInt8 in 1...4 {
      let value = Value([UInt8](repeating: number, count: Limits.valueBytesMax))
      let put = Operation.put(key: Key([number]), value: value, wantsPrevious: false)
      let entry = try work.add(Command(envelope: Envelope(), body: .transaction(Transaction(success: [put]))))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    let worker = StateWorker(MemoryNodeStore(), states: [(StateWorkload.group, "state-k1-1.db", store)])
    func exported(_ name: String, removingAfter steps: Int) throws -> [String] {
      var names: [String] = []
      _ = try worker.run(.export(StateWorkload.group, name: name))
      for step in 0..<100 where worker.hasHousekeeping {
        if step == steps { _ = try worker.run(.remove(name: name)) }
        for case .exported(_, let snapshot) in try worker.housekeep().done { names.append(snapshot.name) }
      }
      return names
    }
    #expect(try exported("snapshot-k1-1.db", removingAfter: 2) == [])
    #expect(worker.isSound(StateWorkload.group))
    #expect(try exported("snapshot-k1-2.db", removingAfter: .max) == ["snapshot-k1-2.db"])
    try worker.close()
  }

  /// A page that began below the compacted revision would show rows that only wait for their deletion.
  @Test("The next page of a history holds nothing that was compacted since the page before", arguments: StateKind.allCases)
  func compactedBetweenPages(_ kind: StateKind) throws {
    var work = StateWorkload(seed: 13)
    let store = try kind.make(work.founding)
    let key = Key("k")
    func apply(_ body: CommandBody) throws {
      let entry = try work.add(Command(envelope: Envelope(), body: body))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    for number: UInt8 in 1...4 {
      try apply(.transaction(Transaction(success: [.put(key: key, value: Value([number]), wantsPrevious: false)])))
    }
    let reader = try store.makeReader()
    func history(before: Revision, limit: Int) throws -> (items: [HistoryItem], more: Bool) {
      guard case .history(let items, let more) = try reader.answer(.history(key, before: before, limit: limit)).value else {
        throw StorageError.missing
      }
      return (items, more)
    }
    let first = try history(before: .zero, limit: 2)
    let last = try #require(first.items.last).item.modRevision
    #expect(first.items.map { $0.item.value?.bytes } == [[4], [3]] && first.more)
    try apply(.compact(last))
    let rest = try history(before: last, limit: 2)
    #expect(rest.items.isEmpty && !rest.more)
    #expect(try history(before: .zero, limit: 9).items.map { $0.item.value?.bytes } == [[4], [3]])
    store.close()
  }

  @Test("Answers a client that names a number which no row or session can have", arguments: StateKind.allCases)
  func answersAnyNumber(_ kind: StateKind) throws {
    var work = StateWorkload(seed: 10)
    let store = try kind.make(work.founding)
    let key = Key("k")
    for number: UInt8 in 1...3 {
      let put = Operation.put(key: key, value: Value([number]), wantsPrevious: false)
      let entry = try work.add(Command(envelope: Envelope(), body: .transaction(Transaction(success: [put]))))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    let reader = try store.makeReader()
    let whole = try reader.answer(.history(key, before: .zero, limit: 0)).value
    guard case .history(let items, more: false) = whole, items.count == 3 else {
      Issue.record("\(whole)")
      return
    }
    for number in [1 << 48 - 1, 1 << 48, 1 << 62, .max] as [UInt64] {
      let far = Revision(number)
      #expect(try reader.answer(.history(key, before: far, limit: .max)).value == whole)
      #expect(throws: ReadError.futureRevision(work.revision)) {
        try reader.answer(.range(RangeQuery(range: .all, revision: far, limit: .max)))
      }
      #expect(throws: ReadError.futureRevision(work.revision)) {
        try reader.digest(DigestQuery(revision: far, range: .all, limit: .max, perRow: false))
      }
      #expect(try reader.answer(.sessionOutcome(session: number, sequence: number)).value == .outcome(.notRemembered))
      #expect(try store.count(.all, asOf: far) == 1)
    }
  }

  @Test("A batch that is rolled back leaves nothing behind, in sessions neither", arguments: StateKind.allCases)
  func rollsBack(_ kind: StateKind) throws {
    var work = StateWorkload(seed: 21)
    let store = try kind.make(work.founding)
    _ = try Applier.apply(work.batch(60), to: store)
    let before = work.oracle.contents
    var differences: [String] = []
    for _ in 0..<20 {
      let scratch = MemoryState(before)
      try store.begin()
      for step in 1...5 {
        let revision = Revision(before.headerRevision.rawValue + UInt64(step))
        let context = EvaluationContext(
          revision: revision, logTime: LogTime(nanoseconds: scratch.header.logTime.nanoseconds + 9_000_000_000),
          header: scratch.header)
        let evaluation = try evaluate(work.command(), in: context, view: scratch)
        try store.apply(evaluation.effects, revision: revision)
        scratch.apply(evaluation.effects, revision: revision)
        if try store.count(.all, asOf: nil) != scratch.count(.all, asOf: nil) { differences.append("view in batch") }
        if try store.expiredSessions(before: context.logTime, limit: 100)
          != scratch.expiredSessions(before: context.logTime, limit: 100)
        {
          differences.append("expiry in batch")
        }
      }
      store.rollback()
      differences += try work.differences(store, from: before)
      if !differences.isEmpty { break }
    }
    #expect(differences == [])
    _ = try Applier.apply(work.batch(10), to: store)
    #expect(try work.differences(store, from: work.oracle.contents) == [])
  }

  @Test("An answer ends at its bound on bytes, tells that there is more, and counts all", arguments: StateKind.allCases)
  func boundsAnswers(_ kind: StateKind) throws {
    var work = StateWorkload(seed: 5)
    let store = try kind.make(work.founding)
    let value = Value([UInt8](repeating: 7, count: Limits.valueBytesMax))
    for number in 0..<6 {
      let entry = try work.add(
        Command(
          envelope: Envelope(),
          body: .transaction(
            Transaction(success: [.put(key: Key("large/\(number)"), value: value, wantsPrevious: false)]))))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    let reader = try store.makeReader()
    guard case .range(let page) = try reader.answer(.range(RangeQuery(range: .all))).value else {
      Issue.record("another kind of answer")
      return
    }
    #expect(page.items.count == 3)
    #expect(page.more)
    #expect(page.count == 6)
    guard
      case .range(let rest) = try reader.answer(
        .range(RangeQuery(range: KeyRange(start: page.items[2].key.successor, end: nil)))
      ).value
    else { return }
    #expect(rest.items.map(\.key) == [Key("large/3"), Key("large/4"), Key("large/5")])
    #expect(!rest.more)
  }

  @Test("A range deletion of as many keys as an entry may touch is one entry's rows", arguments: StateKind.allCases)
  func deletesRanges(_ kind: StateKind) throws {
    var work = StateWorkload(seed: 6)
    let store = try kind.make(work.founding)
    func apply(_ operations: [Operation]) throws {
      let entry = try work.add(
        Command(envelope: Envelope(), body: .transaction(Transaction(success: operations))))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    let many = Limits.rangeDeleteKeysMax
    for start in stride(from: 0, to: many, by: 125) {
      try apply(
        (start..<min(start + 125, many)).map { .put(key: Key("m/\($0)"), value: Value([1]), wantsPrevious: false) })
    }
    #expect(try store.count(.all, asOf: nil) == many)
    let before = work.revision
    try apply([.delete(KeyRange(prefix: Key("m/")), wantsPrevious: false)])
    #expect(try store.count(.all, asOf: nil) == 0)
    #expect(try store.count(.all, asOf: before) == many)
    #expect(store.header.setHash == .zero)
    #expect(try wholeDigest(store.makeReader(), revision: before).rows == UInt64(many))
    let compaction = try work.add(Command(envelope: Envelope(), body: .compact(before)))
    _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [compaction], resultsFrom: nil), to: store)
    while try store.deleteCompacted() {}
    #expect(try store.count(.all, asOf: before) == many)
  }
}

extension MemoryState.Contents {
  /// Of the last entry applied.
  var headerRevision: Revision {
    let header = MemoryState(self).header
    return Revision(header.applied + header.base)
  }
}
