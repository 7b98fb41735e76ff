import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetRaft
import QuartetReplica
import QuartetRestore
import QuartetRig
import QuartetSQLite
import QuartetStorage
import QuartetSystem
import QuartetTestSupport
import Synchronization
import Testing

/// A fixture for backup tests: real state files of `wales`, a repository on a disk that can fail, and a backup key.
final class Bench {
  static let group = GroupID(4)
  static let cluster = Identifier(high: 7, low: 7)
  static let repository = "/repository"

  let directory: TemporaryDirectory
  let key: PrivateKey
  let mount = Mount()
  /// The disk of a ``BenchCluster``'s states. It is in memory, because syncs would take most of a test's time.
  let states = MemoryFiles()
  var disk: MemoryFiles {
    get { mount.disk }
    set { mount.state.withLock { $0.disk = newValue } }
  }
  /// The wall time in milliseconds. It advances by one second with every entry.
  var time: Int64 = 1_800_000_000_000
  var notes: [String] = []
  private var count = 0

  init() throws {
    directory = try TemporaryDirectory()
    let pair = try EncryptionRecipients.makePair()
    key = pair.key
    try LocalFiles.replace(directory.path + "/backup.pem", with: pair.certificate.pem)
    try disk.createDirectory(Self.repository)
    try states.createDirectory(directory.path)
  }

  func newPath() -> String {
    count += 1
    return "\(directory.path)/\(count)"
  }

  /// One replica, with the thread that backs it up.
  final class Node {
    unowned let bench: Bench
    let name: String
    let keyspace: String
    let cluster: Identifier
    /// The path of the certificate to which the writer encrypts.
    var certificate: String
    let level: UInt16
    let store: SQLiteStateStore
    let reader: any RowExporter
    var writer: BackupWriter?
    var progress = BackupPace.Progress()
    var problem = ""
    /// How far the backup writer's clock is ahead, in milliseconds.
    var clockError: Int64 = 0
    /// The saved state with which the next backup writer starts.
    private var memory = SavedBackupProgress()
    /// The set hash at each revision.
    var hashes: [Revision: Digest] = [:]

    /// - Parameter state: the path of a restored state to go on from.
    init(
      _ name: String, of keyspace: String = "wales", in cluster: Identifier = Bench.cluster, state: String? = nil,
      on files: any Files = PosixFiles(), level: UInt16 = 2, _ bench: Bench
    ) throws {
      (self.bench, self.name, self.level) = (bench, name, level)
      (self.keyspace, self.cluster, certificate) = (keyspace, cluster, bench.directory.path + "/backup.pem")
      let path = state ?? bench.newPath()
      let vfs = try VFS.sealing(files)
      let header = StateHeader(
        applied: 1, appliedTerm: 1, base: 0, logTime: .zero, compacted: .zero, chainHead: .zero, setHash: .zero,
        liveKeys: 0, liveBytes: 0, sessions: 0, remembered: 0, featureLevel: level, configuration: [],
        configurationIndex: 1, entryHash: .zero)
      if state == nil { try StateFile.create(path: path, header: header, files: files, vfs: vfs) }
      store = try SQLiteStateStore.open(path: path, files: files, vfs: vfs)
      reader = try #require(try store.makeReader() as? any RowExporter)
    }

    var revision: Revision { store.header.revision }

    func apply(_ command: Command) throws {
      let entry = Entry.after(store.header.mark, command, level: level, at: bench.time)
      _ = try Applier.apply(ApplyBatch(group: Bench.group, entries: [entry], resultsFrom: nil), to: store)
      hashes[revision] = store.header.setHash
    }

    /// Runs the backup writer until it has no backlog, or a step fails.
    func backUp(_ renewal: BackupPace.FullBackupReason? = nil, steps: Int = .max, isDue: Bool = true) {
      var setting = BackupWriter.WriterConfiguration(
        repository: Bench.repository, cluster: cluster, writer: "\(name).0"
      ) {
        [unowned self] _ in [certificate]
      }
      setting.fileBytes = 1
      setting.clock = { [unowned self] in
        (Moment(nanoseconds: bench.time), WallTime(milliseconds: bench.time + clockError))
      }
      setting.note = { [unowned bench] in bench.notes.append($0) }
      let writer = writer ?? BackupWriter(setting, files: bench.mount, memory: memory)
      memory = SavedBackupProgress()
      self.writer = writer
      var task = BackupPace.Task(BackupPace.ReplicaSource(group: Bench.group, keyspace: keyspace))
      (task.renewal, task.isDue) = (renewal, isDue)
      for _ in 0..<steps {
        bench.time += 1
        task.source.asOf = Moment(nanoseconds: bench.time)
        let result = writer.step([task]) { _ in reader }
        (progress, problem, task.renewal) = (result.progress[Bench.group] ?? progress, result.problem, nil)
        guard problem.isEmpty, progress.hasBacklog || progress.isCopying else { return }
      }
    }

