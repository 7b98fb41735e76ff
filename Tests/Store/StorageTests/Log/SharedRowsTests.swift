import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetStorage
import Testing

@Suite("Entries that share a row of the log")
struct SharedRowsTests {
  private func founded() throws -> SQLiteLogUnderTest {
    let disk = try SQLiteLogUnderTest()
    try disk.log.perform([.genesis(LogScript.genesis)])
    return disk
  }

  @Test("A row can be cut at its start and truncated at its end, at any entry", arguments: 3...7 as ClosedRange<UInt64>)
  func within(index: UInt64) throws {
    let (disk, group) = (try founded(), LogScript.group1)
    var script = LogScript()
    let first = script.append(group, term: 2, count: 6, bytes: 10)
    try disk.log.perform([.write([first])])
    script.truncate(group, from: LogIndex(index))
    let second = script.append(group, term: 3, count: 2, bytes: 20).persist.entries
    try disk.log.perform([.write([LogScript.write(group, truncateFrom: LogIndex(index), entries: second)])])
    try disk.log.perform([.cut(group, through: LogIndex(2))])
    _ = try disk.losePower()
    let reader = try disk.log.makeReader()
    let wanted = first.persist.entries.filter { (3..<index).contains($0.index.rawValue) } + second
    #expect(try reader.entries(group, from: LogIndex(3), through: LogIndex(99), bytesMax: .max) == wanted)
    for entry in wanted {
      #expect(try reader.entries(group, from: entry.index, through: entry.index, bytesMax: .max) == [entry])
    }
  }
}
