import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import QuartetTestSupport
import QuartetWire
import Testing

@Suite("Answers that are completed from the history")
struct CompletedAnswerTests {
  /// A state file at feature level 5, beside a model at level 4, which evaluates every answer whole.
  private final class Pair {
    var work: StateWorkload
    let store: SQLiteStateStore
    let reader: any StateReader
    private let whole: MemoryState
    private let bound: Int

    init(seed: UInt64, bound: Int) throws {
      self.bound = bound
      work = StateWorkload(seed: seed, largest: 300)
      work.oracle.countedKeysMax = bound
      store = try StateSetup().created(work.founding)
      reader = try store.makeReader()
      var header = work.founding
      header.featureLevel = 4
      whole = MemoryState(header: header)
    }

    func apply(_ body: CommandBody) throws -> (result: CommandResult?, expected: CommandResult) {
      let command = Command(envelope: Envelope(), body: body)
      let entry = try work.add(command)
      var batch = ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: .zero)
      (batch.countedKeysMax, batch.isHeld, batch.mayEndEarly) = (bound, work.oneIn(2), true)
      let result = try Applier.apply(batch, to: store).results[0].result
      let expected = try whole.execute(
        command, index: entry.index.rawValue, term: 1, logTime: entry.header.logTime, entryHash: entry.hash)
      return (result, expected.result)
    }

    func transaction() -> Transaction {
      let steps = (0...work.below(5)).map { _ -> Operation in
        switch work.below(7) {
        case 0, 1, 2: return .put(key: work.key(), value: work.value(), wantsPrevious: work.oneIn(2))
        case 3 where work.oneIn(3): return .delete(work.range(), wantsPrevious: work.oneIn(2))
        default:
          let past =
            work.oneIn(4)
            ? Revision(work.revision.rawValue - UInt64(work.below(min(20, work.entries.count + 1)))) : .zero
          return .range(
            RangeQuery(
              range: work.range(), revision: past, limit: work.below(5), keysOnly: work.oneIn(3),
              countOnly: work.oneIn(5), reverse: work.oneIn(3)))
        }
      }
      let compare = Compare(key: work.key(), relation: .greater, target: .version(0))
      return Transaction(compares: work.oneIn(3) ? [compare] : [], success: steps, failure: steps.reversed())
    }

    /// Does a read's slices, and calls `between` after each.
    func finish(_ first: ReadJob.Work, between: () throws -> Void = {}) throws -> ReadDone.Result {
      var result = reader.result(of: first)
      while case .unfinished(let next) = result {
        try between()
        result = reader.result(of: next)
      }
      return result
    }
  }

  @Test(
    "They equal the whole evaluation despite later writes and compaction, and every store leaves the same ones open")
  func seeded() throws {
    var completed = 0
    for seed in ChosenSeeds.or(0..<12) {
      let pair = try Pair(seed: seed, bound: [1, 4, 12][Int(seed % 3)])
      var open: [(plan: AnswerCompletion, expected: CommandResult)] = []
      for step in 0..<200 {
        if step == Int(seed % 2) * 100 { while pair.store.wantsConversion { try pair.store.convert() } }
        if pair.work.oneIn(15) {
          _ = try pair.apply(.compact(Revision(pair.work.revision.rawValue - UInt64(pair.work.below(2)))))
        }
        let transaction = pair.transaction()
        // A leader refuses a transaction that changes a key twice.
        guard (try? Command(envelope: Envelope(), body: .transaction(transaction)).validate()) != nil else { continue }
        let (result, expected) = try pair.apply(.transaction(transaction))
        if case .appliedBefore(let revision, let succeeded)? = result {
          open.append((try #require(AnswerCompletion(of: transaction, succeeded: succeeded, at: revision)), expected))
        } else {
          try #require(result == expected, "seed \(seed), step \(step)")
        }
        guard pair.work.oneIn(4) else { continue }
        for (plan, expected) in open {
          try #require(try pair.finish(.completion(plan)) == .completed(expected), "seed \(seed), step \(step)")
        }
        completed += open.count
        open = []
        if pair.work.oneIn(2) { _ = try pair.store.deleteCompacted() }
      }
      #expect(pair.store.header == pair.work.header, "seed \(seed)")
    }
    guard !ChosenSeeds.exist else { return }
    #expect(completed > 200)
  }

  @Test("A count of many slices is that of its revision, whatever is written meanwhile, until its history is deleted")
  func manySlices() throws {
    let pair = try Pair(seed: 1, bound: 100)
    while pair.store.wantsConversion { try pair.store.convert() }
    func put(_ numbers: Range<Int>) throws {
      let puts = numbers.map { Operation.put(key: Key("k/\($0 &* 7_919 % 100_003)"), value: "", wantsPrevious: false) }
      _ = try pair.apply(.transaction(Transaction(success: puts)))
    }
    for start in stride(from: 0, to: 2_560, by: 128) { try put(start..<start + 128) }
    let count = Operation.range(RangeQuery(range: KeyRange(prefix: "k/"), limit: 1))
    let transaction = Transaction(
      success: [count, .delete(KeyRange(prefix: "k/11"), wantsPrevious: false)] + Array(repeating: count, count: 20))
    let (_, expected) = try pair.apply(.transaction(transaction))
    let plan = try #require(AnswerCompletion(of: transaction, succeeded: true, at: pair.work.revision))
    var slices = 0
    let result = try pair.finish(.completion(plan)) {
      slices += 1
      try put(2_500 + slices * 20..<2_600 + slices * 20)
      _ = try pair.apply(
        .transaction(Transaction(success: [.delete(KeyRange(prefix: Key("k/2\(slices)")), wantsPrevious: false)])))
    }
    #expect(result == .completed(expected) && slices > 10)

    _ = try pair.apply(.compact(pair.work.revision))
    while try pair.store.deleteCompacted() {}
    #expect(try pair.finish(.completion(plan)) == .failed(.compacted(pair.store.header.compacted)))
  }
}
