import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetRig
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetRetention

/// A test archive in two in-memory directories. Its jobs run with a clock that is some days ahead of the test's
/// operations.
struct TestArchive {
  static let patience = Interval.seconds(600)

  let ward: Ward
  let files = MemoryFiles(seed: 1)
  let system = MemoryKeyspace("system")
  let key: PrivateKey
  var secrets = IndexKeys.development
  var days: Int64 = 40
  private var clusterID = Identifier.zero

  init(_ ward: Ward = Ward()) throws {
    self.ward = ward
    key = try PrivateKey()
    for directory in ["/a", "/b"] { try files.createDirectory(directory) }
  }

  var holds: LegalHoldStore { LegalHoldStore(system: system, timeout: Self.patience) }

  /// The cluster as the jobs see it, with the clock advanced by `days`. Requests through `ward` keep their own time.
  var cluster: RetentionClient {
    let now = WallTime(milliseconds: Ward.morning.hours(24 * days).milliseconds)
    let store = EncounterStore(secrets: secrets) {
      LaterKeyspace(keyspace: ward.keyspace($0), now: now, cluster: clusterID)
    }
    return RetentionClient(store.context, as: Ward.agent, timeout: Self.patience)
  }

  func storage(_ directories: [String] = ["/a", "/b"]) throws -> ArchiveStorage {
    try ArchiveStorage(directories, keys: [key], secrets: secrets, files: files)
  }

  func compact() async throws {
    for keyspace in ward.keyspaces { try await keyspace.compact(keyspace.delete(Key("none")).revision) }
  }

  @discardableResult
  func run(compacting: Bool = true, isPlan: Bool = false) async throws -> ArchiveReport {
    if compacting { try await compact() }
    var options = ArchiveOptions(age: .seconds(35 * 86_400))
    options.callsPerSecond = 100_000
    options.callsPerFile = 5
    options.isPlan = isPlan
    return try await cluster.archive(into: storage(), options)
  }

  @discardableResult
  func recall(_ call: ResourceID) async throws -> RecallReport {
    try await cluster.recall(encounter: call, from: storage(["/b"]))
  }

  func plan(erasing patient: ResourceID) async throws -> ErasurePlan {
    try await cluster.planErasure(
      of: ResourceAddress("Patient", patient, in: patient.home ?? .england), in: storage(), holds: holds)
  }

  @discardableResult
  func erase(_ patient: ResourceID, keeping kept: [ResourceID] = []) async throws -> ErasureReport {
    var plan = try await plan(erasing: patient)
    plan.kept = kept
    return try await cluster.erase(plan, reason: "review 17", from: storage(), holds: holds)
  }

  func copies(of call: ResourceID) async throws -> [ArchiveFile] {
    try storage().copies(of: #require(try await ward.encounter(call).archiveFile))
  }

  func problems(in directory: String) async throws -> [String] {
    try await cluster.verify(storage([directory])).problems
  }

  func backup(of nations: [Nation] = Nation.allCases) -> [Nation: [KeyValue]] {
    Dictionary(uniqueKeysWithValues: nations.map { ($0, ward.keyspace($0).rows) })
  }

  /// Takes the backup's nations back to its rows. A restore also gives the cluster a new id, which a revert does not.
  mutating func restore(_ backup: [Nation: [KeyValue]], isRevert: Bool = false) {
    for (nation, rows) in backup {
      ward.keyspace(nation).damage([.delete(.all, wantsPrevious: false)])
      for row in rows {
        ward.keyspace(nation).damage([.put(key: row.key, value: row.value ?? "", wantsPrevious: false)])
      }
    }
    if !isRevert { clusterID = .random() }
  }

  /// Replaces a file's bytes, or with nil removes the file.
  func overwrite(_ path: String, with bytes: [UInt8]?) throws {
    if try files.exists(path) { try files.delete(path) }
    guard let bytes else { return }
    let file = try files.open(path, .create)
    defer { file.close() }
    try file.write(bytes, at: 0)
  }

  /// The rows that a recall must restore, as text.
  func snapshot() async throws -> Set<String> {
    let passing = ["quartet-retention/", "meta/", "quartet/indexed", "quartet/writers/", "rc/", "ix/rc"]
    var lines: Set<String> = []
    for nation in Nation.allCases {
      try await cluster.scan(.all, of: nation) { rows in
        for row in rows where !passing.contains(where: { row.key.bytes.starts(with: $0.utf8) }) {
          var value = row.value?.bytes ?? []
          if Keys.requests.contains(row.key), var record = row.json {
            record.setMember("recalled", to: nil)
            value = record.serialized()
          }
          lines.insert("\(nation) \(String(decoding: row.key.bytes + [32] + value, as: UTF8.self))")
        }
      }
    }
    return lines
  }

  /// The keys of the rows, in the cluster or in any file, that hold one of the texts.
  func traces(of texts: String...) async throws -> [String] {
    var rows = ward.keyspaces.flatMap(\.rows).map { ($0.key, $0.value?.bytes ?? []) }
    try await storage().forEachName(including: []) { _, copies in
      for contents in try copies.map(storage().read) {
        rows += (contents.calls.values + [contents.others]).flatMap(\.rows).map { ($0.key.key, $0.value.value) }
      }
    }
    return rows.filter { key, value in texts.contains { (key.bytes + value).contains($0.utf8) } }
      .map { String(decoding: $0.0.bytes, as: UTF8.self) }
  }

  /// Returns the checker's faults. Notes about invariant 9 are dropped, because they arise only from the jobs' clock
  /// being ahead.
  func faults(withNotes: Bool = false) async throws -> [String] {
    let found = try await ward.desk(secrets).check(timeout: Self.patience).faults
    return found.filter { !$0.isNote || withNotes && $0.rule != 9 }.map { "\($0)" }
  }

  /// Runs the job, and simulates a crash after `commits` transactions. Returns true if the job finished before the
  /// crash.
  func killed(after commits: Int, _ job: () async throws -> Void) async throws -> Bool {
    try await ward.dying(after: commits) { _ in
      do { try await job() } catch {
        let cause = (error as? JobInterruptedError)?.cause ?? error
        throw cause is QuartetError ? EncounterError(.unavailable, "killed") : cause
      }
    }
  }
}

struct LaterKeyspace: ChangeSource {
  let keyspace: MemoryKeyspace
  let now: WallTime
  let cluster: Identifier

