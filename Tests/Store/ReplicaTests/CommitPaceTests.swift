import QuartetBase
import QuartetRaft
import Testing

@testable import QuartetReplica

@Suite("When a state is committed")
struct CommitPaceTests {
  private let start = Moment.zero + .seconds(1)

  private func entries(ofBytes count: Int) -> [Entry] {
    let header = EntryHeader(
      epoch: 1, group: GroupID(1), term: Term(1), index: LogIndex(2), kind: .command, logTime: .zero, wallTime: .zero,
      previousHash: .zero)
    return [Entry(header: header, payload: [UInt8](repeating: 0, count: count))]
  }

  @Test("Small batches share a commit, which later ones do not put off")
  func smallBatches() {
    var pace = CommitPace()
    let commits = (0..<12).filter { step in
      let now = start + .milliseconds(400 * Int64(step))
      let isHeld = pace.holds(entries(ofBytes: 100), at: now)
      #expect(isHeld)
      return pace.takeDueCommit(at: now)
    }
    #expect(commits == [5, 11])
  }

  @Test("A large batch is committed at once, and so is the one that makes too much")
  func largeBatches() {
    var pace = CommitPace()
    let sizes = [100, 1 << 20] + Array(repeating: 500 << 10, count: 9)
    let held = sizes.map { pace.holds(entries(ofBytes: $0), at: start) }
    #expect(held.indices.filter { !held[$0] } == [1, 10])
    let isDue = pace.takeDueCommit(at: start + .seconds(3))
    #expect(!isDue)
  }
}
