import QuartetBase
import QuartetJSON
import QuartetClient

/// An operation that may reach over a border. Within a nation it is one transaction; between nations it is a
/// ``BorderCrossing``, whose steps may be sent again like any other request, by this process or another.
protocol CrossingOperation<Result>: EncounterOperation {
  func run(in store: StoreContext, as request: Request) async throws(EncounterError) -> Performed<Result>
}

extension StoreContext {
  func noting<Result>(_ performed: Performed<Result>, _ request: Request) -> Performed<Result> {
    var request = request
    if case .time(let time)? = times.now(of: performed.nation) { request.clusterTime = time }
    return performed.noting(request)
  }

  func locate(_ type: String, _ id: ResourceID, for request: Request) async throws(EncounterError) -> ResourceID {
    do throws(EncounterError) {
      return try await locate(type, id)
    } catch {
      throw error.told(of: request)
    }
  }

  /// Carries a request over a border out. Where another request has left the same resource half way, that one is settled first.
  func cross<Subject: BorderSubject>(
    _ plan: BorderPlan, _ type: Subject.Type, _ origin: ResourceID, as request: Request
  ) async throws(EncounterError) -> BorderCrossing.Decided {
    do throws(EncounterError) {
      return try await carry(BorderCrossing(plan, as: request))
    } catch {
      guard error.code == .conflict, let left = await unlessFailed({ try await unfinished(type, origin) }),
        left.intent.request != request.id
      else { throw error }
      guard let now = await now(orElse: request.at, of: left.id.home), left.isDue(at: now) else {
        throw error
      }
      _ = try await settle(left, by: request.agent, at: now)
      return try await carry(BorderCrossing(plan, as: request))
    }
  }

  func carry(_ crossing: BorderCrossing) async throws(EncounterError) -> BorderCrossing.Decided {
    let isAway = await isAway(crossing.destination, before: clock.rest)
    return try await carry(crossing, isDestinationAway: isAway)
  }

  func carry(_ crossing: BorderCrossing, isDestinationAway: Bool) async throws(EncounterError) -> BorderCrossing.Decided {
    var crossing = crossing
    while true {
      switch crossing.demand {
      case .done(let result): return try result.get()
      case .perform(let operation, let request):
        if isDestinationAway, crossing.needsDestination {
          let message = "'\(crossing.destination)' does not answer: ring the receiving service, or try again when that nation is reachable"
          crossing.learn(.failure(EncounterError(.unavailable, message).told(of: request)))
          continue
        }
        crossing.learn(await step(operation, as: request.within(clock)))
      }
    }
  }

  private func step<Work: EncounterOperation>(
    _ operation: Work, as request: Request
  ) async -> Swift.Result<BorderCrossing.Step, EncounterError> {
    do throws(EncounterError) {
      // The last step of a merge is `MergePatients` itself, for which `perform` would begin the crossing again.
      let done = try await reporting(Work.name, in: operation.home) { () async throws(EncounterError) in
        try await performUnreported(operation, as: request)
      }
      var step = BorderCrossing.Step(
        recorded: done.result.recorded, at: done.nation, revision: done.revision, isRepeat: done.isRepeat)
      step.warnings = done.warnings
      return .success(step)
    } catch {
      return .failure(error)
    }
  }
}

extension EncounterError {
  /// What it means for a request of which copies may have been sent before, from elsewhere.
  func told(of request: Request) -> EncounterError {
    guard isUnanswered, !request.isNew, outcome == .notApplied else { return self }
    var told = self
    told.outcome = .unknown
    return told
  }
}
