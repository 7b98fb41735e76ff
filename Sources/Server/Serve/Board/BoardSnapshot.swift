import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import QuartetRights
import QuartetWire
import Synchronization

/// What a board shows of one service at one moment. All its viewers share it.
struct BoardSnapshot: Sendable {
  private var json: JSONValue = [:]
  /// The reads in the service's own nation that produced this view. A viewer must have permission for all of them.
  private var reads: [CallTextCache.Read] = []
  private var readAt: Moment?
  private var texts = CallTextCache()
  private var queues: Queues?
  /// The tasks whose patients may be restricted, or nil if this server does not guard restricted records.
  var guarded: CallRestrictionCache.PossiblyRestrictedTasks?
  /// The service's open calls that its queues and units do not show.
  var others: OtherCalls?

  /// The dispatch and callback queues at one revision of the nation's keyspace. A truncated queue has `rowsMax + 1`
  /// items, which shows that more are waiting.
  struct Queues: Sendable {
    let items: [R4.Task.Kind: [QueueItem]]
    let revision: Revision
  }

  /// The queues, or nil if the last refresh failed.
  var liveQueues: Queues? { json["problem"] == nil ? queues : nil }

  var problem: String? { json["problem"]?.string }

  /// The encounter of each task, and each of the other calls that a viewer sees, by its own id.
  var calls: [String: ResourceID] { callsOfTasks.merging(others?.viewed ?? [:]) { first, _ in first } }

  var queuedCalls: OtherCalls.Queued {
    func calls(in lists: String...) -> Set<String> {
      Set(lists.flatMap(json.elements).compactMap { $0["encounter"]?.string })
    }
    return OtherCalls.Queued(ambulances: calls(in: "tasks", "units"), callbacks: calls(in: "callbacks"))
  }

  private var callsOfTasks: [String: ResourceID] {
    ["tasks", "callbacks", "units"].flatMap(json.elements).reduce(into: [:]) { calls, row in
      calls[row["task"]?.string ?? ""] = row["encounter"]?.string.flatMap { ResourceID($0) }
    }
  }

  static let rowsMax: Int = 2_000
  private static let patience: Interval = .milliseconds(1_200)
  private static let ageMax: Interval = .seconds(7 * 86_400)

  /// Returns the server-sent event for one viewer, without the locations and other texts that the viewer may not read.
  func event(for pass: AuthenticatedCaller?, page: Int = 1, isolated: [String] = []) throws(Problem) -> [UInt8] {
    if let refusal = pass?.refusal(of: reads) { throw refusal }
    var json = json
    json.setMember("isolated", to: .array(isolated.map { .string($0) }))
    let hidden = guarded.flatMap { pass?.works(on: R4.Task.type, in: $0.nation) == false ? $0.ids : nil } ?? []
    json.setMember("complaints", to: texts.complaints(for: pass, hiding: hidden))
    json.setMember("telephones", to: texts.particulars(\.telephone, for: pass, hiding: guarded?.ids ?? []))
    json.setMember("notes", to: texts.particulars(\.notes, for: pass, hiding: guarded?.ids ?? []))
    json.setMember("latest_notes", to: texts.particulars(\.latestNote, for: pass, hiding: guarded?.ids ?? []))
    json.setMember("addresses", to: texts.particulars(\.address, for: pass, hiding: guarded?.ids ?? []))
    json.setMember("other_calls", to: others?.json(page: page, for: pass, hiding: guarded?.ids ?? []))
    let withheld = texts.withheldPlaces(from: pass).union(hidden)
    for list in ["tasks", "units"] where !withheld.isEmpty {
      let rows = json.elements(list).map { row -> JSONValue in
        guard withheld.contains(row["task"]?.string ?? "") else { return row }
        var row = row
        row.setMember("place", to: nil)
        if hidden.contains(row["task"]?.string ?? "") { row.setMember("danger", to: nil) }
        row.setMember("is_place_withheld", to: true)
        return row
      }
      json.setMember(list, to: .array(rows))
    }
    return Self.event(json)
  }

  static func event(_ json: JSONValue) -> [UInt8] { Array("data: ".utf8) + json.serialized() + Array("\n\n".utf8) }

