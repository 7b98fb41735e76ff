import QuartetBase
import QuartetJSON

// A higher priority or a new place follows a task that another nation's service has taken over.
//
// The decision at home cannot change that task. It leaves the warning `not-passed-on`, and the step after the
// transaction takes the warning back once the task has the news. So a caller that dies in between, and repeats its
// request, is never told more than is true.

/// Gives a task the higher priority or the new place that was recorded in its encounter's nation.
struct PassOnToTask: EncounterOperation {
  static let name = "passOnToTask"
  var task: ResourceID
  /// Nil for an amendment, which always makes a version, so that feeds report it.
  var priority: Priority?
  var place: ResourceID?
  var reason: String?

  var home: Nation? { task.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> PassedOn {
    var loaded = try view.task(task, .dispatch)
    _ = try view.next(LifeCycles.dispatch, loaded.resource.status, .reprioritise, of: loaded.reference)
    let stored = loaded.resource
    // Otherwise the task would later take the older place of its origin.
    if let intent = stored.intent, intent.origin != task {
      loaded = try view.received(loaded, by: intent)
      loaded.resource.setStatus(.requested, at: view.at)
    }
    if let place, try isNews(place, to: loaded.resource, &view) { loaded.resource.setMovedTo(place, at: view.at) }
    if priority == nil, let call = stored.encounter {
      loaded.resource.setDanger(try view.evidence(R4.Encounter.self, call).scene)
      if view.isStale(R4.Encounter.type, call) {
        throw .refused(EncounterError(.unavailable, "the encounter's nation does not answer"))
      }
    }
    if priority == nil || loaded.resource.movedTo != stored.movedTo { view.warnOfCrew(on: loaded) }
    if let priority, priority.rank < loaded.resource.rank ?? .max {
      return PassedOn(task: try view.reprioritise(loaded, to: priority, reason: reason), wasRaised: true)
    }
    let unchanged = VersionedID(type: R4.Task.type, id: task, version: loaded.version)
    return PassedOn(
      task: priority != nil && loaded.resource == stored ? unchanged : try view.update(loaded, loaded.resource),
      wasRaised: false)
  }

  /// A request may be repeated after a later one. The task's request lists all places, the latest first.
  private func isNews(_ place: ResourceID, to task: R4.Task, _ view: inout DecisionView) throws(DecisionStop) -> Bool {
    guard let present = task.movedTo, let focus = task.focus else { return true }
    guard present != place else { return false }
    let request = try view.evidence(R4.ServiceRequest.self, focus)
    guard !view.isStale(R4.ServiceRequest.type, focus) else {
      throw .refused(EncounterError(.unavailable, "the encounter's nation does not answer"))
    }
    return request.places.first { $0 == present || $0 == place } != present
  }
}

/// A task has the news.
struct PassedOn: RecordedResult {
  var task: VersionedID
  /// It is false if the task was as urgent already.
  var wasRaised: Bool

  var recorded: JSONValue { ["task": task.recorded, "raised": .bool(wasRaised)] }
}

extension PassedOn {
  init?(recorded: JSONValue, home: Nation) {
    guard let task = recorded["task"].flatMap({ VersionedID(recorded: $0, home: home) }) else { return nil }
    self.init(task: task, wasRaised: recorded["raised"]?.bool == true)
  }
}

extension EncounterWarning {
  static func notPassedOn(to task: ResourceID) -> EncounterWarning {
    EncounterWarning(
      .notPassedOn,
      "another nation's service has the task, and may not have this priority or place: ring it, and repeat the request",
      about: ["\(R4.Task.type)/\(task)"])
  }
}

extension EncounterStore {
  /// A chain of hand-overs has this many tasks at most.
  static var handOversMax: Int { 32 }

  /// Tells each task that a warning of this code names, and takes that warning back.
  ///
  /// - Parameter isEndNews: whether the caller must be warned if the task has ended.
  /// - Returns: the tasks that have the news now.
  func passOn(
    _ priority: Priority?, place: ResourceID?, reason: String?, isEndNews: Bool, _ request: Request, _ clock: Deadline,
    code: EncounterWarning.Code = .notPassedOn, warnings: inout [EncounterWarning]
  ) async -> [PassedOn] {
    var told: [PassedOn] = []
    for warning in warnings where warning.code == code {
      guard let first = warning.about.first.flatMap({ LocalReference($0) })?.id else { continue }
      if let nation = first.home, await isAway(nation, before: clock.rest) { continue }
      let news = PassOnToTask(task: first, priority: priority, place: place, reason: reason)
      do throws(EncounterError) {
        let task = try await deliver(news, request, Deadline(clock.rest / 2))
        warnings.removeAll { $0 == warning }
        if let task {
          told.append(task.result)
          warnings += task.warnings.filter { $0.code == .tellCrew && !warnings.contains($0) }
        } else if isEndNews {
          let text = "the other nation's task has ended, so no ambulance comes for this request: ask for one anew"
          warnings.append(EncounterWarning(.notPassedOn, text, about: warning.about))
        }
      } catch {
        // The warning of the decision says so.
      }
    }
    return told
  }

  /// Tells the tasks that ``DecisionView/spread(_:in:)`` could not change.
  func spread(
    _ priority: Priority?, place: ResourceID?, _ request: Request, _ clock: Deadline, warnings: inout [EncounterWarning]
  ) async {
    _ = await passOn(
      priority, place: place, reason: CallChange.reason, isEndNews: false, request, clock, code: .notUpdated,
      warnings: &warnings)
  }

  /// Returns nil if the task has ended without a successor.
  private func deliver(_ news: PassOnToTask, _ request: Request, _ clock: Deadline) async throws(EncounterError)
    -> Performed<PassedOn>?
  {
    let label = "pass on to \(news.task)"
    var news = news
    for _ in 0..<Self.handOversMax {
      var step = request.step("\(label), now \(news.task)").within(clock)
      step.isNew = false
      do {
        return try await perform(news, as: step)
      } catch {
        guard error.code == .invalidTransition else { throw error }
      }
      let ended = try await read(R4.Task.self, news.task, includingHidden: true, timeout: clock.rest)
      guard let successor = ended.resource.successor else { return nil }
      news.task = successor
    }
    throw .damaged("a task was handed over without end", ["\(R4.Task.type)/\(news.task)"])
  }
}
