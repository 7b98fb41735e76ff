import QuartetBase
import Testing

@testable import QuartetReplica

@Suite("The room in a leader's log")
struct UnappliedWorkTests {
  @Test(
    "The log grows to hold the writes that are applied in 250 ms, and never holds more, not even in the first burst",
    arguments: [2, 4, 8])
  func mediumWrites(millisecondsPerWrite: Int64) {
    let work = 80_000
    let write = AdmissionQueue.Write(
      client: ClientToken(connection: 1, number: 1), command: [], commandBytes: 0, caller: nil,
      owner: .init(requester: .connection(1), isRenewal: false), work: work...work, hasWideRead: false, expires: .never,
      risk: 0)
    var log = UnappliedWork()
    log.capacity = 16 << 20
    var (proposed, applied, now) = (UInt64(0), UInt64(0), Moment.zero)
    var held: [Int64] = []
    for _ in 0..<100 {
      while log.hasRoom(for: work) {
        proposed += 1
        log.add(write, work: work, as: LogIndex(proposed), at: now)
      }
      held.append(Int64(proposed - applied) * millisecondsPerWrite)
      // Each batch takes less than 250 ms, as on a leader that ends its batches early.
      let began = now
      applied += 10
      now = began + .milliseconds(10 * millisecondsPerWrite)
      log.applied(through: LogIndex(applied), since: began, at: now) { _ in work }
    }
    #expect(held.allSatisfy { $0 <= 250 })
    #expect(held.suffix(10).allSatisfy { $0 >= 225 })
  }
}
