import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetSQLite
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetStorage

@Suite("A state file above 1 GiB")
struct LargeFileTests {
  /// SQLite never writes the page at 1 GiB, so it has no checksum.
  @Test("It passes every check across SQLite's lock-byte page", .long("damage"))
  func lockBytePage() throws {
    let directory = try TemporaryDirectory()
    let (files, founding) = (PosixFiles(), StateWorkload(seed: 1).founding)
    let (path, vfs) = (
      "\(directory.path)/state-1.db", try VFS.register(name: "large-file", files: files, sealsPages: true)
    )
    try StateFile.create(path: path, header: founding, files: files, vfs: vfs)
    let store = try SQLiteStateStore.open(
      path: path, files: files, vfs: vfs, options: .init(checkpointFrames: 4_000, walFramesMax: 8_000))
    let value = Value([UInt8](repeating: 7, count: Limits.valueBytesMax))
    for number in 0..<1_050 {
      let put = Operation.put(key: Key("k/\(number)"), value: value, wantsPrevious: false)
      let header = EntryHeader(
        epoch: 1, group: StateWorkload.group, term: Term(1), index: LogIndex(store.header.applied + 1), kind: .command,
        logTime: .zero, wallTime: .zero, previousHash: store.header.entryHash)
      let entry = Entry(
        header: header, payload: Command(envelope: Envelope(), body: .transaction(Transaction(success: [put]))).bytes)
      _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
      if store.wantsCheckpoint { _ = try store.checkpoint() }
    }
    while store.wantsConversion { try store.convert() }
    _ = try store.checkpoint()
    try #require(files.size(of: path) > 1 << 30)

    let scan = try CheckedState.scan(store.makeReader())
    #expect(
      scan == DigestResult(setHash: store.header.setHash, rows: 1_050, next: nil, members: [], damaged: [], error: ""))
    store.close()
    #expect(try SealedPages.areWhole(path, files))
    withExtendedLifetime(directory) {}
  }
}
