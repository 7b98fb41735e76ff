import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRestore
import QuartetStorage
import QuartetSystem
import QuartetWire
import Testing

@Suite("The best history of some survivors is kept")
struct SurvivorTests {
  private let bench: Bench
  private let genesis: Genesis

  init() throws {
    bench = try Bench()
    let member = Member(
      replica: ReplicaID(1), node: try #require(NodeID("n")), store: Identifier(high: 1, low: 1), role: .voter,
      nation: .wales, supplier: "A")
    genesis = Genesis(
      cluster: Bench.cluster, epoch: 1, createdAt: .zero, featureLevel: 2,
      nodes: [.init(name: "n", nation: "wales", supplier: "A", client: "", peer: "", http: "")],
      groups: [.init(keyspace: "wales", group: Bench.group, configuration: Configuration(members: [member]))])
  }

  /// Makes a stopped node. Each entry puts a key that is named by its index and term.
  private func node(terms: [UInt64], applied: Int, isCompacted: Bool = false) throws -> String {
    var (mark, entries, random) = (LogMark.genesis(of: genesis), [Entry](), SystemRandomNumberGenerator())
    for term in terms {
      let command = Command(envelope: Envelope(), body: .put("\(mark.index + 1)/\(term)"))
      entries.append(Entry.after(mark, command, term: term, at: Int64(mark.index.rawValue + 1) * 1_000))
      mark = entries[entries.count - 1].mark
    }
    let path = bench.newPath()
    let (_, store) = try SQLiteNodeStore.open(
      directory: path, files: PosixFiles(), random: &random, options: .init(reserveBytes: 0))
    defer { store.close() }
    let file = GroupRecord.foundingFile(genesis.groups[0])
    try store.createState(Bench.group, file: file, genesis: genesis)
    let persist = Persist(
      mark: WriteMark(1), hardState: HardState(term: mark.term, votedFor: nil, suspended: false), truncateFrom: nil,
      entries: entries)
    try store.log.perform([.genesis(genesis), .write([GroupWrite(group: Bench.group, persist: persist)])])
    let state = try store.openState(Bench.group, file: file)
    defer { state.close() }
    _ = try Applier.apply(
      ApplyBatch(group: Bench.group, entries: Array(entries.prefix(applied)), resultsFrom: nil), to: state)
    if isCompacted { try store.log.perform([.cut(Bench.group, through: try state.checkpoint())]) }
    return path
  }

  private func restore(_ nodes: String..., to point: RestoreJob.RequestedRecoveryPoint = .end) throws -> (
    keys: [Key], report: RestoreJob.KeyspaceOutcome
  ) {
    let (report, state) = try bench.restore(point) { $0.nodeDirectories = nodes }
    return (try state.rows(.all, asOf: nil, limit: 99, keysOnly: true, reverse: false).map(\.key), report)
  }

  @Test("The highest last term wins, then the longest log, and only what was applied is called certain")
  func rule() throws {
    let long = try node(terms: [1, 1, 2, 2, 2], applied: 2)
    let (keys, report) = try restore(
      long, try node(terms: [1, 1, 3], applied: 1), try node(terms: [1, 1, 3, 3], applied: 0))
    #expect(keys == ["2/1", "3/1", "4/3", "5/3"] && report.certain == Revision(3) && report.revision == Revision(5))
    #expect(report.completeUntil == WallTime(milliseconds: 3_000))
    #expect(report.warnings.count == 1 && report.warnings[0].contains(long))
  }

  @Test("A log with a higher term loses if it lacks what another survivor knows to be committed")
  func committed() throws {
    let (keys, report) = try restore(try node(terms: [1, 3], applied: 1), try node(terms: [1, 2, 2], applied: 2))
    #expect(keys == ["2/1", "3/2", "4/2"] && report.certain == Revision(3))
  }

