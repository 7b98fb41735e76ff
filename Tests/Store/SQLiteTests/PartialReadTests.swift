import CQuartetSQLite
import QuartetBase
import QuartetRig
import Testing

@testable import QuartetSQLite

/// Calls the VFS as SQLite 3.45.0 to 3.47.0 do for overflow pages, so that the tests hold with any installed version.
@Suite("Reads of part of a page")
struct PartialReadTests {
  private let files = MemoryFiles()
  private let connection: Connection

  init() throws {
    let vfs = try VFS.register(name: "partial-\(UInt64.random(in: 0 ... .max))", files: files, sealsPages: true)
    connection = try Connection("/a.db", vfs: vfs, mode: .create)
    var reserved = Int32(PageSeal.bytes)
    sqlite3_file_control(connection.handle, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved)
    try connection.execute("CREATE TABLE t(v); INSERT INTO t VALUES(randomblob(30000))")
  }

  private func read(_ range: Range<Int>) throws -> (code: Int32, bytes: [UInt8]) {
    var file: UnsafeMutablePointer<sqlite3_file>?
    sqlite3_file_control(connection.handle, "main", SQLITE_FCNTL_FILE_POINTER, &file)
    let methods = try #require(file?.pointee.pMethods)
    var bytes = [UInt8](repeating: 0xEE, count: range.count)
    return (methods.pointee.xRead(file, &bytes, Int32(range.count), Int64(range.lowerBound)), bytes)
  }

  @Test("A read gives the stored bytes, and fails exactly if it touches a page with a flipped bit", arguments: 0..<4)
  func flippedBit(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let page = PageSeal.pageBytes
    let stored = try files.contents(of: "/a.db", limit: 1 << 20)
    let flipped = Int.random(in: page..<stored.count, using: &random)
    try files.open("/a.db", .readWrite).write([stored[flipped] ^ 1], at: Int64(flipped))
    for _ in 0..<200 {
      let start = Int.random(in: page..<stored.count, using: &random)
      let range = start..<min(start + Int.random(in: 1...2 * page, using: &random), stored.count)
      let (code, bytes) = try read(range)
      if (start / page...(range.upperBound - 1) / page).contains(flipped / page) {
        #expect(code == Code.ioData)
      } else {
        #expect(code == SQLITE_OK && bytes == Array(stored[range]))
      }
    }
  }

  @Test("A read beyond the end of the file is short, and filled with zeros")
  func beyondTheEnd() throws {
    let stored = try files.contents(of: "/a.db", limit: 1 << 20)
    let (code, bytes) = try read(stored.count - 2..<stored.count + 3)
    #expect(code == Code.ioShortRead && bytes == stored.suffix(2) + [0, 0, 0])
  }
}
