import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetWire

@testable import QuartetStorage

/// A seeded state file with checksummed pages, deep histories, tombstones and compactions.
final class CheckedState {
  let setup: StateSetup
  let store: SQLiteStateStore
  var work: StateWorkload

  /// Odd seeds have rows from before the index was converted. `extraKeys` give the tables interior pages.
  init(seed: UInt64, extraKeys: Int = 0) throws {
    work = StateWorkload(seed: seed)
    setup = try StateSetup(sealsPages: true)
    store = try setup.created(work.founding)
    if seed % 2 == 1 { try write(60) }
    while store.wantsConversion { try store.convert() }
    try write(40)
    while try store.deleteCompacted() {}
    for start in stride(from: 0, to: extraKeys, by: 100) {
      let keys = (start..<start + 100).map { "extra/\($0 &* 7_919 % 10_007)/with/a/longer/name" }
      for _ in 0..<2 { try put(keys) }
    }
    for _ in 0..<40 { try put(["hot", "gone", "back"]) }
    for key: Key in ["gone", "back"] {
      try apply(.transaction(Transaction(success: [.delete(KeyRange(only: key), wantsPrevious: false)])))
    }
    try put(["back"])
  }

  func write(_ count: Int) throws { _ = try Applier.apply(work.batch(count), to: store) }

  func put(_ keys: [String]) throws {
    try apply(
      .transaction(Transaction(success: keys.map { .put(key: Key($0), value: Value([1]), wantsPrevious: false) })))
  }

  func apply(_ body: CommandBody) throws {
    let entry = try work.add(Command(envelope: Envelope(), body: body))
    _ = try Applier.apply(ApplyBatch(group: StateWorkload.group, entries: [entry], resultsFrom: nil), to: store)
  }

  /// Runs a table scan to its end. The result's `next` is set if the scan asks for a check by key.
  static func scan(
    _ reader: any StateReader, at revision: Revision = .zero, limit: Int = 0,
    betweenSlices: (Double) throws -> Void = { _ in }
  ) throws -> DigestResult {
    var query = DigestQuery(from: ScrubCursor.newTableScan.key, at: revision)
    query.limit = limit
    while true {
      let slice = try reader.digest(query)
      guard let next = slice.next, case .tableScan(_, let done) = ScrubCursor(next) else { return slice }
      query.range.start = next
      try betweenSlices(done)
    }
  }

  /// Closes the store and returns the file's bytes.
  func closedFile() -> [UInt8] {
    store.close()
    return setup.files.contents(StateSetup.path) ?? []
  }

  /// Puts a file on a new disk.
  static func install(_ bytes: [UInt8]) throws -> StateSetup {
    let copy = try StateSetup(sealsPages: true)
    let file = try copy.files.open(StateSetup.path, .create)
    defer { file.close() }
    try file.write(bytes, at: 0)
    return copy
  }
}
