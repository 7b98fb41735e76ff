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
    #expect(try await region.command("dispatch", "list", "england/RX6").output.contains("damaged"))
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
