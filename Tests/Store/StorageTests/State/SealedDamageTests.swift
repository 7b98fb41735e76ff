import QuartetBase
import QuartetModel
import QuartetReplica
import QuartetRig
import QuartetSQLite
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetStorage

@Suite("Corruption behind valid page checksums")
struct SealedDamageTests {
  /// The second seed raises an index page's number of cells, which adds an entry that range scans pass over.
  private static let seeds = ChosenSeeds.or([0, 1_063_129_992])

  /// `{table}` stands for the id of one random entry of that table, and `{table 2}` for another.
  private static let edits = [
    "missing row": "DELETE FROM rows WHERE id = {rows}",
    "missing live": "DELETE FROM live WHERE id = {live}",
    "missing link": "DELETE FROM links WHERE id = {links}",
    "missing past": "DELETE FROM past WHERE id = {past}",
    "missing key": """
    DELETE FROM links WHERE id IN (SELECT id FROM rows WHERE key = (SELECT key FROM live WHERE id = {live}));
    DELETE FROM rows WHERE key = (SELECT key FROM live WHERE id = {live}); DELETE FROM live WHERE id = {live}
    """,
    "extra row": """
    INSERT INTO rows SELECT id + 999, created, version, size, form, digest, seal, key, value FROM rows WHERE id = {rows}
    """,
    "extra future row": "INSERT INTO rows VALUES (1 << 60, 1, 1, 0, 1, zeroblob(32), 0, x'71', x'')",
    "extra live": "INSERT INTO live VALUES (x'71', {rows})",
    "extra empty live": "INSERT INTO live VALUES (x'', {rows})",
    "extra future live": "INSERT INTO live VALUES (x'71', 1 << 60)",
    "extra link": """
    INSERT INTO links SELECT max(id), (SELECT min(id) FROM rows) FROM rows WHERE key = CAST('back' AS BLOB)
    """,
    "extra past": "INSERT INTO past VALUES (x'71', {rows})",
    "deleted key in live": """
    INSERT INTO live SELECT key, max(id) FROM rows WHERE key = CAST('gone' AS BLOB) AND version > 0
    """,
    "outdated row": "UPDATE rows SET version = version - 1 WHERE id = {rows}",
    "outdated live": "UPDATE live SET id = (SELECT min(id) FROM rows WHERE rows.key = live.key) WHERE id = {live}",
    "outdated link": """
    UPDATE links SET previous = (SELECT previous FROM links AS older WHERE older.id = links.previous)
    WHERE id = (SELECT min(id) FROM links WHERE id >= {links} AND previous IN (SELECT id FROM links))
    """,
    "outdated past": """
    UPDATE OR IGNORE past SET id = (SELECT min(id) FROM rows WHERE rows.key = past.key) WHERE id = {past}
    """,
    "swapped rows": swap("rows"), "swapped live": swap("live"), "swapped links": swap("links"),
    "swapped past": swap("past"),
    "retyped live": "UPDATE live SET key = CAST(key AS TEXT) WHERE id = {live}",
  ]

  private static func swap(_ table: String) -> String {
    """
    UPDATE \(table) SET id = -id WHERE id IN ({\(table)}, {\(table) 2});
    UPDATE \(table) SET id = id + {\(table)} + {\(table) 2} WHERE id < 0
    """
  }

