import QuartetBase
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("The questions that a leader holds for watchers")
struct WatchTableTests {
  private func poll(_ number: Int, _ range: KeyRange, after: UInt64, at now: Moment) -> WatchTable.PendingLongPoll {
    WatchTable.PendingLongPoll(
      client: ClientToken(connection: 1, number: UInt64(number)), caller: nil, arrived: now, due: now + .seconds(1),
      query: ChangeQuery(range: range, after: Revision(after)))
  }

  @Test("Each watcher gets each change once, and no later than in the next turn, whatever the table is told")
  func model() {
    for seed in UInt64(1)...300 {
      var random = SplitMix64(seed: seed)
      var table = WatchTable()
      var now = Moment.zero + .seconds(10)
      // `log[n - 1]` is the key that revision n changed.
      var log: [Key] = []
      let ranges = [
        KeyRange.all, KeyRange(prefix: "a"), KeyRange(only: "b1"), KeyRange(only: "b1"), KeyRange(prefix: "c"),
      ]
      var positions = ranges.map { _ in UInt64(0) }
      var got = ranges.map { _ in [UInt64]() }
      var asking: Set<Int> = []
      func changes(_ range: KeyRange, after: UInt64) -> [UInt64] {
        log.indices.filter { $0 >= after && range.contains(log[$0]) }.map { UInt64($0) + 1 }
      }
      for step in 0..<200 {
        let before = Revision(UInt64(log.count))
        if random.oneIn(2) {
          let keys = (0..<random.below(4)).map { _ in Key(["a1", "a2", "b1", "b2", "d"][random.below(5)]) }
          log += keys
          // Sometimes report a batch without its keys, and sometimes not at all, as when a snapshot is installed.
          if !random.oneIn(20) {
            table.applied(
              from: before, through: Revision(UInt64(log.count)), changing: random.oneIn(8) ? nil : keys.sorted())
          }
        }
        let revision = Revision(UInt64(log.count))
        for watcher in ranges.indices where !asking.contains(watcher) && random.oneIn(1 + watcher * watcher) {
          let isTaken = table.add(poll(watcher, ranges[watcher], after: positions[watcher], at: now), applied: revision)
          #expect(isTaken)
          asking.insert(watcher)
        }
        let isTold = random.oneIn(2)
        if isTold { table.applied(from: revision, through: revision, changing: []) }
        while let query = table.beginReading(job: UInt64(step), basis: nil, at: now) {
          for poll in table.finishReading(UInt64(step))?.polls ?? [] {
            let watcher = Int(poll.client.number)
            got[watcher] += changes(query.range, after: query.after.rawValue)
            positions[watcher] = revision.rawValue
            asking.remove(watcher)
          }
        }
        for watcher in asking where isTold {
          #expect(got[watcher] == changes(ranges[watcher], after: 0), "seed \(seed)")
        }
        now = now + .milliseconds(Int64(random.below(700)))
        for poll in table.takeDue(at: now) {
          positions[Int(poll.client.number)] = poll.query.after.rawValue
          asking.remove(Int(poll.client.number))
        }
      }
      for watcher in ranges.indices {
        #expect(got[watcher] == changes(ranges[watcher], after: 0).filter { $0 <= positions[watcher] }, "seed \(seed)")
      }
    }
  }

  @Test("Equal questions share a read, other keys cause none, and answers beyond the rate wait")
  func cost() {
    var table = WatchTable()
    let now = Moment.zero + .seconds(10)
    for number in 0..<2_500 {
      _ = table.add(poll(number, KeyRange(prefix: "q/"), after: 7, at: now), applied: Revision(7))
    }
    table.applied(from: Revision(7), through: Revision(9), changing: ["p", "r"])
    #expect(table.beginReading(job: 1, basis: nil, at: now) == nil)
    table.applied(from: Revision(9), through: Revision(12), changing: ["p", "q/1"])
    #expect(table.beginReading(job: 1, basis: nil, at: now)?.after == Revision(9))
    #expect(table.finishReading(1)?.polls.count == 2_500)
    _ = table.add(poll(1, .all, after: 7, at: now), applied: Revision(12))
    #expect(table.beginReading(job: 2, basis: nil, at: now) == nil)
    #expect(table.beginReading(job: 2, basis: nil, at: now + .milliseconds(300)) != nil)
  }

  @Test("Ranges are limited, and those that nobody asks for make room")
  func limit() {
    var table = WatchTable()
    let now = Moment.zero + .seconds(10)
    func add(_ number: Int) -> Bool {
      table.add(poll(number, KeyRange(only: Key("\(number)")), after: 0, at: now), applied: .zero)
    }
    #expect((0..<WatchTable.rangesMax).allSatisfy(add) && add(0) && !add(9_999))
    #expect(table.takeDue(at: now + .seconds(1)).count == WatchTable.rangesMax + 1 && add(9_999))
    _ = table.takeDue(at: now + .seconds(6))
    #expect(!table.isInUse)
  }
}
