import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetWire
import Testing

@Suite struct LogRecoveryTests {
  @Test("A start holds little more of a log of large entries than it keeps in the end")
  func memory() {
    let genesis = LogScript.genesis
    let record = GroupRecord(founding: genesis.groups[0], of: genesis)
    var recovery = LogRecovery(GroupShape(record))
    var previous = genesis.digest
    for _ in 0..<40 {
      let header = EntryHeader(
        epoch: 1, group: record.group, term: Term(2), index: recovery.next, kind: .command, logTime: .zero,
        wallTime: .zero, previousHash: previous)
      let entry = Entry(header: header, payload: [UInt8](repeating: 0, count: 500_000))
      previous = entry.hash
      let isTaken = recovery.take(entry)
      #expect(isTaken && recovery.tail.count * entry.byteCount <= 2 * Limits.tailBytesMax)
    }
  }
}
