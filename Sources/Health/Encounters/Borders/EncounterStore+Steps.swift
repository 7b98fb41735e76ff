import QuartetBase
import QuartetJSON
import QuartetClient

// Operations that may reach over a border. Within a nation each is one transaction; between nations it is a
// ``BorderCrossing``, whose steps may be sent again like any other request, by this process or another.
extension EncounterStore {
  /// Another service takes a task over.
  ///
  /// Within a nation the task changes its queue in one transaction. Between nations it stays in its queue, marked as being
  /// handed over, until the other service has a task of its own; that one can be claimed once this one has ended. Should the
  /// caller die half way, ``settle(_:by:at:timeout:)`` completes it or takes it back, and after a minute a desk may claim this
  /// one. Should it be claimed meanwhile, the request is given up.
  public func mutualAid(
    _ aid: MutualAid, as request: Request
  ) async throws(EncounterError) -> Performed<VersionedID> {
    let clock = Deadline(request.deadline)
    var aid = aid
    aid.task = try await locate(R4.Task.type, aid.task, for: request, within: clock)
    guard aid.task.home != aid.service.nation else {
      return try await perform(
        ReassignTask(task: aid.task, service: aid.service, reason: aid.reason), as: request.within(clock))
    }
    let done = try await cross(
      .task(aid.task, to: aid.service, reason: aid.reason), R4.Task.self, aid.task, as: request, within: clock)
    return noting(Performed(done.made, nation: aid.service.nation, revision: done.revision, isRepeat: done.isRepeat), request)
  }

  /// Moves a booking to another slot. Between slots of two nations the new one is booked before the old is cancelled: both are
  /// held for a moment. Should the old one have changed meanwhile, the request is given up, and the new one is cancelled again.
  /// Should the caller die half way, ``settle(_:by:at:timeout:)`` does either.
  ///
  /// - Returns: the new appointment and the cancelled one.
  public func rebook(
    _ rebooking: RebookAppointment, as request: Request
  ) async throws(EncounterError) -> Performed<Written> {
    let clock = Deadline(request.deadline)
    var rebooking = rebooking
    rebooking.appointment = try await locate(R4.Appointment.type, rebooking.appointment, for: request, within: clock)
    rebooking.slot = try await locate(R4.Slot.type, rebooking.slot, for: request, within: clock)
    let old = rebooking.appointment
    guard let nation = rebooking.slot.home, nation != old.home else {
      return try await perform(rebooking, as: request.within(clock))
    }
    let done = try await cross(
      .booking(old, to: rebooking.slot, reason: rebooking.reason), R4.Appointment.self, old, as: request, within: clock)
    return noting(
      Performed(Written([done.made, done.ended]), nation: nation, revision: done.revision, isRepeat: done.isRepeat), request)
  }

  /// Two records are of one person: the duplicate becomes inactive and points to the survivor, which points back.
  ///
  /// Between nations the survivor names the duplicate first, then the duplicate ends. Of two requests that merge the same two
  /// records into each other at once, one is refused (`conflict`): one record always stays active. Should the caller die half
  /// way, ``settle(_:by:at:timeout:)`` completes it or takes it back.
  ///
  /// - Returns: the duplicate's record.
  @discardableResult
  public func merge(
    _ merging: MergePatients, as request: Request
  ) async throws(EncounterError) -> Performed<VersionedID> {
    let clock = Deadline(request.deadline)
    var merging = merging
    merging.duplicate = try await locate(R4.Patient.type, merging.duplicate, for: request, within: clock)
    merging.survivor = try await locate(R4.Patient.type, merging.survivor, for: request, within: clock)
    let duplicate = merging.duplicate
    guard let home = duplicate.home, merging.survivor.home != home else {
      return try await perform(merging, as: request.within(clock))
    }
    let done = try await cross(
      .record(duplicate, into: merging.survivor), R4.Patient.self, duplicate, as: request, within: clock)
    return noting(Performed(done.ended, nation: home, revision: done.revision, isRepeat: done.isRepeat), request)
  }

  private func noting<Result>(_ performed: Performed<Result>, _ request: Request) -> Performed<Result> {
    var request = request
    if case .time(let time)? = times.now(of: performed.nation) { request.clusterTime = time }
    return performed.noting(request)
  }

  private func locate(
    _ type: String, _ id: ResourceID, for request: Request, within clock: Deadline
  ) async throws(EncounterError) -> ResourceID {
    do throws(EncounterError) {
      return try await locate(type, id, timeout: clock.rest)
    } catch {
      throw error.told(of: request)
    }
  }

  /// Carries a request over a border out. Where another request has left the same resource half way, that one is settled first.
  private func cross<Subject: BorderSubject>(
    _ plan: BorderPlan, _ type: Subject.Type, _ origin: ResourceID, as request: Request, within clock: Deadline
  ) async throws(EncounterError) -> BorderCrossing.Decided {
    do throws(EncounterError) {
      return try await carry(BorderCrossing(plan, as: request), within: clock)
    } catch {
      guard error.code == .conflict, let left = try? await unfinished(type, origin, timeout: clock.rest),
        left.intent.request != request.id
      else { throw error }
      guard let now = await now(orElse: request.at, of: left.id.home, within: clock), left.isDue(at: now) else {
        throw error
      }
      _ = try await settle(left, by: request.agent, at: now, timeout: clock.rest)
      return try await carry(BorderCrossing(plan, as: request), within: clock)
    }
  }

  func carry(
    _ crossing: BorderCrossing, within clock: Deadline
  ) async throws(EncounterError) -> BorderCrossing.Decided {
    var crossing = crossing
    while true {
      switch crossing.demand {
      case .done(let result): return try result.get()
      case .perform(let operation, let request):
        crossing.learn(await step(operation, as: request.within(clock)))
      }
    }
  }

  private func step(
    _ operation: some EncounterOperation, as request: Request
  ) async -> Swift.Result<BorderCrossing.Step, EncounterError> {
    do throws(EncounterError) {
      let done = try await perform(operation, as: request)
      return .success(
        BorderCrossing.Step(
          recorded: done.result.recorded, at: done.nation, revision: done.revision, isRepeat: done.isRepeat))
    } catch {
      return .failure(error)
    }
  }
}

extension EncounterError {
  /// What it means for a request of which copies may have been sent before, from elsewhere.
  func told(of request: Request) -> EncounterError {
    guard mayPass, !request.isNew, outcome == .notApplied else { return self }
    var told = self
    told.outcome = .unknown
    return told
  }
}
