import QuartetBase
import Testing

@testable import QuartetServe

@Suite("The pace of a queue's checks")
struct CheckPaceTests {
  /// Runs checks back to back, as under continuous polls.
  private struct Poller {
    var pace = CheckPace()
    var now = Moment(nanoseconds: 1_000_000_000)

    mutating func run(_ count: Int, taking duration: (Int) -> Interval) -> [(pause: Interval, start: Moment)] {
      (0..<count).map { number in
        let pause = pace.pause(at: now)
        let start = now + pause
        now = start + duration(number)
        pace.noteCheck(due: start, started: start, ended: now)
        return (pause, start)
      }
    }
  }

  @Test("Distance, jitter and single stalls cause no pause", arguments: 0..<20)
  func uncongested(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    let roundTrip = random.interval(.microseconds(200), .milliseconds(15))
    var poller = Poller()
    let checks = poller.run(2_000) {
      $0 % 20 == 19 ? .milliseconds(500) : random.interval(roundTrip, roundTrip * 3 / 2)
    }
    #expect(checks.allSatisfy { $0.pause == .zero })
  }

  @Test("Under queuing delays checks start 30 ms apart, and without a pause again afterwards", arguments: 0..<20)
  func congested(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var poller = Poller()
    _ = poller.run(100) { _ in .milliseconds(1) }
    let delayed = poller.run(1_000) { _ in random.interval(.milliseconds(1), .milliseconds(25)) }.dropFirst(50)
    #expect(zip(delayed, delayed.dropFirst()).allSatisfy { $1.start - $0.start == CheckPace.interval })
    #expect(poller.run(200) { _ in .milliseconds(1) }.dropFirst(100).allSatisfy { $0.pause == .zero })
  }

  @Test("A leader that moves further away is soon no reason to pause")
  func movedLeader() {
    var poller = Poller()
    _ = poller.run(100) { _ in .milliseconds(1) }
    #expect(poller.run(300) { _ in .milliseconds(15) }.dropFirst(100).allSatisfy { $0.pause == .zero })
  }
}
