import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetImport
import QuartetJSON
import QuartetModel
import QuartetSimulator
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetEncounters
@testable import QuartetRights

@Suite("Odd values under every prefix that a built-in role may write")
struct OddRowSeedTests {
  /// In the second seed, a call's index row has an overlong type.
  @Test(
    "No program crashes, every list answers, and no waiting task is hidden",
    arguments: ChosenSeeds.or([1, 2_575_182_524]))
  func oddRows(seed: UInt64) async throws {
    let trial = Trial(seed: seed)
    try await trial.work(wishes: 50)
    var waiting: [Trial.Queue] = []
    while waiting.count < 2 {
      try await trial.work(wishes: 10)
      waiting = try await trial.waitingTasks()
    }
    let subjects = trial.resources
    trial.damage()
    trial.refuseWhatNodesRefuse()

    try await trial.expectListed(waiting)
    try await trial.runLists(on: subjects)
    await trial.runCommands(on: subjects)
    #expect(try await !trial.region.store.check().faults.isEmpty)
    try await trial.takeNewCall()
    try await trial.repeatAndGoOn(on: subjects)
    _ = try await trial.region.store.rebuildIndexes()
    _ = try await trial.region.store.check(from: CheckMark(), settlingAs: Region.agent)
  }
}

/// One seeded run: performs random operations in four nations, corrupts some rows, and then runs the queries.
private final class Trial {
  let region = Region()
  private let wishes: EncounterWishes
  private var odd: OddValues

  private static let farFuture: Instant = Instant("9999-12-31T00:00:00Z")!
  private static let number: PatientNumber = PatientNumber.example
  private static let hour: Interval = .seconds(3_600)

  init(seed: UInt64) {
    wishes = EncounterWishes(seed: seed)
    odd = OddValues(random: SplitMix64(seed: ~seed))
  }

  private var store: EncounterStore<MemoryKeyspace> { region.store }

  // MARK: Work

  func work(wishes count: Int) async throws {
    let end = wishes.count + count
    while wishes.count < end {
      if let wish = wishes.draw() { try await carryOut(wish) }
    }
  }

  /// Runs the generated request with the index `wish`. It may be refused, but must finish within 500 steps.
  private func carryOut(_ wish: Int) async throws {
    var request = wishes.send(wish)
    for _ in 0..<500 {
      switch request.demand {
      case .done: return
      case .pause: request.paused()
      case .read(let questions, let revision):
        var answers: [RowAnswer] = []
        for address in questions.map(\.address) {
          let asOf = questions[answers.count].need == .pinned ? revision : .zero
          let reply = try await region.keyspace(address.nation).get(address.key, asOf: asOf)
          answers.append(.row(reply.value, at: reply.revision))
        }
        request.received(answers)
      case .commit(let nation, let transaction):
        let reply = try await region.keyspace(nation).transaction(
          transaction, options: WriteOptions(includingReserved: true))
        request.committed(reply.value, at: reply.revision)
      }
    }
    Issue.record("\(wishes.name(of: wish)) does not end")
  }

  /// Retries every earlier request, runs 40 new ones, and then runs the operations that the generator does not produce.
  func repeatAndGoOn(on subjects: [ResourceName]) async throws {
    for wish in 0..<wishes.count { try await carryOut(wish) }
    try await work(wishes: 40)
    let store = region.freshStore
    for name in subjects {
      let operations: [any EncounterOperation] =
        switch name.type {
        case R4.Patient.type: [CorrectNumber(of: name.id, to: Self.number, isVerified: true)]
        case R4.Slot.type: [WithdrawSlot(name.id, reason: "closed")]
        case R4.Task.type:
          [
            MoveCallback(name.id, to: Region.ambulance, reason: "nearer"), ClaimTask(name.id, holder: "desk"),
            ClaimCallback(name.id, holder: "desk"),
          ]
        case R4.Encounter.type: [SaveResources(at: name.id.home ?? .england, [.init(Self.observation(in: name.id))])]
        default: []
        }
      for operation in operations { _ = try? await perform(operation, in: store) }
    }
  }