  var name: String { keyspace.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    var reply = try await keyspace.read(query, options: options)
    reply.origin.clusterTime = now
    return reply
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions) async throws(QuartetError)
    -> StaleReply<ReadResult.Value>
  {
    try await keyspace.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await keyspace.write(command, options: options)
  }

  func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    var reply = try await keyspace.changes(query, options: options)
    reply.origin.cluster = cluster
    return reply
  }
}

extension Ward {
  func deliverMessages() async throws {
    for nation in Nation.allCases {
      for channel in [OutboxChannel.postEvent, .prescriptions] {
        for waiting in try await store.outbox(channel, of: nation, before: Self.now, timeout: TestArchive.patience) {
          let claim = try await run(ClaimMessage(waiting.message, holder: "sender"), at: Self.morning.hours(24))
          try await run(AcknowledgeMessage(waiting.message, lease: claim.lease), at: Self.morning.hours(24))
        }
      }
    }
  }

  func end(_ call: ResourceID) async throws {
    try await run(CloseEncounter(call, outcome: Self.triage, message: .send(to: ["A83008"])))
    try await deliverMessages()
  }

  func endedCall(of patient: ResourceID) async throws -> ResourceID {
    let call = try await call(of: patient)
    try await end(call)
    return call
  }

  func finding(
    _ type: String = "Observation", of patient: ResourceID, in call: ResourceID, with members: JSONValue = [:]
  ) -> SaveResources {
    let json: JSONValue = [
      "resourceType": .string(type), "subject": .patient(patient), "encounter": .reference("Encounter", call),
    ]
    return SaveResources(at: .england, [.init(AnyResource(json).with(members).json)])
  }

  /// An ended call with a handover and a booking in other nations, a prescription, an allergy, a finding and a read.
  func fullCall(of patient: ResourceID, serial: String = "ab 123") async throws -> ResourceID {
    let call = try await call(of: patient)
    let asking = RequestAmbulance(
      for: call, from: Self.ambulance, priority(.england, "C2"), at: R4.Location("by the bandstand"))
    let aid = MutualAid(try #require(try await run(asking).task), to: Self.welsh, reason: "nearer")
    try await run(StandDown(store.mutualAid(aid, as: request()).result.id, reason: "better now"))
    try await run(BookAppointment(slot(.scotland), for: call))
    let item = try await run(IssuePrescription(for: call, number: serial, .paper, [Self.item], to: "FA001")).resources[
      0
    ].id
    try await run(RecordDispense(item, by: "FA001"))
    try await run(RecordAllergy(Self.allergy, of: patient, in: call))
    try await run(finding(of: patient, in: call))
    try await end(call)
    try await noteRead(of: .patient(patient, near: .england))
    return call
  }

  func noteRead(of subject: Access.Subject) async throws {
    let log = AccessLog(EncounterStore(clock: { Ward.morning }) { keyspace($0) })
    log.note(Access(to: subject, by: Self.agent, shown: "something"))
    try await log.flush(timeout: TestArchive.patience)
  }

  /// Runs `work` once, just before the first transaction that deletes a row under the prefix.
  func beforeDeleting(
    _ prefix: String, in nation: Nation = .england, _ work: @escaping @Sendable () async throws -> Void
  ) {
    let keyspace = keyspace(nation)
    keyspace.intercept { call in
      guard case .write(.transaction(let transaction)) = call else { return .normal }
      for case .delete(let range, _) in transaction.success where range.start.bytes.starts(with: prefix.utf8) {
        keyspace.intercept(nil)
        do { try await work() } catch { Issue.record(error) }
        break
      }
      return .normal
    }
  }

  func count(_ prefix: String) -> Int { keyspaces.flatMap(\.rows).count { $0.key.bytes.starts(with: prefix.utf8) } }
}
