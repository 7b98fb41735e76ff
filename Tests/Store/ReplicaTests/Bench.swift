import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRig
import QuartetStorage
import Testing
import QuartetWire

@testable import QuartetReplica

/// One node's replicas with a store in memory, fed by hand: replica 1 of three of one group. What it sends to peers is
/// kept to be looked at; its disks are carried out at once, or when the test says so.
final class Bench {
  static let group = GroupID(2)
  static let nodes = [NodeID("england-1")!, NodeID("scotland-1")!, NodeID("wales-1")!]

  let store = MemoryNodeStore()
  let genesis: Genesis
  private(set) var worker: StateWorker
  var replicas: Replicas
  private(set) var now = Moment(nanoseconds: 1_000_000_000)
  /// Finished operations of the log are told at once.
  var tellsLog = true
  private var logDone: [UInt64] = []

  private(set) var frames: [(node: NodeID, frame: PeerFrame)] = []
  var replies: [ClientReply] = []
  private(set) var logged: [LogOperation] = []
  private(set) var notes: [ReplicaNote] = []
  var probes: [ClientProbe] = []
  private(set) var slowedConnections: Set<UInt64> = []
  /// Reads are answered at once; else they wait in ``reads`` for the test to do so.
  var readsAtOnce = false
  private(set) var reads: [ReadJob] = []
  /// How much time passes while a batch is applied.
  var applyTime = Interval.zero
  /// Entries are read from the log at once; else the questions wait in ``loads``.
  var loadsAtOnce = true
  private(set) var loads: [LogLoad] = []

  static func member(_ number: UInt64, _ store: Identifier, supplier: String? = nil, nation: Nation = .wales) -> Member {
    Member(
      replica: ReplicaID(number), node: nodes[Int(number) - 1], store: store, role: .voter, nation: nation,
      supplier: supplier ?? "S\(number)")
  }

  static func storeID(_ number: UInt64) -> Identifier { Identifier(high: 100 + number, low: 0) }

  let lowSpaceBytes: UInt64

  private let followerRest: Interval
  private let trustsClock: Bool

  /// - Parameter followerRest: unless a test is about it, entries are applied at once.
  init(
    lowSpaceBytes: UInt64 = 0, followerRest: Interval = .zero, level: UInt16 = Versions.featureLevel,
    suppliers: [String] = ["S1", "S2", "S3"], trustsClock: Bool = true, nations: [Nation] = [.wales, .wales, .wales]
  ) throws {
    self.trustsClock = trustsClock
    self.lowSpaceBytes = lowSpaceBytes
    self.followerRest = followerRest
    var random = SplitMix64(seed: 7)
    let empty = store.open(random: &random)
    genesis = Genesis(
      cluster: Identifier(high: 1, low: 1), epoch: 1, createdAt: .zero, featureLevel: level,
      nodes: Self.nodes.indices.map { place in
        ClusterMap.Node(
          name: Self.nodes[place].name, nation: nations[place].description, supplier: suppliers[place], client: "",
          peer: "", http: "")
      },
      groups: [
        Genesis.Group(
          keyspace: "england", group: Self.group,
          configuration: Configuration(members: [
            Self.member(1, empty.store, supplier: suppliers[0], nation: nations[0]),
            Self.member(2, Self.storeID(2), supplier: suppliers[1], nation: nations[1]),
            Self.member(3, Self.storeID(3), supplier: suppliers[2], nation: nations[2]),
          ]))
      ])
    try Self.found(store, genesis)
    (replicas, worker) = try Self.start(store, lowSpaceBytes, followerRest, trustsClock, at: now)
    greetPeers()
    answerQuestions()
  }

  static func found(_ store: MemoryNodeStore, _ genesis: Genesis) throws {
    for group in genesis.groups {
      try store.createState(group.group, file: GroupRecord.foundingFile(group), genesis: genesis)
    }
    try store.log.perform([.genesis(genesis)])
  }

