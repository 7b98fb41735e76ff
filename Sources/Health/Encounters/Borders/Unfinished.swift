public import QuartetBase

/// A request over a border whose caller is still at it, or died half way.
public struct Unfinished: Hashable, Sendable {
  /// Of the resource in which it was found.
  public var type: String
  public var id: ResourceID
  let intent: BorderIntent

  /// The id under which its caller sent it.
  public var request: Identifier { intent.request }
  /// When it began, by the cluster's time.
  public var since: Instant { intent.since }
  /// Whether another client may settle it: after a minute.
  public func isDue(at: Instant) -> Bool { intent.isDue(at: at) }
}

/// What became of a request that was half done.
public enum Settlement: Hashable, Sendable {
  case completed
  /// All is as it was before the request.
  case takenBack
}

extension EncounterStore {
  /// Completes a request over a border that another process left half done, or takes it back where something has changed
  /// since. The request's own caller may send it again all the same, before and after.
  ///
  /// - Parameters:
  ///   - agent: who settles it, for the audit.
  ///   - at: by the clock of the one who settles; it counts where nodes of an earlier version do not tell the cluster's time.
  /// - Throws: `unavailable` or `deadline` while one of the nations does not answer: all stays as it is.
  @discardableResult
  public func settle(
    _ left: Unfinished, by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> Settlement {
    try await settle(left, from: .marked, by: agent, at: at, within: Deadline(timeout))
  }

  /// Settles what stands in a list of tasks and is due. A task that was to leave is taken back when the other nation does not
  /// answer within a third of the time, so that a desk here can have it.
  ///
  /// - Returns: whether anything was due, so that the list may be another now.
  public func settleHandOvers(
    in list: [QueueItem], by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async -> Bool {
    let clock = Deadline(timeout)
    var wasDue = false
    guard list.contains(where: \.isBeingHandedOver) else { return false }
    guard let at = await now(orElse: at, of: list.first?.task.home, within: clock) else { return false }
    for item in list where item.isBeingHandedOver {
      guard let left = try? await unfinished(R4.Task.self, item.task, timeout: clock.rest), left.isDue(at: at) else {
        continue
      }
      wasDue = true
      let isSettled = (try? await settle(left, by: agent, at: at, timeout: clock.rest / 3)) != nil
      if !isSettled, left.intent.origin == item.task {
        _ = try? await settle(left, from: .takingBack, by: agent, at: at, within: Deadline(clock.rest / 3))
      }
    }
    return wasDue
  }

  /// Before a desk claims a task: if it was left half way over a border, the nation that claims it gets it. The hand-over is
  /// taken back where it began, and completed where it leads. The other nation has a third of the time to answer; the claim
  /// itself tells whether the task can be had.
  public func settleHandOver(
    of task: ResourceID, by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async {
    let clock = Deadline(timeout)
    guard let left = try? await unfinished(R4.Task.self, task, timeout: clock.rest) else { return }
    guard let at = await now(orElse: at, of: left.id.home, within: clock) else { return }
    if !left.isDue(at: at) {
      // A patient must not wait out the minute for a nation that is away.
      let patience = min(clock.rest, AbsenceWatch.timeoutMax)
      guard left.intent.origin == task, await isAway(left.intent.nation, before: patience) else { return }
    }
    let beginning: BorderCrossing.Beginning = left.intent.origin == task ? .takingBack : .marked
    _ = try? await settle(left, from: beginning, by: agent, at: at, within: Deadline(clock.rest / 3))
  }

  /// What is half done with a resource; nil when nothing is.
  func unfinished<Subject: BorderSubject>(
    _ type: Subject.Type, _ id: ResourceID, timeout: Interval
  ) async throws(EncounterError) -> Unfinished? {
    let found = try await read(type, id, includingHidden: true, timeout: timeout)
    return found.resource.intent.map { Unfinished(type: Subject.type, id: found.id, intent: $0) }
  }

  private func settle(
    _ left: Unfinished, from beginning: BorderCrossing.Beginning, by agent: Agent, at: Instant, within clock: Deadline
  ) async throws(EncounterError) -> Settlement {
    guard let plan = BorderPlan(left.type, left.intent) else {
      throw .damaged("what a request is to do cannot be read", ["\(left.type)/\(left.id)"])
    }
    if let origin = left.intent.origin.home, origin != left.id.home, await isAway(origin, before: clock.rest) {
      throw EncounterError(.unavailable, "'\(origin)' does not answer: ask again when it is back")
    }
    let request = Request(
      left.intent.request, by: agent, at: at, correlation: left.intent.request, deadline: clock.rest)
    do throws(EncounterError) {
      _ = try await carry(BorderCrossing(plan, as: request, from: beginning), within: clock)
      return .completed
    } catch {
      guard error.isFinal else { throw error }
      return .takenBack
    }
  }
}
