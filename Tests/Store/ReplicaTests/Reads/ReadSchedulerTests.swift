import QuartetBase
import QuartetModel
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("Turns of long reads")
struct ReadSchedulerTests {
  private func job(_ id: UInt64) -> ReadJob {
    ReadJob(id: id, group: GroupID(2), work: .query(.range(RangeQuery(range: .all))))
  }

  @Test(
    "No caller has more than its slices with the readers, nobody waits for another, and every read ends",
    arguments: 0..<20)
  func seeded(_ seed: Int) throws {
    var random = SplitMix64(seed: UInt64(seed))
    var scheduler = ReadScheduler()
    var slicesLeft: [UInt64: Int] = [:]
    var running: [(job: UInt64, requester: Requester)] = []
    var unfinished: [Requester: Int] = [:]
    var next: UInt64 = 0
    while next < 200 || !running.isEmpty {
      let requester: Requester
      if next < 200, running.isEmpty || random.oneIn(2) {
        requester = .connection(random.oneIn(8) ? UInt64(random.below(3)) : 0)
        next += 1
        slicesLeft[next] = 1 + random.below(6)
        unfinished[requester, default: 0] += 1
        scheduler.add(job(next), for: requester, at: .zero)
      } else {
        let ended = scheduler.endSlice(of: running.remove(at: random.below(running.count)).job)
        let read = try #require(ended)
        requester = read.requester
        slicesLeft[read.job.id, default: 0] -= 1
        if slicesLeft[read.job.id] == 0 {
          unfinished[requester, default: 0] -= 1
        } else {
          scheduler.pause(read, at: .zero)
        }
      }
      running += scheduler.beginSlices(of: requester).map { ($0.id, requester) }
      for (caller, count) in unfinished {
        try #require(running.count { $0.requester == caller } == min(count, ReadScheduler.slicesPerCaller))
      }
    }
    #expect(scheduler.isIdle && slicesLeft.values.allSatisfy { $0 == 0 })
  }

  @Test("A transaction's completion passes its caller's new reads and its older scans")
  func completion() throws {
    var scheduler = ReadScheduler()
    for id in UInt64(1)...100 { scheduler.add(job(id), for: .name("a"), at: .zero) }
    var running = scheduler.beginSlices(of: .name("a")).map(\.id)
    // No read ever ends.
    func nextSlice() throws -> UInt64 {
      let ended = scheduler.endSlice(of: running.removeFirst())
      scheduler.pause(try #require(ended), at: .zero)
      running += scheduler.beginSlices(of: .name("a")).map(\.id)
      return try #require(running.last)
    }
    for _ in 0..<40 { _ = try nextSlice() }
    let transaction = Transaction(success: [.range(RangeQuery(range: .all))])
    let plan = try #require(AnswerCompletion(of: transaction, succeeded: true, at: Revision(2)))
    scheduler.add(ReadJob(id: 101, group: GroupID(2), work: .completion(plan)), for: .name("a"), at: .zero)
    let slices = [try nextSlice(), try nextSlice()]
    #expect(slices.contains(101))
  }

  @Test("Only reads that have waited for a slice too long are given up")
  func starved() {
    var scheduler = ReadScheduler()
    let count = UInt64(ReadScheduler.slicesPerCaller)
    for id in 1...count + 2 {
      scheduler.add(job(id), for: .name("a"), at: .zero + .seconds(Int64(id)))
      _ = scheduler.beginSlices(of: .name("a"))
    }
    #expect(scheduler.takeStarved(since: .zero + .seconds(Int64(count) + 2)).map(\.id) == [count + 1])
  }
}