  private static func start(
    _ store: MemoryNodeStore, _ lowSpaceBytes: UInt64, _ followerRest: Interval, _ trustsClock: Bool, at now: Moment
  ) throws -> (Replicas, StateWorker) {
    var random = SplitMix64(seed: 9)
    var record = store.open(random: &random)
    // As in a cluster whose upgrade is being finished, so that tests can count terms from 1.
    if record.groups[0].snapshot.configurationIndex == .genesis { record.groups[0].snapshot.configuration.era = 0 }
    let states = try store.openStates(of: record.groups)
    var configuration = ReplicaConfiguration(
      node: nodes[0], nation: .england, supplier: "S1", lowSpaceBytes: lowSpaceBytes, nodes: [])
    configuration.scrubPause = nil
    configuration.timing.trustsClock = trustsClock
    configuration.followerRest = followerRest
    let replicas = Replicas(
      record, states: states.map(\.store.header), damage: states.map(\.store.damage), configuration: configuration,
      seed: 3, at: now)
    return (replicas, StateWorker(store, states: states))
  }

  /// The process ends without warning and starts again.
  /// - Parameters:
  ///   - isAnswered: whether the peers answer its questions at once.
  ///   - last: where their logs end, in term 2.
  func restart(isAnswered: Bool = true, last: UInt64 = 1) throws {
    store.powerLoss()
    logDone = []
    (replicas, worker) = try Self.start(store, lowSpaceBytes, followerRest, trustsClock, at: now)
    for number in UInt64(2)...3 { greet(number, last: last) }
    if isAnswered { answerQuestions() }
  }

  private func greetPeers() {
    for number in UInt64(2)...3 { greet(number) }
  }

  /// The peers tell that they are no further than this node, so that it takes part.
  func answerQuestions() {
    let standing = Standing(
      last: EntryID(index: .genesis, term: .zero), told: nil, isRejoining: false, configurations: [])
    for number in UInt64(2)...3 { receive(from: number, term: 1, .standing(standing)) }
    forgetFrames()
  }

  func greet(
    _ number: UInt64, electionMin: Interval = .milliseconds(300), last: UInt64 = 1, term: UInt64 = 2,
    versions: ClosedRange<UInt16> = Versions.protocolRange
  ) {
    let hello = PeerHello(
      versions: versions, featureLevel: Versions.featureLevel, cluster: genesis.cluster, epoch: 1,
      node: Self.nodes[Int(number) - 1], store: Self.storeID(number), bootCount: 1,
      nonce: Identifier(high: number, low: 1), electionMin: electionMin, callee: Self.nodes[0],
      logs: [PeerHello.LogEnd(group: Self.group, last: EntryID(index: LogIndex(last), term: Term(last > 1 ? term : 1)))])
    feed(.greeted(LinkID(number), hello))
  }

  // MARK: Events

  func feed(_ event: ReplicaEvent) {
    var effects: [ReplicaEffect] = []
    replicas.handle(event, at: now, into: &effects)
    endTurn(&effects)
  }

  /// Calls what only other code of the replica calls.
  func call(_ body: (inout Replicas, Moment, inout [ReplicaEffect]) -> Void) {
    var effects: [ReplicaEffect] = []
    body(&replicas, now, &effects)
    endTurn(&effects)
  }

  func wait(_ interval: Interval) {
    now = now + interval
    feed(.tick)
  }

  func receive(from number: UInt64, term: UInt64, _ body: Message.Body) {
    let message = Message(from: ReplicaID(number), to: ReplicaID(1), term: Term(term), body: body)
    feed(.received(LinkID(number), .messages([GroupMessage(group: Self.group, message: message)])))
  }

  func receive(from number: UInt64, transfer: UInt64, _ body: SnapshotFrame.Body) {
    let frame = SnapshotFrame(
      group: Self.group, from: ReplicaID(number), to: ReplicaID(1), transfer: transfer, body: body)
    feed(.received(LinkID(number), .snapshot(frame)))
  }

