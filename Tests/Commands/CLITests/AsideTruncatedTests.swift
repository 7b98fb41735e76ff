import Glibc
import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetSystem
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetCLI

/// Each test has a node store that has truncated three commands from its log. It stays open, as in a running node.
@Suite("quartet aside with truncated commands")
struct AsideTruncatedTests {
  private let directory: TemporaryDirectory
  private let store: SQLiteNodeStore
  private let id: String
  private var file: String { "\(directory.path)/truncated-1-\(id)" }
  private var out: String { directory.path + "/out" }

  init() throws {
    directory = try TemporaryDirectory()
    var random = SplitMix64(seed: 1)
    store = try SQLiteNodeStore.open(
      directory: directory.path, files: PosixFiles(), random: &random, options: .init(reserveBytes: 0)
    ).1
    let group = GroupID(1)
    let member = Member(
      replica: ReplicaID(1), node: NodeID("a")!, store: Identifier(high: 1, low: 1), role: .voter, nation: .wales,
      supplier: "s")
    let genesis = Genesis(
      cluster: Identifier(high: 1, low: 2), epoch: 1, createdAt: .zero, featureLevel: 4,
      nodes: [ClusterMap.Node(name: "a", nation: "wales", supplier: "s", client: "", peer: "", http: "")],
      groups: [.init(keyspace: "northern-ireland", group: group, configuration: Configuration(members: [member]))])
    let transaction = Transaction(
      compares: [Compare(key: Key("call"), relation: .equal, target: .version(0))],
      success: [.put(key: Key("call"), value: "to Derry", wantsPrevious: false)],
      failure: [
        .delete(KeyRange(only: Key([0xFF])), wantsPrevious: false),
        .delete(KeyRange(prefix: Key("a")), wantsPrevious: false),
      ])
    let payloads = [CommandBody.transaction(transaction), .closeSession].map {
      LoggedCommand.payload(of: Command(envelope: Envelope(), body: $0).bytes, by: ProvenWriter(name: "desk"))
    }
    var last = LogMark.genesis(of: genesis)
    let entries = (payloads + [[9]]).map { payload in
      let header = EntryHeader(
        epoch: 1, group: group, term: Term(2), index: last.index + 1, kind: .command, logTime: .zero, wallTime: .zero,
        previousHash: last.hash, featureLevel: 4)
      let entry = Entry(header: header, payload: payload)
      last = entry.mark
      return entry
    }
    id = "northern-ireland-2-4-\(last.hash.description.prefix(8))"
    try store.log.perform([.genesis(genesis)])
    for entries in [entries, []] {
      let persist = Persist(mark: WriteMark(1), hardState: nil, truncateFrom: LogIndex(2), entries: entries)
      try store.log.perform([.write([GroupWrite(group: group, persist: persist)])])
    }
  }

  private func run(_ words: String...) -> (exit: ExitCode, output: String, errors: String) {
    let noHistories = AsideEngine(
      list: { _ in [] }, changes: { _, _, _ in }, noteExport: { _, _, _ in }, discard: { _, _, _ in })
    let recorder = Recorder()
    let exit = CommandLineTool.run(
      ["aside"] + words + ["--data", directory.path],
      engine: Engine(startNode: { _ in throw NotHere() }, aside: noHistories), console: recorder.console)
    return (exit, recorder.output, recorder.errors)
  }

  private func lines(_ path: String) throws -> [String] {
    String(decoding: try LocalFiles.contents(of: path), as: UTF8.self).split(separator: "\n").map(String.init)
  }

  @Test("lists them with --all, so that existing programs see only acknowledged writes")
  func list() {
    #expect(run("list", "--json").output == "[]\n")
    #expect(run("list").output.contains("1 set of truncated commands, perhaps never acknowledged"))
    #expect(
      run("list", "--all").output == """
        \(id): 3 commands of 'northern-ireland' (2 to 4), perhaps never acknowledged, \
        last proposed at 1970-01-01T00:00:00Z, not exported

        """)
    let json = run("list", "--all", "--json").output
    #expect(json.contains(id) && json.contains(#""status": "perhaps never acknowledged""#))
  }

  @Test("exports what each would have written, and only the owner can read either file")
  func export() throws {
    #expect(run("export", id, "--out", out, "--json").output.contains(#""commands": 3"#))
    let common = #""term":2,"proposed":"1970-01-01T00:00:00Z","status":"perhaps never acknowledged""#
    #expect(
      try lines(out) == [
        """
        {"index":2,\(common),"writer":"desk","command":"transaction",\
        "compare":[{"key":"call","is":"equal","version":0}],\
        "success":[{"key":"call","value":"to Derry","deleted":false}],\
        "failure":[{"key_base64":"/w==","deleted":true},{"key":"a","end":"b","deleted":true}]}
        """,
        #"{"index":3,\#(common),"writer":"desk","command":"close-session"}"#,
        #"{"index":4,\#(common),"command":"unknown","payload_base64":"CQ=="}"#,
      ])
    for path in [out, file] {
      var status = stat()
      #expect(stat(path, &status) == 0 && status.st_mode & 0o777 == 0o600)
    }
  }

  @Test("discards them only after an export, and records who did")
  func discard() throws {
    #expect(run("discard", id, "--by", "A. Jones", "--reason", "retried").exit == .notApplied)
    #expect(run("export", id, "--out", out).exit == .ok)
    #expect(run("discard", id, "--by", "A. Jones", "--reason", "retried").exit == .ok)
    #expect(!LocalFiles.exists(file))
    #expect(try lines("\(directory.path)/aside-\(id).discarded")[0].hasSuffix("discarded by A. Jones"))
    #expect(run("list", "--all").output == "this node has set nothing aside\n")
  }

  // The last record has 118 bytes.
  @Test("exports the readable part of a damaged file, and fails", arguments: [1, 118])
  func damaged(lostBytes: Int) throws {
    try LocalFiles.replace(file, with: Array(try LocalFiles.contents(of: file).dropLast(lostBytes)))
    #expect(run("list", "--all").output.contains("corrupt"))
    let done = run("export", id, "--out", out)
    #expect(done.exit == .storage && done.errors.contains("2 commands"))
    #expect(try lines(out).count == 2)
    #expect(run("discard", id, "--by", "A. Jones", "--reason", "damaged").exit == .ok)
  }
}
