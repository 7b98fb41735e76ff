public import QuartetBase

/// An incomplete request that spans two nations. Its caller is either still working on it or has crashed.
public struct Unfinished: Hashable, Sendable {
  /// The type of the resource in which the request's intent was found.
  public var type: String
  public var id: ResourceID
  let intent: BorderIntent

  /// The request id that the original caller used.
  public var request: Identifier { intent.request }
  /// The cluster time at which the request began.
  public var since: Instant { intent.since }
  /// Returns true once the request is a minute old, when another client may complete it or roll it back.
  public func isDue(at: Instant) -> Bool { intent.isDue(at: at) }
}

/// The outcome of settling an unfinished request.
public enum Settlement: Hashable, Sendable {
  case completed
  /// The request was rolled back.
  case takenBack
}

extension EncounterStore {
  /// Completes a cross-nation request that another process left unfinished, or rolls it back if a change since then
  /// prevents that. The original caller can safely retry the request before or after this.
  ///
  /// - Parameters:
  ///   - agent: the user to record in the audit trail.
  ///   - at: the caller's clock time. It is used only if the nodes are too old a version to report the cluster time.
  /// - Throws: `unavailable` or `deadline` if either nation does not answer. The request then stays unfinished.
  @discardableResult
  public func settle(
    _ left: Unfinished, by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> Settlement {
    try await settle(left, from: .marked, by: agent, at: at, within: Deadline(timeout))
  }

  /// Completes or rolls back the overdue handovers in a list of tasks. An outgoing handover is rolled back if the other
  /// nation does not answer within a third of the remaining time, so that a local dispatcher can claim the task.
  /// - Returns: true if any handover was overdue, in which case the list may be out of date.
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

  /// Resolves an unfinished handover of `task` to or from another nation, so that the task can be claimed.
  /// ``ClaimTask`` does this by itself.
  ///
  /// The handover is rolled back if `task` is the original, and completed if it is the replacement. This can take up to
  /// a third of the timeout. Failures are ignored, because the claim itself reports whether the task is available.
  public func settleHandOver(
    of task: ResourceID, by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async {
    _ = await settleHandOver(of: task, by: agent, at: at, within: Deadline(timeout))
  }

  /// - Returns: true if the task had a handover, and that was settled.
  func settleHandOver(of task: ResourceID, by agent: Agent, at: Instant, within clock: Deadline) async -> Bool {
    guard let left = try? await unfinished(R4.Task.self, task, timeout: clock.rest),
      let at = await now(orElse: at, of: left.id.home, within: clock)
    else { return false }
    if !left.isDue(at: at) {
      // The handover is not yet overdue. Roll it back early only if the destination is known to be partitioned, so that
      // the patient does not wait a minute for nothing.
      let patience = min(clock.rest, AbsenceWatch.timeoutMax)
      guard left.intent.origin == task, await isAway(left.intent.nation, before: patience) else { return false }
    }
    let beginning: BorderCrossing.Beginning = left.intent.origin == task ? .takingBack : .marked
    return (try? await settle(left, from: beginning, by: agent, at: at, within: Deadline(clock.rest / 3))) != nil
  }

  /// Returns the unfinished cross-nation request stored in a resource, or nil if there is none.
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
      throw .damaged("the stored plan of a cross-nation request cannot be read", ["\(left.type)/\(left.id)"])
    }
    if let origin = left.intent.origin.home, origin != left.id.home, await isAway(origin, before: clock.rest) {
      throw EncounterError(.unavailable, "'\(origin)' does not answer: try again when that nation is reachable")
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