    /// Restarts the backup writer, passing its state on through a file. To lose that state, set `writer` to nil
    /// instead.
    func restart() {
      guard let writer else { return }
      let disk = MemoryFiles()
      #expect(throws: Never.self) {
        try disk.createDirectory("/data")
        try writer.memory.write(to: "/data", disk)
      }
      memory = SavedBackupProgress(readFrom: "/data", disk)
      self.writer = nil
    }

    func sweep(through limit: Revision = Revision(.max)) throws { while try store.deleteCompacted(through: limit) {} }
  }

  /// Applies one command on all nodes.
  func write(_ body: CommandBody, as request: Identifier = .zero, on nodes: Node...) throws {
    time += 1_000
    let envelope = Envelope(request: request, keepFor: request.isZero ? .zero : .seconds(3_600))
    for node in nodes { try node.apply(Command(envelope: envelope, body: body)) }
  }

  func open() throws -> BackupRepository {
    try #require(try BackupRepository.all(in: Self.repository, files: mount).first)
  }
  func verify(keys: [PrivateKey] = []) throws -> BackupRepository.FileVerificationResult {
    try open().verify(["wales"], keys: keys) { _ in }
  }
  var rowFiles: [String] { disk.paths.filter { $0.hasSuffix(".rows") } }

  func restore(
    _ point: RestoreJob.RequestedRecoveryPoint = .end, _ change: (inout RestoreJob) throws -> Void = { _ in }
  ) throws -> (
    report: RestoreJob.KeyspaceOutcome, state: SQLiteStateStore
  ) {
    var restoring = RestoreJob()
    (restoring.keys, restoring.points) = ([key], ["wales": point])
    restoring.now = WallTime(milliseconds: time)
    try change(&restoring)
    if restoring.nodeDirectories.isEmpty, restoring.repositories.isEmpty { restoring.repositories = [try open()] }
    let (target, files) = (newPath(), PosixFiles())
    try files.createDirectory(target)
    let report = try #require(try restoring.run(in: target).reports.first { $0.keyspace == "wales" })
    let path = "\(target)/\(RestoreJob.fileName("wales"))"
    return (report, try SQLiteStateStore.open(path: path, files: files, vfs: try VFS.sealing(files)))
  }

  func refusal(
    _ point: RestoreJob.RequestedRecoveryPoint = .end, _ change: (inout RestoreJob) throws -> Void = { _ in }
  )
    -> ArchiveError?
  {
    do { _ = try restore(point, change) } catch { return error as? ArchiveError }
    return nil
  }
}

extension CommandBody {
  static func put(_ keys: String..., value: String = "v") -> CommandBody {
    .transaction(
      Transaction(success: keys.map { .put(key: Key($0), value: Value(Array(value.utf8)), wantsPrevious: false) }))
  }

  static func delete(_ prefix: String) -> CommandBody {
    .transaction(Transaction(success: [.delete(KeyRange(prefix: Key(prefix)), wantsPrevious: false)]))
  }
}

extension StateHeader {
  var mark: LogMark { LogMark(index: LogIndex(applied), term: Term(appliedTerm), hash: entryHash, logTime: logTime) }
}

extension Entry {
  static func after(_ mark: LogMark, _ command: Command, term: UInt64 = 1, level: UInt16 = 2, at time: Int64) -> Entry {
    let header = EntryHeader(
      epoch: 1, group: Bench.group, term: Term(term), index: mark.index + 1, kind: .command,
      logTime: mark.logTime + .seconds(1), wallTime: WallTime(milliseconds: time), previousHash: mark.hash,
      featureLevel: level)
    return Entry(header: header, payload: command.bytes)
  }
}
