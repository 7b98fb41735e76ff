import Glibc
import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetWire
import Synchronization
import Testing

@testable import QuartetCLI

/// A fake of the files of a node that has set aside one divergent history.
private final class KeepingNode: Sendable {
  private struct State: Sendable {
    var export: String?
    var discarded: String?
  }
  private let state = Mutex(State())
  let rows: [StateRow]

  init(rows: [StateRow] = plainRows) { self.rows = rows }

  static let plainRows = [
    StateRow(
      revision: Revision(328), ordinal: 0, key: Key("call/1"), value: Value(Array("to Leeds".utf8)),
      createRevision: Revision(328), version: 1),
    StateRow(
      revision: Revision(329), ordinal: 0, key: Key([0xFF, 0]), value: Value([0, 0xFE]), createRevision: Revision(329),
      version: 1),
    StateRow(
      revision: Revision(330), ordinal: 0, key: Key("call/1"), value: nil, createRevision: .zero, version: 0),
  ]

  var discarded: String? { state.withLock { $0.discarded } }

  var engine: Engine {
    Engine(
      startNode: { _ in throw NotHere() },
      aside: AsideEngine(
        list: { _ in
          self.state.withLock { state in
            state.discarded != nil
              ? []
              : [
                AsideHistory(
                  id: "england-330", keyspace: "england", from: 328, through: 330, keys: 2,
                  at: WallTime(milliseconds: 1_798_000_000_000), export: state.export)
              ]
          }
        },
        changes: { _, _, body in for row in self.rows { try body(row) } },
        noteExport: { _, _, text in self.state.withLock { $0.export = text } },
        discard: { _, _, text in self.state.withLock { $0.discarded = text } }))
  }

  func run(_ words: String...) -> (exit: ExitCode, output: String, errors: String) {
    let recorder = Recorder()
    let exit = CommandLineTool.run(["aside"] + words, engine: engine, console: recorder.console)
    return (exit, recorder.output, recorder.errors)
  }
}

@Suite("quartet aside")
struct AsideCommandTests {
  private func data() throws -> TemporaryDirectory {
    let directory = try TemporaryDirectory()
    try LocalFiles.replace(directory.path + "/raft.db", with: [])
    return directory
  }

  @Test("decrypts a copy of the files with the right key file, and otherwise warns", arguments: ["6", "7", nil])
  func encrypted(dataKey: String?) throws {
    func keyFile(_ dataKey: String) -> [UInt8] {
      let names = Nation.allCases.map(\.description) + ["demographics"]
      let start = String(repeating: "0123456789abcdef", count: 4).dropLast()
      let keys = names.enumerated().map { #""\#($1)":"\#(start)\#($0)""# }.joined(separator: ",")
      return Array(#"{\#(keys),"data":["\#(start)\#(dataKey)"]}"#.utf8)
    }
    var row = KeepingNode.plainRows[0]
    row.value = RowCipher(try IndexKeys(file: keyFile("6")), of: .england).stored(
      Array("Leeds".utf8), at: row.key, like: nil)
    let (node, directory) = (KeepingNode(rows: [row]), try TemporaryDirectory())
    let (out, keys) = (directory.path + "/out", directory.path + "/keys")
    try LocalFiles.replace(directory.path + "/aside-england-330.db", with: [])
    try LocalFiles.replace(keys, with: keyFile(dataKey ?? ""))
    let done =
      dataKey == nil
      ? node.run("export", "england-330", "--data", directory.path, "--out", out)
      : node.run("export", "england-330", "--data", directory.path, "--out", out, "--index-keys", keys)
    #expect(done.exit == .ok && done.errors.contains("still encrypted") == (dataKey != "6"))
    #expect(
      String(decoding: try LocalFiles.contents(of: directory.path + "/out"), as: UTF8.self).contains("Leeds")
        == (dataKey == "6"))
  }

  @Test("names what a node keeps, and what it would need to know")
  func list() throws {
    let (node, directory) = (KeepingNode(), try data())
    let shown = node.run("list", "--data", directory.path)
    #expect(
      shown.output
        == "england-330: 3 acknowledged entries of 'england' (328 to 330, 2 keys), since 2026-12-23T04:26:40Z, not exported\n"
    )
    let json = node.run("list", "--data", directory.path, "--json")
    #expect(json.output.contains("\"through\": 330"))
    #expect(node.run("list").exit == .usage)
    let elsewhere = node.run("list", "--data", "/tmp")
    #expect(elsewhere.exit == .usage && elsewhere.errors.contains("raft.db"))
    #expect(node.run("export", "wales-1", "--data", directory.path, "--out", "x").errors.contains("england-330"))
  }

  @Test("exports every change as a line that anybody can read, to a new file that only its owner can")
  func export() throws {
    let (node, directory) = (KeepingNode(), try data())
    let path = directory.path + "/out.ndjson"
    let done = node.run("export", "england-330", "--data", directory.path, "--out", path)
    #expect(done.exit == .ok && done.output.hasPrefix("3 changes of england-330"))
    let lines = String(decoding: try LocalFiles.contents(of: path), as: UTF8.self).split(separator: "\n")
    #expect(
      lines == [
        #"{"revision":328,"key":"call/1","value":"to Leeds","deleted":false}"#,
        #"{"revision":329,"key_base64":"/wA=","value_base64":"AP4=","deleted":false}"#,
        #"{"revision":330,"key":"call/1","deleted":true}"#,
      ])
    var status = stat()
    #expect(stat(path, &status) == 0 && status.st_mode & 0o777 == 0o600)
    #expect(node.run("export", "england-330", "--data", directory.path, "--out", path).exit == .usage)
    #expect(try LocalFiles.contents(of: path).count > 100)
  }

  @Test("discards only what was exported, and writes down who wanted it and why")
  func discard() throws {
    let (node, directory) = (KeepingNode(), try data())
    let words = ["--data", directory.path]
    func discard(_ more: String...) -> (exit: ExitCode, output: String, errors: String) {
      let recorder = Recorder()
      let exit = CommandLineTool.run(
        ["aside", "discard", "england-330"] + words + more, engine: node.engine, console: recorder.console)
      return (exit, recorder.output, recorder.errors)
    }
    #expect(discard("--by", "A. Jones").exit == .usage)
    #expect(discard("--by", " ", "--reason", "entered by hand").exit == .usage)
    let early = discard("--by", "A. Jones", "--reason", "entered by hand")
    #expect(early.exit == .notApplied && early.errors.contains("aside export england-330"))
    #expect(node.discarded == nil)
    _ = node.run("export", "england-330", "--data", directory.path, "--out", directory.path + "/out")
    #expect(discard("--by", "A. Jones", "--reason", "entered\nby hand").exit == .ok)
    let note = try #require(node.discarded)
    #expect(note.contains("discarded by A. Jones\nreason: entered by hand\n"))
    #expect(note.contains("3 changes to \(directory.path)/out"))
  }
}