  /// Takes and dispatches a new call. No corrupt row concerns it, so every step must succeed.
  func takeNewCall() async throws {
    let task = try await region.waitingTask("C1")
    let claim = try await store.perform(ClaimTask(task, holder: "desk"), as: region.request).result
    let unit = try #require(Unit("NEW1", of: Region.ambulance))
    try await store.perform(AllocateUnit(unit, to: task, lease: claim.lease), as: region.request)
  }

  private func perform(_ operation: some EncounterOperation, in store: EncounterStore<MemoryKeyspace>) async throws {
    try await store.perform(operation, as: region.request)
  }

  private static func observation(in encounter: ResourceID) -> JSONValue {
    [
      "resourceType": "Observation", "status": "final", "code": ["text": "pulse"],
      "encounter": .reference(R4.Encounter.type, encounter),
    ]
  }

  // MARK: Corruption

  /// The key prefixes that built-in roles may write. They are derived from the roles, so new permissions are tested
  /// too.
  private static var writablePrefixes: [String] {
    let rights = Role.builtIn.flatMap(\.rights).filter { $0.access > .read && $0.keyspace == nil }
    return Set(rights.map(\.prefix)).sorted()
  }

  /// Under each writable prefix in each nation, may corrupt a random row, and adds a row with a malformed key.
  func damage() {
    for nation in Nation.allCases {
      // Leave the key fingerprint intact. A mismatch deliberately stops the whole nation, so nothing else would be
      // tested.
      let rows = region.keyspace(nation).rows.filter { $0.key != Keys.indexKeys }
      for prefix in Self.writablePrefixes {
        let under = rows.filter { $0.key.bytes.starts(with: prefix.utf8) }
        let row = under.isEmpty ? nil : odd.any(of: under)
        if let row, odd.random.oneIn(2) { region.put(row.key, odd.value(for: row), in: nation) }
        let key = odd.key(under: prefix, like: row?.key)
        let value = odd.random.oneIn(2) ? row?.value?.bytes ?? [] : odd.value(for: row)
        if key != Keys.indexKeys, !key.bytes.isEmpty { region.put(key, value, in: nation) }
      }
    }
  }

