import Glibc
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetWire
import Testing

@Suite("What a node set aside, read by another process")
struct AsideBesideNodeTests {
  private final class Directory {
    let path: String

    init() throws {
      var template = Array("/tmp/quartet-aside-XXXXXX".utf8CString)
      path = try #require(mkdtemp(&template).map { String(cString: $0) })
    }

    deinit {
      let files = PosixFiles()
      for name in (try? files.list(path)) ?? [] { try? files.delete(path + "/" + name) }
      rmdir(path)
    }
  }

  /// The node has set the state file aside, but one of its readers still has it open and holds SQLite's locks.
  @Test("is listed, read and discarded while the node has it open")
  func besideNode() throws {
    let directory = try Directory()
    var random = SystemRandomNumberGenerator()
    let (_, store) = try SQLiteNodeStore.open(
      directory: directory.path, files: PosixFiles(), random: &random, options: .init(reserveBytes: 0))
    defer { store.close() }
    let history = try GivenUp(in: store)
    let node = try store.openState(GivenUp.group, file: GivenUp.old)
    let reader = try node.makeReader()
    _ = try reader.header()
    node.close()
    try store.log.perform(history.operations)
    try store.keep(history.aside)

    let files = AsideDirectory(readingBesideNode: directory.path)
    #expect(try files.list() == [history.aside])
    var rows: [StateRow] = []
    try files.changes(of: history.aside) { rows.append($0) }
    #expect(rows.map(\.key) == Array(GivenUp.keys[1...]))
    #expect(rows.last?.value?.bytes == [0, 0xFE, 4])
    try files.discard(history.aside, "by A. Jones")
    #expect(try files.list() == [])
    #expect(try store.setAside() == [])
    withExtendedLifetime(reader) {}
  }
}
