import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import QuartetRights
import QuartetWire
import Synchronization

/// What a board shows of one service at one moment. All its viewers share it.
struct BoardView: Sendable {
  private var json: JSONValue = [:]
  /// A viewer must have the right to each of these.
  private var reads: [(keyspace: String, query: ReadRequest.Query)] = []
  private var readAt: Moment?

  private static let rowsMax: Int = 200
  private static let patience: Interval = .milliseconds(1_200)
  private static let ageMax: Interval = .seconds(7 * 86_400)

  var event: [UInt8] { Self.event(json) }

  static func event(_ json: JSONValue) -> [UInt8] { Array("data: ".utf8) + json.serialized() + Array("\n\n".utf8) }

  func refusal(for pass: Pass?) -> Problem? {
    reads.lazy.compactMap { pass?.refusal(of: .read($0.query), in: $0.keyspace) }.first
  }

  /// Reads the lists again. Without a majority it takes a node's own state, and without a node it keeps the rows.
  mutating func refresh(_ service: Service, from cluster: EncounterStore<some KeyValueStore>) async {
    do { return self = try await Self.read(service, from: cluster) } catch {
      json.setMember("problem", to: .string(Problem(error).message))
    }
    let known = try? await cluster.lastKnown(maxAge: Self.ageMax) { try await Self.read(service, from: $0) }
    if let known, readAt.map({ Clock.now() - $0 > known.age }) ?? true {
      let problem = json["problem"]
      self = known.staleValue
      readAt = Clock.now() - known.age
      json.setMember("problem", to: problem)
      json.setMember("age_is_least", to: .bool(known.isAgeLeast))
    }
    json.setMember("age_ms", to: readAt.map { .integer((Clock.now() - $0).milliseconds) })
    json.setMember("now", to: .integer(Clock.wall().milliseconds))
  }

  /// Says why operations fail although the lists are live. A view that is not live has a banner already.
  mutating func addTrouble(of nation: Nation, from troubles: StoreTroubles) async {
    guard json["problem"] == nil, let cause = await troubles.cause(in: nation) else { return }
    json.setMember("trouble", to: .string("Operations fail in \(nation): \(cause)."))
  }

  private static func read(_ service: Service, from cluster: EncounterStore<some KeyValueStore>) async throws
    -> BoardView
  {
    let ledger = Ledger(nil, pins: [:])
    let store = ledger.guarding(cluster)
    let (tasks, callbacks, units) = try await ledger.whole {
      (
        try await store.dispatchQueue(of: service, limit: rowsMax + 1, timeout: patience),
        try await store.callbackQueue(of: service, limit: rowsMax + 1, timeout: patience),
        try await store.busyUnits(of: service, timeout: patience)
      )
    }
    // The place of a task from another nation is unknown while that nation is silent. The board goes on.
    let shown = tasks.prefix(rowsMax).map(\.task) + units.prefix(rowsMax).map(\.task)
    let places = try await store.places(of: shown, in: service.nation, timeout: patience)
    var json: JSONValue = [
      "tasks": .array(tasks.prefix(rowsMax).map { row($0, at: places[$0.task]) }),
      "more_tasks": .bool(tasks.count > rowsMax),
      "callbacks": .array(callbacks.prefix(rowsMax).map { row($0, at: nil) }),
      "more_callbacks": .bool(callbacks.count > rowsMax), "units": .array(units.map { row($0, at: places[$0.task]) }),
    ]
    json.setMember("damaged", to: .list(ledger.damage.rows.map { .string("\($0)") }))
    let facts = ledger.facts.withLock { $0 }
    json.setMember("now", to: .integer((facts.clusterTime ?? Clock.wall()).milliseconds))
    return BoardView(json: json, reads: facts.reads, readAt: Clock.now())
  }

  private static func row(_ item: QueueItem, at place: String?) -> JSONValue {
    let claim = item.lease.flatMap { lease -> JSONValue? in
      guard lease.isHeld else { return nil }
      return [
        "holder": .string(lease.holder), "lease": .integer(lease.number), "until": .integer(lease.until.milliseconds),
      ]
    }
    return .object(present: [
      "task": .string(item.task.text), "priority": .string(item.priorityCode), "rank": .integer(item.rank),
      "start": item.isStartKnown ? .integer(item.clockStart.milliseconds) : nil,
      "deadline": item.deadline.map { .integer($0.milliseconds) }, "place": place.map { .string($0) }, "claim": claim,
      "handed_over": .bool(item.isBeingHandedOver), "damaged": item.isDamaged ? true : nil,
    ])
  }

  private static func row(_ unit: BusyUnit, at place: String?) -> JSONValue {
    .object(present: [
      "callsign": .string(unit.callsign), "task": .string(unit.task.text), "part": .string(unit.part.rawValue),
      "status": unit.status.map { .string($0.rawValue) }, "priority": unit.priorityCode.map { .string($0) },
      "place": place.map { .string($0) },
    ])
  }
}
