import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import QuartetWire
import Testing

@Suite("Deleted values leave the files and their write-ahead logs")
struct ErasedBytesTests {
  private func holds(_ needle: [UInt8], _ database: String, _ files: MemoryFiles) -> Bool {
    ["", "-wal"].contains { files.contents(database + $0)?.contains(needle) == true }
  }

  @Test("A compaction removes a value from a state without further writes", arguments: [1, 1_000])
  func state(repeats: Int) throws {
    let name = Array("Zqerasable".utf8)
    var work = StateWorkload(seed: 1)
    let setup = try StateSetup(sealsPages: true)
    let store = try setup.created(work.founding)
    func apply(_ body: CommandBody) throws {
      let entry = try work.add(Command(envelope: Envelope(), body: body))
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
    }
    let value = Value(Array(repeatElement(name, count: repeats).joined()))
    try apply(.transaction(Transaction(success: [.put(key: Key("k"), value: value, wantsPrevious: false)])))
    _ = try store.checkpoint()
    try apply(.transaction(Transaction(success: [.delete(KeyRange(only: Key("k")), wantsPrevious: false)])))
    try apply(.compact(work.revision))
    #expect(holds(name, StateSetup.path, setup.files))
    while try store.deleteCompacted() {}
    #expect(!holds(name, StateSetup.path, setup.files))
  }

  @Test("A cut entry does not stay at the end of a write-ahead log that a burst has made long")
  func log() throws {
    let disk = try SQLiteLogUnderTest(options: .init(checkpointPages: 8))
    let store = try #require(disk.store)
    let (group, path) = (LogScript.group1, SQLiteLogUnderTest.directory + "/raft.db")
    try store.perform([.genesis(LogScript.genesis)])
    var script = LogScript()
    // Write a large entry first and keep it, so that the compaction writes too few WAL frames to overwrite the erased
    // entry. A different term gives it a different payload.
    let large = script.append(LogScript.group2, term: 3, count: 1, bytes: 256 << 10)
    let erased = script.append(group, term: 2, count: 1, bytes: 16 << 10)
    let part = Array(erased.persist.entries[0].payload[10_000..<10_016])
    try store.perform([.write([large, erased])])
    try store.perform([.cut(group, through: script.last(group).index)])
    #expect(holds(part, path, disk.files))
    for _ in 0..<100 {
      try store.perform([.write([script.append(group, term: 2, count: 1, bytes: 10)])])
      try store.maintain()
    }
    #expect(!holds(part, path, disk.files))
  }
}
