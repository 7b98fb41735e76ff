import QuartetBase
import Testing

@testable import QuartetReplica

@Suite struct ProposalPaceTests {
  private static func moment(_ milliseconds: Int64) -> Moment { Moment(nanoseconds: milliseconds * 1_000_000) }

  /// A leader that always has more to do, and answers so many in each of a hundred steps of 10 ms.
  private static func busy(_ pace: inout ProposalPace, from start: Int64, _ count: Int) {
    for step in 0...100 { pace.settled(count, leaving: 1, at: moment(start + Int64(step) * 10)) }
  }

  @Test("a leader takes on half a second's work, and never less than makes a good batch")
  func allowed() {
    var pace = ProposalPace()
    pace.settled(9, leaving: 1, at: Self.moment(1_000))
    #expect(pace.allowed > 100_000, "all that waited for a leader comes at once")
    Self.busy(&pace, from: 1_010, 100)
    #expect(pace.allowed == 5_000, "of ten thousand a second")
    Self.busy(&pace, from: 3_000, 10)
    #expect(pace.allowed == ProposalPace.least, "a slow disk still needs batches")
  }

  @Test("what a leader did that had little to do is no bound for what it may be asked")
  func quiet() {
    var pace = ProposalPace()
    Self.busy(&pace, from: 1_000, 100)
    pace.settled(1, leaving: 0, at: Self.moment(2_100))
    #expect(pace.allowed > 100_000)
    // An hour later many come at once.
    pace.settled(1, leaving: 5_000, at: Self.moment(3_600_000))
    #expect(pace.allowed > 100_000, "the hour says nothing")
    Self.busy(&pace, from: 3_600_010, 200)
    #expect(pace.allowed == 10_000)
  }
}
