package import QuartetBase
import QuartetClient
import QuartetModel

/// Finishes the work that crashed or partitioned clients have left incomplete on one nation's open ambulance tasks.
///
/// The reconciler completes or rolls back overdue handovers, and runs ``SyncTask`` on tasks that were taken over from
/// another nation. Both steps depend only on stored state, so any number of processes may run them concurrently,
/// without a leader.
package struct TaskReconciler: Sendable {
  package struct Report: Sendable {
    /// The number of task updates and resolved handovers.
    package var repaired: Int = 0
    /// The errors that prevented tasks from being checked or repaired.
    package var failures: [EncounterError] = []
  }

  private let store: StoreContext
  private let nation: Nation
  private let agent: Agent
  /// Caches whether each open task was taken over from another nation. This never changes for a task, so each pass
  /// needs to classify only new tasks.
  private var isTakenOver: [ResourceID: Bool] = [:]

  package init(_ store: StoreContext, in nation: Nation, as agent: Agent) {
    self.store = store
    self.nation = nation
    self.agent = agent
  }

  /// Makes one pass over the nation's open ambulance tasks.
  /// - Parameter timeout: applies separately to reading each list and to reconciling each task.
  package mutating func run(timeout: Interval) async -> Report {
    var report = Report()
    let waiting: [QueueItem]
    do {
      waiting = try await store.within(timeout).queue(Keys.queues(.dispatch, nation), of: nation, .max)
      try await classify(waiting.map(\.task) + tasksOfBusyUnits(timeout), timeout)
    } catch {
      return Report(failures: [error])
    }
    let halfDone: Set<ResourceID> = Set(waiting.filter(\.isBeingHandedOver).map(\.task))
    let reports = await halfDone.union(isTakenOver.filter(\.value).keys).results { [self] task in
      await reconcile(task, isBeingHandedOver: halfDone.contains(task), Deadline(timeout))
    }
    for part in reports.values {
      report.repaired += part.repaired
      report.failures += part.failures
    }
    return report
  }

  private func tasksOfBusyUnits(_ timeout: Interval) async throws(EncounterError) -> [ResourceID] {
    var tasks: [ResourceID] = []
    try await store.within(timeout).scan(Keys.units, of: nation) { row in
      if let task = row.holder(R4.Task.type, at: nation) { tasks.append(task) }
    }
    return tasks
  }

  private mutating func classify(_ open: [ResourceID], _ timeout: Interval) async throws(EncounterError) {
    let new: [ResourceID] = open.filter { isTakenOver[$0] == nil }
    let bodies = try await store.within(timeout).details(R4.Task.type, new, near: nation).found
    var classified: [ResourceID: Bool] = [:]
    for task in open { classified[task] = isTakenOver[task] ?? bodies[task].map { R4.Task(json: $0)?.origin != nil } }
    isTakenOver = classified
  }

  private func reconcile(_ task: ResourceID, isBeingHandedOver: Bool, _ clock: Deadline) async -> Report {
    var report = Report()
    var request = Request(by: agent, at: store.localTime())
    request.isNew = true
    do throws(EncounterError) {
      if isBeingHandedOver {
        guard let left = try await store.within(clock).unfinished(R4.Task.self, task),
          let now = await store.within(clock).now(orElse: request.at, of: nation), left.isDue(at: now)
        else { return report }
        try await store.within(clock).settle(left, by: agent, at: now)
        report.repaired += 1
      }
      guard let own = try await store.within(clock).sync(task, as: request)?.result else { return report }
      if own.wasWritten { report.repaired += 1 }
      for other in own.otherTargets where other.home != nil {
        if try await store.within(clock).sync(other, as: request)?.result.wasWritten == true { report.repaired += 1 }
      }
    } catch {
      report.failures.append(error)
    }
    return report
  }
}
