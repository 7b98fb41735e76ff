import QuartetBase
import Testing

@testable import QuartetReplica

@Suite("The room in a leader's log")
struct UnappliedWorkTests {
  private static let work = 80_000
  private var log = UnappliedWork()
  private var last: UInt64 = 0
  private var now = Moment.zero

  init() { log.capacity = 16 << 20 }

  /// Fills the log, and applies all of it in batches of 30 writes at most. Returns the number of writes.
  private mutating func burst(eachTaking time: Interval) -> Int64 {
    let write = AdmissionQueue.Write(
      client: ClientToken(connection: 1, number: 1), command: [], commandBytes: 0, caller: nil,
      owner: .init(requester: .connection(1), isRenewal: false), work: Self.work...Self.work, hasWideRead: false,
      expires: .never, risk: 0)
    let before = last
    while log.hasRoom(for: Self.work) {
      last += 1
      log.add(write, work: Self.work, as: LogIndex(last), at: now)
    }
    for start in stride(from: before, to: last, by: 30) {
      let (began, end) = (now, min(start + 30, last))
      now = began + time * Int64(end - start)
      log.applied(through: LogIndex(end), since: began, at: now) { _ in Self.work }
    }
    return Int64(last - before)
  }

  @Test("The log holds the writes that are applied in 250 ms, also after the leader has slowed", arguments: [2, 4, 8])
  mutating func mediumWrites(milliseconds: Int64) {
    let first = burst(eachTaking: .microseconds(10))
    let afterFast = burst(eachTaking: .milliseconds(milliseconds))
    let afterSlow = burst(eachTaking: .milliseconds(milliseconds))
    #expect(first <= 26 && afterFast > 200)
    #expect(abs(afterSlow - 250 / milliseconds) <= 2)
  }
}