  /// Tells what the log has done meanwhile.
  func tellLog() {
    let done = logDone
    logDone = []
    for sequence in done { feed(.logDone(sequence: sequence)) }
  }

  /// Carries out the oldest waiting read, or one slice of it.
  func finishRead() { if !reads.isEmpty { feed(.readDone(read(reads.removeFirst()))) } }

  func housekeep() {
    do throws(StorageError) {
      for item in try worker.housekeep().done { feed(.stateDone(item)) }
    } catch {
      Issue.record("upkeep failed: \(error)")
    }
  }

  private func endTurn(_ effects: inout [ReplicaEffect]) {
    replicas.endTurn(at: now, into: &effects)
    var events: [ReplicaEvent] = []
    for effect in effects {
      switch effect {
      case .send(let node, let frame): frames.append((node, frame))
      case .reply(_, let reply): replies.append(reply)
      case .log(let sequence, let operations):
        logged += operations
        do { try store.log.perform(operations) } catch { Issue.record("the log failed: \(error)") }
        if tellsLog { events.append(.logDone(sequence: sequence)) } else { logDone.append(sequence) }
      case .state(let operation):
        if case .apply = operation { now = now + applyTime }
        do {
          if let done = try worker.run(operation) { events.append(.stateDone(done)) }
        } catch { Issue.record("the state failed: \(error)") }
      case .read(let job) where readsAtOnce: events.append(.readDone(read(job)))
      case .read(let job): reads.append(job)
      case .load(_, let load) where loadsAtOnce: events.append(loaded(load))
      case .load(_, let load): loads.append(load)
      case .probe(let probe): probes.append(probe)
      case .note(let note): notes.append(note)
      case .slowDown(let connection, _): slowedConnections.insert(connection)
      case .answer, .closeLink, .closeAllLinks, .control, .join: break
      }
    }
    for event in events { feed(event) }
  }

  /// What the log's reader says.
  func loaded(_ load: LogLoad) -> ReplicaEvent {
    .loaded(
      Self.group, load,
      try? store.log.makeReader().entries(Self.group, from: load.from, through: load.through, bytesMax: load.bytesMax))
  }

  private func read(_ job: ReadJob) -> ReadDone {
    let result: ReadDone.Result
    do throws(ReadError) {
      let reader: any StateReader
      do throws(StorageError) { reader = try worker.makeReader(job.group) } catch { throw .storage(error) }
      result = reader.result(of: job.work)
    } catch { result = .failed(error) }
    return ReadDone(id: job.id, group: job.group, result: result)
  }

  // MARK: What came of it

  /// Messages sent to anybody since the last ``forgetFrames()``.
  var messages: [Message] {
    frames.flatMap { frame in
      (frame.frame.groupMessages ?? []).map(\.message)
    }
  }

  var snapshotFrames: [SnapshotFrame] {
    frames.compactMap { if case .snapshot(let frame) = $0.frame { frame } else { nil } }
  }

  func forgetFrames() { frames = [] }

  var hasCampaigned: Bool {
    messages.contains {
      switch $0.body {
      case .preVote, .vote: true
      default: false
      }
    }
  }

  func storedIndexes(from: UInt64, through: UInt64) throws -> [UInt64] {
    try store.log.makeReader().entries(
      Self.group, from: LogIndex(from), through: LogIndex(through), bytesMax: .max
    ).map(\.index.rawValue)
  }

  /// Makes it lead the next term.
  /// - Parameter isTrusted: as if a majority had had time to agree with its state.
  func elect(in term: UInt64 = 2, isTrusted: Bool = true) {
    wait(.seconds(2))
    let granted = VoteReply(granted: true, requestTerm: Term(term))
    for number in UInt64(2)...3 { receive(from: number, term: term - 1, .preVoteReply(granted)) }
    for number in UInt64(2)...3 { receive(from: number, term: term, .voteReply(granted)) }
    if isTrusted { replicas.groups[0].vouching = (Term(term), now - .seconds(10)) }
  }

  // MARK: Material

