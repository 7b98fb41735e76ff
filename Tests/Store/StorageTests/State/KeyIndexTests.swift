import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetWire
import Testing

@testable import QuartetStorage

@Suite("The index of live keys, and the conversion to it")
struct KeyIndexTests {
  private func apply(_ operations: [Operation], _ work: inout StateWorkload, _ store: SQLiteStateStore) throws {
    let entry = try work.add(Command(envelope: Envelope(), body: .transaction(Transaction(success: operations))))
    _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
  }

  private func put(_ key: String) -> Operation { .put(key: Key(key), value: Value([1]), wantsPrevious: false) }

  private func rows(_ setup: StateSetup, isWritable: Bool = false) throws -> RowTable {
    let connection = try StateFile.connect(
      StateSetup.path, files: setup.files, vfs: setup.vfs, mode: isWritable ? .readWrite : .readOnly,
      cacheBytes: 1 << 20)
    return try RowTable(connection, isWritable: false)
  }

  @Test(
    "Each stage serves, also after a restart and as a snapshot, and an open reader follows",
    arguments: [1, 2] as [UInt64])
  func stages(_ seed: UInt64) throws {
    var work = StateWorkload(seed: seed, largest: 300)
    let setup = try StateSetup(sealsPages: true)
    setup.options.convertedPerSlice = 12
    var store = try setup.created(work.founding)
    _ = try Applier.apply(work.batch(60), to: store)
    var forms: [KeyIndex.MigrationState] = []
    while forms.count(where: { $0 == .live }) < 4 {
      forms.append(try rows(setup).index.form)
      var snapshot: StateSnapshot?
      while snapshot == nil { snapshot = try store.snapshotStep(to: "snapshot-1.db") }
      try setup.verify(try #require(snapshot))
      let reader = try store.makeReader()
      if store.wantsConversion { try store.convert() }
      _ = try Applier.apply(work.batch(store.wantsConversion ? 3 : 30), to: store)
      if work.oneIn(2) { _ = try store.deleteCompacted() }
      #expect(try wholeDigest(reader, revision: .zero).setHash == work.header.setHash)
      #expect(try work.differences(store, from: work.oracle.contents) == [])
      #expect(try StateConformanceTests().rangesDiffer(&work, store) == [])
      if work.oneIn(2) {
        store.close()
        store = try setup.open()
      }
    }
    #expect(forms.first == .allVersions && forms.count(where: { $0 == .filling }) >= 2)
  }

  @Test(
    "A slice of the scrub ends also among keys that are deleted or newer than its revision", arguments: [false, true])
  func scrubSlices(isConverted: Bool) throws {
    var work = StateWorkload(seed: 3)
    let store = try StateSetup().created(work.founding)
    while isConverted, store.wantsConversion { try store.convert() }
    try apply([put("z")], &work, store)
    let (early, sum) = (work.revision, work.header.setHash)
    let groups = 0..<(SQLiteStateReader.Slice.rowsMax / 100 + 1)
    for group in groups { try apply((0..<100).map { put("q/\(group)/\($0)") }, &work, store) }
    for group in groups {
      try apply([.delete(KeyRange(prefix: Key("q/\(group)/")), wantsPrevious: false)], &work, store)
    }
    let reader = try store.makeReader()
    for revision in [early, work.revision] {
      let first = try reader.digest(DigestQuery(revision: revision, range: .all, limit: 0, perRow: false))
      #expect(first.rows == 0 && first.next?.bytes.starts(with: "q/".utf8) == true)
      #expect(try wholeDigest(reader, revision: revision).setHash == sum)
    }
  }

  @Test("A range does not step over what has gone through it, now or a moment ago")
  func oldQueue() throws {
    var work = StateWorkload(seed: 3)
    let setup = try StateSetup()
    let store = try setup.created(work.founding)
    let queue = KeyRange(prefix: Key("q/"))
    for round in 0..<6 {
      if round == 3 { try store.convert() }
      try apply((0..<100).map { put("q/\(round)-\($0)") }, &work, store)
      try apply([.delete(queue, wantsPrevious: false)], &work, store)
    }
    try apply([put("q/7"), put("q/8"), put("q/9")], &work, store)
    let before = RowID(lastOf: work.revision)
    try apply([.delete(KeyRange(only: Key("q/8")), wantsPrevious: false), put("q/9"), put("q/a")], &work, store)
    let index = try rows(setup).index
    for (bound, wanted) in [(before, ["q/7", "q/8", "q/9"]), (.last, ["q/7", "q/9", "q/a"])] {
      for reverse in [false, true] {
        var scan = try LiveScan(index, queue, upTo: bound, reverse: reverse, budget: 50)
        var found: [Key] = []
        while let (key, id) = try scan.next(), id <= bound { found.append(key) }
        #expect(found == (reverse ? wanted.reversed() : wanted).map { Key($0) } && !scan.isPaused)
      }
    }
    for round in 0..<6 { try apply((0..<100).map { put("p/\(round * 100 + $0 + 1_000)") }, &work, store) }
    let part = try #require(try index.countLive(KeyRange(prefix: Key("p/")), limit: 2))
    #expect(part.count == KeyIndex.keysPerLeap && part.rest?.start == Key("p/1256"))
    for count in [0, 255, 256, 257, 512, 600] {
      let range = KeyRange(start: Key("p/"), end: Key("p/\(1_000 + count)"))
      #expect(try index.countLive(range, limit: 1_000)?.count == count)
    }
  }

  @Test("Every version of a long history is found, and compaction leaves no entry behind")
  func longHistory() throws {
    var work = StateWorkload(seed: 4)
    let setup = try StateSetup()
    let store = try setup.created(work.founding)
    let key = StateWorkload.keys[0]
    for step in 0..<190 {
      if step == 10 { try store.convert() }
      let change: Operation =
        step % 80 == 79
        ? .delete(KeyRange(only: key), wantsPrevious: false)
        : .put(key: key, value: Value([UInt8(step)]), wantsPrevious: false)
      try apply([change], &work, store)
    }
    for revision in (1...work.revision.rawValue).map({ Revision($0) }) {
      let wanted = work.oracle.rows(.all, asOf: revision, limit: 2, keysOnly: false, reverse: false)
      #expect(try store.rows(.all, asOf: revision, limit: 2, keysOnly: false, reverse: false) == wanted)
    }
    #expect(try work.differences(store, from: work.oracle.contents) == [])
    func count(_ table: String) throws -> Int64 {
      let statement = try rows(setup).connection.prepare("SELECT count(*) FROM \(table)")
      return try statement.step() ? statement.int64(0) : -1
    }
    #expect(try count("past") == 10 + 2 * 3)
    let compaction = try work.add(Command(envelope: Envelope(), body: .compact(work.revision)))
    _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [compaction], resultsFrom: nil), to: store)
    while try store.deleteCompacted() {}
    #expect(try ["rows", "live", "links", "past"].map(count) == [1, 1, 0, 0])
  }

  @Test(
    "The scrub finds an entry that is missing, out of date or left over",
    arguments: [
      "DELETE FROM live", "DELETE FROM links", "DELETE FROM past", "UPDATE live SET id = (SELECT min(id) FROM rows)",
      "INSERT INTO live SELECT key, min(id) FROM rows WHERE key = x'62'",
    ])
  func scrub(_ damage: String) throws {
    var work = StateWorkload(seed: 5)
    let setup = try StateSetup()
    let store = try setup.created(work.founding)
    try store.convert()
    try apply([put("a"), put("b")], &work, store)
    try apply([put("a"), .delete(KeyRange(only: Key("b")), wantsPrevious: false)], &work, store)
    #expect(try wholeDigest(store.makeReader(), revision: .zero).damaged.isEmpty)
    try rows(setup, isWritable: true).connection.execute(damage)
    #expect(try !wholeDigest(store.makeReader(), revision: .zero).damaged.isEmpty)
  }

  @Test(
    "A get and a range fail if the index names a row that is missing, or another key's",
    arguments: ["DELETE FROM rows WHERE key = x'62'", "UPDATE live SET id = (SELECT min(id) FROM rows)"])
  func lostRow(_ damage: String) throws {
    var work = StateWorkload(seed: 5)
    let setup = try StateSetup()
    let store = try setup.created(work.founding)
    try store.convert()
    try apply([put("a"), put("b"), put("c")], &work, store)
    try rows(setup, isWritable: true).connection.execute(damage)
    let reader = try store.makeReader()
    _ = try reader.answer(.range(RangeQuery(range: KeyRange(only: Key("a")))))
    for range in [KeyRange(only: Key("b")), .all] {
      #expect(throws: ReadError.self) { try reader.answer(.range(RangeQuery(range: range))) }
    }
  }

  @Test("A conversion waits for space and for feature level 2")
  func waits() throws {
    var header = StateWorkload(seed: 6).founding
    let store = try StateSetup().created(header)
    let worker = StateWorker(MemoryNodeStore(), states: [(StateWorkload.group, "state-k1-1.db", store)])
    worker.bytesFreeToConvert = .max
    #expect(try !worker.housekeep().more && store.wantsConversion)
    worker.bytesFreeToConvert = 1
    #expect(try !worker.housekeep().more && !store.wantsConversion)
    header.featureLevel = 1
    #expect(try !StateSetup().created(header).wantsConversion)
  }
}
