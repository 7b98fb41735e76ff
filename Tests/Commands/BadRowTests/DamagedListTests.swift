import QuartetBase
import QuartetClient
import QuartetImport
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters

@Suite("Lists with a damaged row, a misleading text or a very long one")
struct DamagedListTests {
  private let region = Region()

  private func queue() async throws -> [QueueItem] { try await region.store.dispatchQueue(of: Region.ambulance) }

  @Test(
    "A task whose row in the queue is damaged is shown as it is, and the row is named",
    arguments: ["", "x", "[]", #"{"task":"other","status":"requested","priority":"C4","rank":4,"start":0}"#])
  func damagedRow(value: String) async throws {
    let task = try await region.waitingTask("C1")
    _ = try await region.waitingTask("C3")
    let before = try await queue()
    let key = try region.row("q/disp/", task).key
    region.put(key, value.utf8)
    let name = "\(DamagedRow(key, of: .england))"

    #expect(try await queue() == before)
    var feed = region.store.dispatchFeed(of: Region.ambulance).makeAsyncIterator()
    #expect(try await feed.next()?.items == before)
    #expect(try await region.command("dispatch", "list", "england/RX6").errors.contains(name))
    #expect(try await region.board()["damaged"] == [.string(name)])
  }

  @Test("A task is shown as damaged if neither it nor its row can be read")
  func damagedTask() async throws {
    let task = try await region.waitingTask("C1")
    for prefix in ["q/disp/", "r/Task/"] { region.put(try region.row(prefix, task).key, [0xFF]) }
    let item = try #require(try await queue().first)
    #expect(item.task == task && item.isDamaged && item.rank == 0 && item.clockStart == Region.morning)
    #expect(try await region.board()["tasks"]?[0]?["damaged"] == true)
    #expect(try await region.command("dispatch", "list", "england/RX6").output.contains("corrupt"))
  }

  @Test("Rows with odd keys take no place in a queue, and a rebuild removes them")
  func oddKeys() async throws {
    let task = try await region.waitingTask()
    let sound = try region.row("q/disp/", task).value?.bytes ?? []
    for end in [Array("0/0/none".utf8), Array("0/1/\(task)".utf8), [0x21, 0xFF]] {
      region.put(Key(Array("q/disp/england/RX6/".utf8) + end), sound)
    }
    #expect(try await queue().map(\.task) == [task])
    #expect(try await region.store.dispatchQueue(of: Region.ambulance, limit: 1).map(\.task) == [task])
    #expect(try await region.command("dispatch", "queues").errors.contains(#"RX6/!\xff in england"#))
    _ = try await region.store.rebuildIndexes()
    #expect(try await region.command("dispatch", "queues").errors.isEmpty)
  }

  @Test("A search gives the sound resources, and names the damaged one", arguments: ["r/Task/", "v/Task/"])
  func search(prefix: String) async throws {
    let damaged = try await region.waitingTask()
    let sound = try await region.waitingTask()
    region.put(try region.row(prefix, damaged).key, "5".utf8)
    let entries = try JSONValue(parsing: await region.get("Task?dispatch-queue=england/RX6").text)["entry"]
    #expect(entries?.array?.map { $0["search"]?["mode"] } == ["match", "outcome"])
    #expect(entries?[0]?["resource"]?["id"]?.string == sound.text)
    #expect(entries?[1]?.text().contains(prefix + damaged.text) == true)
  }

  @Test("An export leaves out a row that would pass for other resources")
  func export() async throws {
    region.put("r/Slot/x", "x\n{\"resourceType\":\"Patient\",\"id\":\"forged\"}".utf8)
    _ = try await region.openCall()
    var lines: [String] = []
    var damaged: [Key] = []
    var exporter = Exporter<MemoryKeyspace>(selection: .init(), timeout: .seconds(600)) {
      lines.append(String(decoding: $0, as: UTF8.self))
    }
    exporter.onDamage = { damaged.append($0) }
    _ = try await exporter.export(region.england, asOf: .zero)
    #expect(lines.count == 2 && damaged == ["r/Slot/x"])
  }

  @Test("The name of a claim's holder does not make a task look handed over")
  func holder() async throws {
    let task = try await region.waitingTask()
    try await region.store.perform(ClaimTask(task, holder: "hand-over from england to wales/RT4"), as: region.request)
    #expect(try await queue().map(\.isBeingHandedOver) == [false])
    #expect(try await region.board()["tasks"]?[0]?["handed_over"] == false)
  }

  @Test("A board cuts a long place short, fetches it once, and notices when it changes")
  func longPlace() async throws {
    _ = try await region.waitingTask(at: String(repeating: "é", count: 20_000))
    let place = try #require(region.england.rows.first { $0.key.parts.starts(with: ["r", "Location"]) })
    let fetches = Atomic(0)
    region.england.intercept { call in
      if case .read(.rows(let keys, _)) = call, keys.contains(place.key) { fetches.add(1, ordering: .relaxed) }
      return .normal
    }
    for _ in 0..<2 {
      #expect(try await region.board()["tasks"]?[0]?["place"]?.string == String(repeating: "é", count: 150) + "…")
    }
    #expect(fetches.load(ordering: .relaxed) == 1)
    try region.edit(place, #""éé"#, to: #""the pier "#)
    #expect(try await region.board()["tasks"]?[0]?["place"]?.string?.hasPrefix("the pier") == true)
  }

  @Test("The short form of a row is short, however many texts the row has")
  func manyTexts() throws {
    let texts = JSONValue.array(Array(repeating: .string(String(repeating: "\u{1}", count: 500)), count: 20))
    let members = (0..<8).map { JSONMember("list\($0)", texts) } + [JSONMember("description", "the pier")]
    region.put("r/Location/long", JSONValue.object(members).serialized())
    let short = LongRows().shortened(try #require(region.england.rows.first), of: .england)
    #expect(try #require(short.value).bytes.count <= 32 << 10)
    #expect(short.json?["description"] == "the pier")
  }

  /// Returns a task with a leading unit that is on scene.
  private func attendedTask() async throws -> ResourceID {
    let task = try await region.waitingTask()
    let claim = try await region.store.perform(ClaimTask(task, holder: "desk"), as: region.request).result
    let lead = try #require(Unit("A1", of: Region.ambulance))
    try await region.store.perform(AllocateUnit(lead, to: task, lease: claim.lease), as: region.request)
    try await region.store.perform(UpdateUnitStatus(lead, on: task, .onScene), as: region.request)
    return task
  }

  @Test("All units of a major incident are listed as they are, although their task is long")
  func manyUnits() async throws {
    let task = try await attendedTask()
    for number in 1...70 {
      let unit = try #require(Unit("S\(number)", of: Region.ambulance))
      try await region.store.perform(AllocateUnit(unit, to: task, as: .support, lease: nil), as: region.request)
    }
    let row = try region.row("r/Task/", task)
    try #require(LongRows.isLong(row))
    let units = try await region.store.busyUnits(of: Region.ambulance)
    #expect(units.count == 71 && units.filter { $0.part == .lead || $0.status != nil }.map(\.callsign) == ["A1"])
  }

  @Test("Units are not listed without their status if their tasks do not come in time")
  func lateTasks() async throws {
    _ = try await attendedTask()
    let store = EncounterStore { LateKeyspace(store: region.keyspace($0)) }
    await #expect(throws: EncounterError.self) { try await store.busyUnits(of: Region.ambulance) }
  }

  @Test("A prescription and an encounter are given in part only to a caller that is told of the damage")
  func inPart() async throws {
    let call = try await region.openCall()
    let items = ["322236009", "323509004"].map { code in
      R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: code), dosage: "one a day")
    }
    let issue = IssuePrescription(for: call, number: "P1", .paper, items, to: "FH542")
    let id = try await region.store.perform(issue, as: region.request).result.resources[0].id
    let key = try region.row("r/MedicationRequest/", id).key
    region.put(key, "x".utf8)

    let store = region.store
    let ofItems = await #expect(throws: EncounterError.self) { try await store.prescription("P1", .paper) }
    let ofCall = await #expect(throws: EncounterError.self) { try await store.everything(of: call) }
    #expect(ofItems?.code == .damaged && ofCall?.code == .damaged)
    let log = GapLog()
    let telling = store.reportingDamage { log.note($0) }
    #expect(try await telling.prescription("P1", .paper).count == 1)
    #expect(try await telling.everything(of: call).count { $0.type == R4.MedicationRequest.type } == 1)
    #expect(log.damaged.map(\.key) == [key])
  }

  @Test("Long rows in a queue are cut short, also on its later pages")
  func longRows() async throws {
    var tasks: [ResourceID] = []
    for code in ["C1", "C2", "C3"] {
      let task = try await region.waitingTask(code)
      try region.edit(region.row("q/disp/", task), code, to: String(repeating: "C", count: 20_000))
      tasks.append(task)
    }
    region.put("q/disp/england/RX6/!", [UInt8](repeating: 0, count: 20_000))
    let items = try await region.store.dispatchQueue(of: Region.ambulance, limit: 3)
    #expect(items.map(\.task) == tasks && items.allSatisfy { $0.priorityCode.count == 65 })
  }
}

/// A keyspace that answers range reads, but times out on reads of individual rows.
private struct LateKeyspace: KeyValueStore {
  let store: MemoryKeyspace

  var name: String { store.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    if case .rows = query { throw QuartetError(code: .deadlineExceeded, outcome: .notApplied, message: "late") }
    return try await store.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    try await store.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await store.write(command, options: options)
  }
}
