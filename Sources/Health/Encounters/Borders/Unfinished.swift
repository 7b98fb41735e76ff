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

extension StoreContext {
  @discardableResult
  package func settle(_ left: Unfinished, by agent: Agent, at: Instant) async throws(EncounterError) -> Settlement {
    try await settle(left, from: .marked, by: agent, at: at)
  }

  package func settleHandOvers(in list: [QueueItem], by agent: Agent, at: Instant) async -> Bool {
    var wasDue = false
    guard list.contains(where: \.isBeingHandedOver) else { return false }
    guard let at = await now(orElse: at, of: list.first?.task.home) else { return false }
    for item in list where item.isBeingHandedOver {
      guard let left = await handOver(of: item.task), left.isDue(at: at) else { continue }
      wasDue = true
      if await !settles(left, from: .marked, by: agent, at: at), left.intent.origin == item.task {
        _ = await settles(left, from: .takingBack, by: agent, at: at)
      }
    }
    return wasDue
  }

  /// - Returns: true if the task had a handover, and that was settled.
  @discardableResult
  package func settleHandOver(of task: ResourceID, by agent: Agent, at: Instant) async -> Bool {
    guard let left = await handOver(of: task),
      let at = await now(orElse: at, of: left.id.home)
    else { return false }
    if !left.isDue(at: at) {
      // The handover is not yet overdue. Roll it back early only if the destination is known to be partitioned, so that
      // the patient does not wait a minute for nothing.
      let patience = min(clock.rest, AbsenceWatch.timeoutMax)
      guard left.intent.origin == task, await isAway(left.intent.nation, before: patience) else { return false }
    }
    let beginning: BorderCrossing.Beginning = left.intent.origin == task ? .takingBack : .marked
    return await settles(left, from: beginning, by: agent, at: at)
  }

  // Settling is no part of the caller's answer. If it fails, the task stays marked as being handed over.

  private func handOver(of task: ResourceID) async -> Unfinished? {
    await logging(to: nil).unlessFailed { try await unfinished(R4.Task.self, task) }
  }

  private func settles(_ left: Unfinished, from beginning: BorderCrossing.Beginning, by agent: Agent, at: Instant) async
    -> Bool
  {
    let store = within(clock.rest / 3).logging(to: nil)
    return await store.unlessFailed { try await store.settle(left, from: beginning, by: agent, at: at) } != nil
  }

  /// Returns the unfinished cross-nation request stored in a resource, or nil if there is none.
  func unfinished<Subject: BorderSubject>(_ type: Subject.Type, _ id: ResourceID) async throws(EncounterError)
    -> Unfinished?
  {
    let found = try await read(type, id, includingHidden: true)
    return found.resource.intent.map { Unfinished(type: Subject.type, id: found.id, intent: $0) }
  }

  private func settle(
    _ left: Unfinished, from beginning: BorderCrossing.Beginning, by agent: Agent, at: Instant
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
      _ = try await carry(BorderCrossing(plan, as: request, from: beginning))
      return .completed
    } catch {
      guard error.isFinal else { throw error }
      return .takenBack
    }
  }
}