  /// Reads the lists again. Without a quorum it falls back to a stale read, and if no node answers it keeps the old
  /// lists.
  mutating func refresh(_ service: Service, from cluster: StoreContext) async {
    do { return self = try await read(service, from: cluster) } catch {
      json.setMember("problem", to: .string(Problem(error).message))
    }
    let known = await cluster.unlessFailed {
      try await cluster.lastKnown(maxAge: Self.ageMax) { [self] in try await read(service, from: $0) }
    }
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

  /// Adds a warning to the board if the nation's queues can be read but its operations fail, for example because of
  /// full disks. Does nothing if the last refresh failed, because the board then already shows an error banner.
  mutating func addTrouble(of nation: Nation, from troubles: NationHealthCheck) async {
    guard json["problem"] == nil, let cause = await troubles.cause(in: nation) else { return }
    json.setMember("trouble", to: .string("Operations fail in \(nation): \(cause)."))
  }

  private func read(_ service: Service, from cluster: StoreContext) async throws
    -> BoardSnapshot
  {
    let (snapshot, (cluster, gaps)) = (ReadSnapshot(), cluster.observed())
    let (rowsMax, patience) = (Self.rowsMax, Self.patience)
    let (tasks, callbacks, units) = try await cluster.whole(at: snapshot) { store in
      (
        try await store.within(patience).dispatchQueue(of: service, limit: rowsMax + 1),
        try await store.within(patience).callbackQueue(of: service, limit: rowsMax + 1),
        try await store.within(patience).busyUnits(of: service)
      )
    }
    let (waiting, due) = (tasks.prefix(rowsMax), callbacks.prefix(rowsMax))
    var texts = texts
    try await texts.readPlaces(of: waiting, units, in: service.nation, from: cluster, at: snapshot, timeout: patience)
    let crewed = units.map { (task: $0.task, encounter: $0.encounter) }
    await texts.readComplaints(
      of: waiting + due, crewed, withAddressesOf: Set(due.map(\.task)), in: service.nation, from: cluster)
    // The usual category of each rank comes first, ahead of those for requests by professionals and between hospitals.
    let all: [Priority] = Priority.ambulance(of: service.nation)
    let usual: [Priority] = all.filter { one in all.first { $0.rank == one.rank } == one }
    let categories: [Priority] = usual + all.filter { !usual.contains($0) }
    let now = snapshot.state.clusterTime ?? Clock.wall()
    var json: JSONValue = [
      "tasks": .array(waiting.map { Self.row($0, texts, now: now) }),
      "more_tasks": .bool(tasks.count > rowsMax),
      "callbacks": .array(due.map { Self.row($0, texts, now: now) }),
      "more_callbacks": .bool(callbacks.count > rowsMax),
      "units": .array(units.map { Self.row($0, texts, in: service.nation) }),
      "categories": .array(categories.map { ["priority": .string($0.code), "rank": .integer($0.rank)] }),
    ]
    if tasks.isEmpty, callbacks.isEmpty, units.isEmpty {
      let hasHadTask = await cluster.unlessFailed { try await cluster.within(patience).hasHadTask(service) }
      json.setMember("is_unknown", to: .bool(hasHadTask != true))
    }
    json.setMember("damaged", to: .list(gaps.damaged.map { .string("\($0)") }))
    let facts = snapshot.state
    json.setMember("now", to: .integer(now.milliseconds))
    // Require permission only for reads in the service's own nation. Otherwise one call from another nation would lock
    // out a dispatcher whose roles cover only this one.
    let reads = facts.reads.filter { $0.keyspace == "\(service.nation)" }
    let queues = facts.pins["\(service.nation)"].map {
      Queues(items: [.dispatch: tasks, .callback: callbacks], revision: $0)
    }
    return BoardSnapshot(json: json, reads: reads, readAt: Clock.now(), texts: texts, queues: queues)
  }

  private static func row(_ item: QueueItem, _ texts: CallTextCache, now: WallTime) -> JSONValue {
    // Show a hand-over only until its one-minute lease expires. After that the board must offer the Claim button,
    // because claiming the task resolves the unfinished hand-over.
    let isHandedOver = item.isBeingHandedOver && item.lease.map { $0.until.milliseconds > now.milliseconds } == true
    let claim = item.lease.flatMap { lease -> JSONValue? in
      guard lease.isHeld else { return nil }
      return [
        "holder": .string(lease.holder), "lease": .integer(lease.number), "until": .integer(lease.until.milliseconds),
      ]
    }
    return .object(present: [
      "task": .string(item.task.text), "priority": .string(item.priorityCode), "rank": .integer(item.rank),
      "start": item.isStartKnown ? .integer(item.clockStart.milliseconds) : nil,
      "deadline": item.deadline.map { .integer($0.milliseconds) }, "place": .text(texts.place(of: item.task)),
      "danger": .text(texts.danger(of: item.task)), "encounter": .text(item.encounter?.text),
      "notes": texts.noteCount(of: item.task).map { .integer($0) }, "claim": claim,
      "patient": .text(texts.patient(of: item.task)?.text),
      "need": .text(texts.need(of: item.task)), "label": .text(item.label),
      "original_deadline": item.originalDeadline.map { .integer($0.milliseconds) },
      "is_due_again": item.originalDeadline.map { _ in .bool(item.isDueAgain) },
      "failed_attempts": item.failedAttempts > 0 ? .integer(item.failedAttempts) : nil,
      "handed_over": .bool(isHandedOver), "damaged": item.isDamaged ? true : nil,
    ])
  }

  private static func row(_ unit: BusyUnit, _ texts: CallTextCache, in nation: Nation) -> JSONValue {
    // Look the category up in the other nations too, because a task from another nation keeps that nation's code.
    let priority = ([nation] + Nation.allCases).lazy.compactMap { Priority($0, unit.priorityCode ?? "") }.first
    return .object(present: [
      "callsign": .string(unit.callsign), "task": .string(unit.task.text), "part": .string(unit.part.rawValue),
      "status": unit.status.map { .string($0.rawValue) }, "priority": unit.priorityCode.map { .string($0) },
      "rank": priority.map { .integer($0.rank) }, "place": .text(texts.place(of: unit.task)),
      "danger": .text(texts.danger(of: unit.task)), "encounter": .text(unit.encounter?.text),
      "notes": texts.noteCount(of: unit.task).map { .integer($0) },
      "patient": .text(texts.patient(of: unit.task)?.text),
      "need": .text(texts.need(of: unit.task)), "since": unit.since.map { .integer($0.milliseconds) },
    ])
  }
}