  /// Empty entries of term 2 after genesis.
  func entries(through last: UInt64) -> [Entry] {
    var entries: [Entry] = []
    var previous = genesis.digest
    for index in 2...last {
      let header = EntryHeader(
        epoch: 1, group: Self.group, term: Term(2), index: LogIndex(index), kind: .noop, logTime: .zero,
        wallTime: .zero, previousHash: previous)
      let entry = Entry(header: header, payload: [])
      entries.append(entry)
      previous = entry.hash
    }
    return entries
  }

  /// A change of membership, of term 2, in the first entry after genesis.
  func change(to configuration: Configuration) -> Entry {
    let header = EntryHeader(
      epoch: 1, group: Self.group, term: Term(2), index: LogIndex(2), kind: .configuration, logTime: .zero,
      wallTime: .zero, previousHash: genesis.digest)
    return Entry(header: header, payload: configuration.bytes)
  }

  /// Entries 2 to 4: the change, its stamp, and the first entry of era 1.
  func endedChange(to members: [Member]) -> [Entry] {
    func next(after entry: Entry, _ term: Term, _ kind: EntryKind, _ payload: [UInt8]) -> Entry {
      let header = EntryHeader(
        epoch: 1, group: Self.group, term: term, index: entry.index + 1, kind: kind, logTime: .zero, wallTime: .zero,
        previousHash: entry.hash)
      return Entry(header: header, payload: payload)
    }
    let change = change(to: Configuration(members: members))
    let stamp = next(after: change, Term(2), .configuration, Configuration(members: members).with(era: 1).bytes)
    return [change, stamp, next(after: stamp, Term(era: 1), .noop, [])]
  }

  func append(_ entries: [Entry], commit: UInt64) -> Message.Body {
    let first = entries[0].header
    let previous = EntryID(index: first.index - 1, term: first.index == LogIndex(2) ? Term(1) : Term(2))
    return .append(
      AppendRequest(
        previous: previous, previousHash: first.previousHash, entries: entries, commit: LogIndex(commit),
        round: Round(1)))
  }

  /// A snapshot of a state to which `entries` were applied, as another node would send it.
  func snapshot(of entries: [Entry], name: String = "snapshot-england-5.db") throws -> (description: SnapshotDescription, bytes: [UInt8]) {
    let other = MemoryNodeStore()
    var random = SplitMix64(seed: 11)
    _ = other.open(random: &random)
    try Self.found(other, genesis)
    let file = GroupRecord.foundingFile(genesis.groups[0])
    let state = try other.openState(Self.group, file: file)
    let worker = StateWorker(other, states: [(Self.group, file, state)])
    _ = try worker.run(.apply(ApplyBatch(group: Self.group, entries: entries, resultsFrom: nil)))
    _ = try worker.run(.export(Self.group, name: name))
    for _ in 0..<1_000 {
      for case .exported(_, let snapshot) in try worker.housekeep().done {
        return (
          try description(of: snapshot),
          try other.readChunk(snapshot.name, offset: 0, count: Int(snapshot.bytes))
        )
      }
    }
    throw StorageError.missing
  }

  private func description(of snapshot: StateSnapshot) throws -> SnapshotDescription {
    let header = snapshot.header
    let mark = LogMark(
      index: LogIndex(header.applied), term: Term(header.appliedTerm), hash: header.entryHash, logTime: header.logTime)
    return SnapshotDescription(
      mark: SnapshotMark(
        mark: mark, configuration: try Configuration(bytes: header.configuration),
        configurationIndex: LogIndex(header.configurationIndex)),
      base: header.base, chainHead: header.chainHead, setHash: header.setHash, featureLevel: header.featureLevel,
      kind: .file, bytes: snapshot.bytes, fileDigest: snapshot.fileDigest)
  }
}

extension PeerFrame {
  /// What it tells of a disk.
  var spaceReport: SpaceReport? {
    switch self {
    case .timedSpace(let report, _): report
    default: nil
    }
  }
}