  /// Fails the test on reads that a real node would refuse, such as one with an overlong key. The in-memory keyspace
  /// would answer them.
  func refuseWhatNodesRefuse() {
    for keyspace in region.keyspaces {
      keyspace.intercept { call in
        if case .read(.rows(let keys, _)) = call { #expect(keys.allSatisfy { $0.bytes.count <= Limits.keyBytesMax }) }
        if case .read(.range(let query)) = call { #expect(throws: Never.self) { try query.validate() } }
        return .normal
      }
    }
  }

  // MARK: Queries

  var resources: [ResourceName] {
    Nation.allCases.flatMap { nation in
      region.keyspace(nation).rows.filter { $0.key.parts[0] == "r" }.compactMap { $0.key.resource(at: nation) }
    }
  }

  struct Queue {
    let service: Service
    let kind: R4.Task.Kind
    let tasks: [ResourceID]
  }

  func waitingTasks() async throws -> [Queue] {
    var queues: [Queue] = []
    for nation in Nation.allCases {
      for summary in try await store.queues(in: nation) {
        let service = try #require(Service(nation, summary.service))
        queues.append(Queue(service: service, kind: summary.kind, tasks: try await tasks(summary.kind, of: service)))
      }
    }
    return queues
  }

  private func tasks(_ kind: R4.Task.Kind, of service: Service) async throws -> [ResourceID] {
    try await (kind == .dispatch ? store.dispatchQueue(of: service) : store.callbackQueue(of: service)).map(\.task)
  }

  func expectListed(_ queues: [Queue]) async throws {
    for queue in queues {
      let service = queue.service
      let isDispatch = queue.kind == .dispatch
      var feed = (isDispatch ? store.dispatchFeed(of: service) : store.callbackFeed(of: service)).makeAsyncIterator()
      let board = try await region.board(of: service)
      #expect(board["problem"] == nil && board.serialized().count < 30_000)
      let shown = [
        "list": "\(try await tasks(queue.kind, of: service))",
        "feed": "\(try await feed.next()?.items.map(\.task) ?? [])",
        "board": board[isDispatch ? "tasks" : "callbacks"]?.text() ?? "",
        "command": try await region.command(queue.kind.rawValue, "list", "\(service)").output,
        "search": await region.get("Task?\(queue.kind.rawValue)-queue=\(service)").text,
      ]
      for (way, text) in shown {
        #expect(queue.tasks.allSatisfy { text.contains($0.text) }, "the \(way) of \(service) hides a task")
      }
      _ = try await store.breaching(before: Self.farFuture, of: service)
      _ = try await store.openEncounters(at: service)
      _ = try await region.command("dispatch", "units", "\(service)")
      _ = try await region.command("encounter", "list", "--open", "\(service)")
      #expect(await region.get("Encounter?open-at=\(service)").status == 200)
    }
  }

  /// Runs the queries. Lists must succeed, but a query about one resource may fail if that resource is corrupt.
  func runLists(on subjects: [ResourceName]) async throws {
    for nation in Nation.allCases {
      _ = try await store.queues(in: nation)
      _ = try await store.slots(ofService: "2000099999", at: nation, from: SharedRow.epoch, before: Self.farFuture)
      for channel in OutboxChannel.allCases {
        #expect(await region.get("Communication?outbox=\(nation)/\(channel.rawValue)").status == 200)
      }
      let exporter = Exporter<MemoryKeyspace>(selection: .init(), timeout: Self.hour) { _ = try JSONValue(parsing: $0) }
      _ = try await exporter.export(region.keyspace(nation), asOf: .zero)
    }
    #expect(await region.get("MedicationRequest?pharmacy=FH542").status == 200)
    _ = try await store.findPatients(Self.number)
    _ = try await store.holder(of: Self.number)
    for name in subjects {
      let own = await region.get("\(name)").status
      var lists = ["\(name)/_history"]
      if name.type == R4.Encounter.type { lists += ["\(name)/$everything", "Task?encounter=\(name)"] }
      if name.type == R4.Patient.type { lists += ["\(name)/$everything", "Encounter?patient=\(name)"] }
      if name.type == R4.Slot.type { lists += ["Appointment?holds-slot=\(name)"] }
      for list in lists {
        let answer = await region.get(list)
        #expect(answer.status == 200 || own != 200, "\(list): \(answer.text.prefix(400))")
      }
      if name.type == R4.Patient.type { _ = try? await store.checkRepeatCaller(name.id, at: Region.morning) }
    }
  }

  func runCommands(on subjects: [ResourceName]) async {
    let day = ["--at", "2026-01-10T08:00:00Z"]
    var lists = [["dispatch", "queues"], ["prescription", "list", "FH542"]]
    for nation in Nation.allCases.map(\.description) {
      lists.append(["outbox", "list", "--nation", nation])
      lists.append(["appointment", "search", "2000099999", "--nation", nation] + day)
    }
    for words in lists {
      await #expect(throws: Never.self, "\(words)") { try await self.region.command(words) }
    }
    for name in subjects where name.type == R4.Encounter.type {
      _ = try? await region.command("encounter", "show", name.id.text)
      _ = try? await region.command("encounter", "show", name.id.text, "--history")
    }
    _ = try? await region.command("patient", "find", Self.number.digits)
    for place in 0..<UInt32(6) {
      guard let number = try? PrescriptionNumber(first: place, organisation: "A83008", last: place) else { continue }
      _ = try? await region.command("prescription", "status", number.text)
    }
  }
}

extension PatientNumber {
  /// One of the NHS numbers that the generated requests use.
  fileprivate static var example: PatientNumber {
    guard let number = try? PatientNumber("9434765919") else { preconditionFailure("the number is valid") }
    return number
  }
}
