import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import QuartetWire
import Testing

@Suite("Batches that share a commit")
final class HeldBatchTests {
  private var work = StateWorkload(seed: 71)
  private let setup: StateSetup
  private let store: SQLiteStateStore
  private let reader: any StateReader

  init() throws {
    setup = try StateSetup()
    store = try setup.created(work.founding)
    _ = try Applier.apply(work.batch(20), to: store)
    while store.wantsConversion { try store.convert() }
    while try store.deleteCompacted() {}
    reader = try store.makeReader()
  }

  deinit { store.close() }

  private func hold(_ entries: [Entry]) throws {
    var batch = ApplyBatch(group: StateWorkload.group, entries: entries, resultsFrom: nil)
    batch.isHeld = true
    _ = try Applier.apply(batch, to: store)
  }

  private func puts(_ numbers: Range<Int>, _ envelope: Envelope = Envelope()) throws -> Entry {
    let puts = numbers.map { Operation.put(key: Key("many/\($0)"), value: "held", wantsPrevious: false) }
    return try work.add(Command(envelope: envelope, body: .transaction(Transaction(success: puts))))
  }

  private func rows(_ range: KeyRange) throws -> [KeyValue] {
    guard case .range(let found) = try reader.answer(.range(RangeQuery(range: range))).value else { return [] }
    return found.items
  }

  private func expectWholeState(_ place: SourceLocation = #_sourceLocation) throws {
    #expect(try work.differences(store, from: work.oracle.contents) == [], sourceLocation: place)
  }

  @Test("Short reads, watches and outcomes see held batches, and only their marks are written")
  func shortReads() throws {
    let (writes, before) = (setup.files.counts.writes, work.revision)
    try hold([work.add(Command(envelope: Envelope(), body: .openSession(timeToLive: .seconds(600))))])
    var envelope = Envelope()
    envelope.session = try #require(work.sessions.last)
    envelope.sequence = 1
    try hold([puts(0..<3, envelope)])

    #expect(try rows(KeyRange(prefix: "many/")).count == 3)
    #expect(try reader.answer(.rows(["many/1"], revision: .zero)).revision == work.revision)
    #expect(try reader.changes(ChangeQuery(range: .all, after: before)).page.rows.count == 3)
    #expect(try reader.remembered(under: envelope)?.revision == work.revision)
    #expect(try !store.deleteCompacted() && !store.wantsCheckpoint)
    #expect(setup.files.counts.writes == writes + 2)
    try store.commitHeld()
    #expect(setup.files.counts.writes > writes + 2)
    try expectWholeState()
  }

  @Test("Reads that share a transaction see held batches, and leave no transaction open")
  func sharedTransaction() throws {
    try hold([puts(0..<1)])
    for _ in 0..<2 {
      var counts: [Int?] = []
      reader.together { counts = ["many/0", "many/1"].map { try? rows(KeyRange(only: $0)).count } }
      #expect(counts == [1, 0])
      try store.commitHeld()
    }
    _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [puts(1..<2)], resultsFrom: nil), to: store)
    #expect(try rows(KeyRange(only: "many/1")).count == 1)
  }

  @Test("A long range commits them, and goes on at its revision")
  func longRange() throws {
    for start in stride(from: 0, to: 700, by: 100) { try hold([puts(start..<start + 100)]) }
    let writes = setup.files.counts.writes
    #expect(try rows(KeyRange(prefix: "many/")).count == 700)
    #expect(setup.files.counts.writes > writes)
  }

  @Test("A batch that fails half way takes back none of the held ones")
  func failedBatch() throws {
    for _ in 0..<5 { try hold(work.batch(4).entries) }
    let (header, next) = (work.header, try work.batch(3).entries)
    #expect(throws: ApplyError.brokenChain(next[2].index)) { try self.hold([next[0], next[2]]) }
    #expect(try reader.header() == header)
    try hold(next)
    try expectWholeState()
  }

  @Test("On a full disk they stay readable, and are committed once there is room")
  func fullDisk() throws {
    for _ in 0..<5 { try hold(work.batch(4).entries) }
    for start in stride(from: 0, to: 700, by: 100) { try hold([puts(start..<start + 100)]) }
    setup.files.fillUp(atWrite: 1)
    for _ in 0..<2 {
      #expect(throws: StorageError.self) { try self.store.commitHeld() }
      #expect(try rows(KeyRange(only: "many/7")).count == 1)
      #expect(try rows(.all) == work.oracle.rows(.all, asOf: nil, limit: .max, keysOnly: false, reverse: false))
    }
    #expect(throws: ReadError.storage(.locked(holder: nil))) { try wholeDigest(self.reader, revision: .zero) }
    setup.files.makeRoom()
    #expect(try store.checkpoint().rawValue == work.header.applied)
    try expectWholeState()
  }

  @Test("After a commit has failed for good, no reader gets the older state")
  func failedCommit() throws {
    try hold([puts(0..<1)])
    setup.files.failCall(1, with: .io(code: 5, what: "test"))
    #expect(throws: StorageError.self) { try self.store.commitHeld() }
    #expect(throws: ReadError.self) { try self.rows(.all) }
  }

  @Test("A reader gives up if the writer does not end its batch")
  func hangingWriter() throws {
    try hold([puts(0..<1)])
    try store.begin()
    #expect(throws: ReadError.storage(.locked(holder: nil))) { try self.rows(.all) }
    store.rollback()
    #expect(try rows(KeyRange(prefix: "many/")).count == 1)
  }

  @Test("A snapshot and a stop take them along")
  func snapshotAndStop() throws {
    try hold(work.batch(4).entries)
    var snapshot: StateSnapshot?
    while snapshot == nil { snapshot = try store.snapshotStep(to: "snapshot-1.db") }
    #expect(snapshot?.header == work.header)
    try setup.verify(#require(snapshot))
    try hold(work.batch(4).entries)
    store.close()
    #expect(try setup.open().header == work.header)
  }
}