  /// Returns whether the check by key finds the corruption, and requires the same of the table scan. Of a snapshot it
  /// also requires all that SQLite's own check finds.
  private func compare(_ copy: StateSetup, _ header: StateHeader, _ name: String) throws -> Bool {
    func finds(from cursor: Key) -> Bool {
      guard
        let reader = try? SQLiteStateReader(
          path: StateSetup.path, files: copy.files, vfs: copy.vfs, cacheBytes: 1 << 20, interrupts: ReaderInterrupts()),
        let found = try? wholeDigest(reader, revision: .zero, limit: cursor.bytes.isEmpty ? 0 : 300, from: cursor)
      else { return true }
      return !found.damaged.isEmpty || !found.error.isEmpty || found.setHash != header.setHash
    }
    let isFound = finds(from: Key([]))
    if isFound { #expect(finds(from: ScrubCursor.newTableScan.key), "\(name)") }

    let integrity = try? Connection(StateSetup.path, vfs: copy.vfs, mode: .readWrite).pragmaText("quick_check(1)")
    guard isFound || integrity != "ok" else { return false }
    let bytes = try #require(copy.files.contents(StateSetup.path))
    let snapshot = StateSnapshot(
      name: "state-1.db", header: header, bytes: UInt64(bytes.count), fileDigest: Digest(of: bytes))
    #expect(throws: StorageError.self, "\(name): \(integrity ?? "")") { try copy.verify(snapshot) }
    return isFound
  }

  @Test("Missing, extra, outdated and swapped rows and index entries are found", arguments: seeds)
  func entries(seed: UInt64) throws {
    let state = try CheckedState(seed: seed, extraKeys: 100)
    let bytes = state.closedFile()
    for (name, edit) in Self.edits.sorted(by: <) {
      // An edit can be harmless, such as removing a shortcut from `past`, so it is repeated with other entries.
      var found = 0
      for _ in 0..<200 where found < 3 {
        let copy = try CheckedState.install(bytes)
        let connection = try Connection(StateSetup.path, vfs: copy.vfs, mode: .readWrite)
        var sql = edit
        for table in ["rows", "live", "links", "past"] {
          let select = try connection.prepare("SELECT id FROM \(table)")
          var ids: [Int64] = []
          while try select.step() { ids.append(select.int64(0)) }
          for mark in ["{\(table)}", "{\(table) 2}"] {
            sql.replace(mark, with: "\(ids.remove(at: state.work.below(ids.count)))")
          }
        }
        try connection.execute(sql)
        connection.close()
        if try compare(copy, state.work.header, sql) { found += 1 }
      }
      #expect(found == 3, "\(name)")
    }
  }

  @Test("Cells out of order and changed pointers are found, in every page", arguments: seeds)
  func pages(seed: UInt64) throws {
    let state = try CheckedState(seed: seed, extraKeys: 400)
    let bytes = state.closedFile()
    var found = 0
    for start in stride(from: PageSeal.pageBytes, to: bytes.count, by: PageSeal.pageBytes) {
      let original = Array(bytes[start..<start + PageSeal.pageBytes])
      let isInterior = [2, 5].contains(original[0])
      let cells = min(max(original.bigEndian(at: 3, count: 2), 2), 500)
      for round in 0..<(isInterior || start == PageSeal.pageBytes ? 18 : 3) {
        var page = original
        let pointer = (isInterior ? 12 : 8) + 2 * state.work.below(cells - 1)
        let cell = min(page.bigEndian(at: pointer, count: 2), 4_000)
        switch round % 3 {
        case 0: for offset in 0..<2 { page.swapAt(pointer + offset, pointer + offset + 2) }
        case 1: page[state.work.below(16)] ^= 1 << state.work.below(8)
        default: page[cell + state.work.below(8)] ^= 1 << state.work.below(8)
        }
        let number = UInt32(start / PageSeal.pageBytes + 1)
        page.withUnsafeMutableBytes { _ = PageSeal().put(on: $0, number: number) }
        let copy = try CheckedState.install(bytes[..<start] + page + bytes[(start + page.count)...])
        if try compare(copy, state.work.header, "page \(number), round \(round)") { found += 1 }
      }
    }
    #expect(found > bytes.count / PageSeal.pageBytes)
  }

  @Test("A sound file with free pages, overflow pages and two pointer maps does not need SQLite's slow check")
  func soundPages() throws {
    let state = try CheckedState(seed: 1, extraKeys: 400)
    for number in 0..<8 {
      let value = Value([UInt8](repeating: 7, count: 500_000 + 997 * number))
      let put = Operation.put(key: Key("large/\(number % 5)"), value: value, wantsPrevious: false)
      try state.apply(.transaction(Transaction(success: [put])))
    }
    try state.apply(.compact(state.work.revision))
    while try state.store.deleteCompacted() {}
    var check = PageStructureCheck(checksSeals: true)
    check.add(state.closedFile())
    let connection = try Connection(StateSetup.path, vfs: state.setup.vfs, mode: .readWrite)
    #expect(try connection.pragma("freelist_count") > 100 && connection.pragma("page_count") > 900)
    let isSound = try check.finish(
      state.setup.files.open(StateSetup.path, .readOnly), roots: StateSnapshotVerifier.rootPages(connection))
    #expect(isSound)
  }
}
