import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import QuartetWire
import Testing

@Suite("The reserve for a full disk")
struct ReserveTests {
  private static let directory = "/srv/quartet"
  private static let reserve = directory + "/reserve"
  private static let stranger = directory + "/somebody.else"

  @Test("A large snapshot is synced as it arrives, and its space is freed in slices")
  func largeSnapshot() throws {
    let files = MemoryFiles()
    let store = try open(files)
    let (chunk, syncs) = ([UInt8](repeating: 1, count: 1 << 20), files.counts.syncs)
    for number: UInt64 in 0..<40 { try store.writeChunk("snapshot-1.db", offset: number << 20, bytes: chunk) }
    #expect(files.counts.syncs == syncs + 10)
    try store.remove("snapshot-1.db")
    #expect(throws: StorageError.self) { try store.readChunk("snapshot-1.db", offset: 0, count: 1) }
    #expect([store.freeRemovedSpace(), store.freeRemovedSpace()] == [true, false])
  }

  private func open(_ files: MemoryFiles) throws(StorageError) -> SQLiteNodeStore {
    var random = SplitMix64(seed: 6)
    return try SQLiteNodeStore.open(
      directory: Self.directory, files: files, random: &random,
      options: SQLiteNodeStore.Options(reserveBytes: 2 << 20)
    ).1
  }

  private func fill(_ files: MemoryFiles, but left: Int64 = 0) throws(StorageError) {
    let file = try files.open(Self.stranger, .create)
    defer { file.close() }
    try file.truncate(to: try file.size() + files.freeSpace(Self.directory) - left)
  }

  @Test("It is given back for what was accepted, and taken again as soon as there is room, not before")
  func takenAgain() throws {
    let files = MemoryFiles(.init(capacity: 12 << 20))
    let store = try open(files)
    defer { store.close() }
    for group in LogScript.genesis.groups {
      try store.createState(group.group, file: GroupRecord.foundingFile(group), genesis: LogScript.genesis)
    }
    try store.log.perform([.genesis(LogScript.genesis)])
    let worker = LogWorker(store)
    var script = LogScript()
    func write() -> [LogOperation] { [.write([script.append(LogScript.group1, term: 2, count: 4, bytes: 5_000)])] }
    #expect(worker.attempt(write()) == .durable)
    #expect(worker.tidy(isIdle: true) == nil)

    try fill(files)
    var operations = write()
    var attempt = worker.attempt(operations)
    for _ in 0..<500 where attempt == .durable {
      operations = write()
      attempt = worker.attempt(operations)
    }
    #expect(attempt == .noSpace(retryAfter: .zero))
    #expect(worker.attempt(operations) == .durable)
    #expect(worker.tidy(isIdle: true) == nil)
    #expect(worker.lacksReserve)
    #expect(try !files.exists(Self.reserve))
    // The released reserve is the only free space, so the worker must not recreate it and fill the disk again.
    #expect(worker.takeReserve() == nil)
    #expect(try !files.exists(Self.reserve))

    try files.delete(Self.stranger)
    #expect(worker.takeReserve() == nil)
    #expect(!worker.lacksReserve)
    #expect(files.durableContents(Self.reserve)?.count == 2 << 20)

    // The recreated reserve must be available when the disk fills a second time.
    try fill(files)
    operations = write()
    attempt = worker.attempt(operations)
    for _ in 0..<500 where attempt == .durable {
      operations = write()
      attempt = worker.attempt(operations)
    }
    #expect(attempt == .noSpace(retryAfter: .zero))
    #expect(worker.attempt(operations) == .durable)
  }

  @Test("A start without room for it is noticed, and it is taken when there is some")
  func missingAtTheStart() throws {
    let files = MemoryFiles(.init(capacity: 8 << 20))
    try files.createDirectory(Self.directory)
    try fill(files, but: 1 << 20)
    let store = try open(files)
    defer { store.close() }
    let worker = LogWorker(store)
    #expect(!worker.lacksReserve)
    #expect(worker.takeReserve() == nil)
    #expect(worker.lacksReserve)
    try files.delete(Self.stranger)
    #expect(worker.tidy(isIdle: false) == nil)
    #expect(!worker.lacksReserve)
    #expect(try files.exists(Self.reserve))
  }
}
