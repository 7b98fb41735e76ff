import QuartetBase
import Testing

@testable import QuartetNetwork
@testable import QuartetNode

@Suite struct BacklogReviewTests {
  /// Returns the clients that are cut off, given how many MiB each has unsent, and reads in half a second.
  private func stalled(_ clients: [(unsent: Int, reads: Int)]) -> [UInt64] {
    var review = BacklogReview()
    return (1...2).flatMap { round in
      review.stalled(total: clients.reduce(0) { $0 + $1.unsent << 20 }, at: .zero + .milliseconds(500) * Int64(round)) {
        clients.enumerated().map {
          BacklogReview.Backlog(
            connection: ConnectionID(raw: UInt64($0)), unsent: $1.unsent << 20, sent: round * $1.reads << 20)
        }
      }
    }.map(\.connection.raw)
  }

  @Test("Only clients that have stopped reading are cut off, and only while memory is short")
  func cuts() {
    #expect(stalled([(100, 0), (100, 0)]) == [])
    #expect(stalled([(400, 50), (10, 1)]) == [])
    #expect(stalled([(400, 50), (10, 0)]) == [1])
    #expect(stalled([(100, 0), (200, 1), (50, 0)]) == [1])
  }
}