  @Test("A survivor without a state file gives its log, and no survivor is changed")
  func withoutState() throws {
    let (short, long) = (try node(terms: [1], applied: 1), try node(terms: [1, 1, 1], applied: 3))
    try LocalFiles.remove(long + "/state-wales-1.db")
    func contents() throws -> [[UInt8]] {
      try [short, long].flatMap { path in
        try LocalFiles.names(in: path).filter { $0 != "lock" }.map { try LocalFiles.contents(of: "\(path)/\($0)") }
      }
    }
    let before = try contents()
    #expect(try restore(short, long).keys.count == 3 && contents() == before)
    #expect(try restore(short, long, to: .time(WallTime(milliseconds: 3_500))).keys.count == 2)
  }

  @Test("A backup overrules the uncertain end of a log, be that shorter or longer", arguments: [1, 4])
  func withBackup(tail: Int) throws {
    let writer = try Bench.Node("wales-1", bench)
    bench.time = 1_000
    for key in ["2/1", "other", "more"] { try bench.write(.put(key), on: writer) }
    writer.backUp()
    let survivor = try node(terms: [1] + Array(repeating: 1, count: tail), applied: 1)
    let (report, state) = try bench.restore { ($0.nodeDirectories, $0.repositories) = ([survivor], [try bench.open()]) }
    #expect(state.header.setHash == writer.store.header.setHash && report.certain == writer.revision)
  }

  @Test("Survivors account for a later cluster's backups, and are refused with only an earlier cluster's")
  func otherCluster() throws {
    let survivor = try node(terms: [1, 1], applied: 2)
    let other = try Bench.Node("wales-1", in: Identifier(high: 8, low: 8), bench)
    let request = Identifier(high: 1, low: 1)
    func sources(_ job: inout RestoreJob) throws {
      (job.nodeDirectories, job.repositories) = ([survivor], [try bench.open()])
      job.now = WallTime(milliseconds: 9_000)
    }
    bench.time = 0
    try bench.write(.put("early"), on: other)
    other.backUp()
    #expect(bench.refusal(.end, sources)?.code == .contradiction)

    bench.time = 5_000
    try bench.write(.put("late"), as: request, on: other)
    other.backUp()
    for point in [RestoreJob.RequestedRecoveryPoint.end, .revision(Revision(2))] {
      let marker = try #require(try bench.restore(point, sources).state.remembered(request))
      #expect(marker == marker.undone)
    }
  }

  @Test("The survivors of a later cluster are undone if the directory of another cluster is named")
  func laterSurvivors() throws {
    let survivor = try node(terms: [1, 1], applied: 2)
    let other = try Bench.Node("wales-1", in: Identifier(high: 8, low: 8), bench)
    bench.time = 0
    try bench.write(.put("early"), on: other)
    other.backUp()
    var undone: [Key] = []
    let (report, _) = try bench.restore {
      $0.nodeDirectories = [survivor]
      $0.repositories = try BackupRepository.inSight(of: [try bench.open().directory], files: bench.mount)
      $0.undoRows = { _, rows in
        undone += rows.map(\.key)
        return []
      }
    }
    #expect(report.source == "wales-1" && undone == ["2/1", "3/1"])
  }

  @Test("An old copy with a longer, compacted log does not win against a later era")
  func longerCopy() throws {
    let copy = try node(terms: [1, 2, 2, 2, 2], applied: 5, isCompacted: true)
    let current = try node(terms: [1, Term(era: 1).rawValue], applied: 2)
    #expect(bench.refusal { $0.nodeDirectories = [copy, current] }?.code == .contradiction)
  }

  @Test("Survivors that have applied different histories are refused, and so is one that runs")
  func refused() throws {
    let nodes = [try node(terms: [1, 2], applied: 2), try node(terms: [1, 3, 3], applied: 3)]
    #expect(bench.refusal { $0.nodeDirectories = nodes }?.code == .contradiction)
    let lock = try PosixFiles().lockDirectory(nodes[0])
    defer { lock.release() }
    #expect(bench.refusal { $0.nodeDirectories = [nodes[0]] }?.description.contains("stop its node") == true)
  }
}
