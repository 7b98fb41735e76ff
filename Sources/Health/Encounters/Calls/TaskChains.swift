import QuartetBase
import QuartetClient
import QuartetJSON

/// Tasks, together with those that replaced them in other nations.
struct TaskChains: Sendable {
  private(set) var byID: [ResourceID: R4.Task] = [:]

  init(_ tasks: [(id: ResourceID, resource: R4.Task)] = []) {
    for (id, task) in tasks { byID[id] = task }
  }

  /// Returns the task that `first` has become through handovers, or nil if a task of the chain could not be read.
  func last(from first: ResourceID) -> (id: ResourceID, task: R4.Task)? {
    var id: ResourceID = first
    for _ in 0..<SyncTask.handOversMax {
      guard let task = byID[id] else { return nil }
      guard let successor = task.successor else { return (id, task) }
      id = successor
    }
    return nil
  }

  /// Reads these tasks and their successors. A task of another nation is stale or missing if that is unreachable.
  mutating func read(
    _ ids: [ResourceID], near nation: Nation, in store: StoreContext
  )
    async throws(EncounterError)
  {
    var wanted: [ResourceID] = ids.filter { byID[$0] == nil }
    for _ in 0..<SyncTask.handOversMax where !wanted.isEmpty {
      let bodies: [ResourceID: JSONValue] = try await store.details(R4.Task.type, wanted, near: nation).found
      let tasks: [ResourceID: R4.Task] = bodies.compactMapValues { R4.Task(json: $0) }
      byID.merge(tasks) { known, _ in known }
      wanted = tasks.values.compactMap(\.successor).filter { byID[$0] == nil }
    }
  }
}

extension R4.Task {
  /// When the task last changed. For a task that has ended and has no successor, that is when it ended.
  var changed: Instant? { json["lastModified"]?.instant ?? json["authoredOn"]?.instant }
}

extension StoreContext {
  /// Reads all tasks of a call, whether open or ended.
  func tasks(of call: ResourceID, besides known: ResourceID? = nil, in home: Nation)
    async throws(EncounterError) -> TaskChains
  {
    var tasks = TaskChains(try await resources(R4.Task.self, of: call, besides: known, in: home))
    try await tasks.read(tasks.byID.values.compactMap(\.successor), near: home, in: self)
    return tasks
  }
}

extension DecisionView {
  /// Returns a call's open tasks in all nations. A task is nil if it could not be read, and may then have ended.
  mutating func openTasks(of call: ResourceID) throws(DecisionStop) -> [(id: ResourceID, task: R4.Task?)] {
    try openTasks(among: row(Keys.openWork(call)).flatMap { SharedRow($0) }?.entries ?? [])
  }

  /// The same, for some entries of the call's row of open work.
  mutating func openTasks(among entries: [SharedRow.Entry]) throws(DecisionStop) -> [(id: ResourceID, task: R4.Task?)] {
    var unread: [ResourceID] = entries.compactMap { HandedOver($0.value)?.successor ?? ResourceID($0.id, at: home) }
    try needEvidence(unread.map { RowAddress($0.home ?? home, Keys.body(R4.Task.type, $0)) }, mustAnswer: false)
    var (open, seen): ([(id: ResourceID, task: R4.Task?)], Set<ResourceID>) = ([], [])
    while !unread.isEmpty, seen.count < SyncTask.handOversMax * entries.count {
      let id: ResourceID = unread.removeFirst()
      guard seen.insert(id).inserted else { continue }
      var task: R4.Task?
      if case .row(let bytes?) = try elsewhere(id.home ?? home, Keys.body(R4.Task.type, id), mustAnswer: false) {
        task = (try? JSONValue(parsing: bytes)).flatMap { R4.Task(json: $0) }
      }
      if let successor = task?.successor { unread.append(successor) }
      if task?.status?.isOpen != false { open.append((id, task)) }
    }
    return open
  }
}
