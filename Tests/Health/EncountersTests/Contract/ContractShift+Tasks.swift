import QuartetBase
import QuartetEncounters

// The moves that concern ambulance tasks and callbacks.
extension ContractShift {
  func playTask(_ kind: ContractMove.Kind) async throws {
    let (ambulances, callbacks) = (record.open(.dispatch), record.open(.callback))
    switch kind {
    case .request: try await requestAmbulance(for: pickCall(record.openCalls))
    case .claim: try await claim(pickJob(ambulances.filter(\.isWaiting)))
    case .release:
      let job = try pickJob(ambulances.filter(\.isWaiting))
      try await perform(ReleaseTask(job.id, lease: lease(of: job)), as: .dispatch)
      job.lease = nil
    case .sendUnit:
      let job = try pickJob(ambulances.filter(\.isWaiting))
      let vehicle = unit("A\(nextSerial())", of: job.service)
      try await perform(AllocateUnit(vehicle, to: job.id, lease: lease(of: job)), as: .dispatch)
      (job.unit, job.lease, job.cleared) = (vehicle, nil, nil)
      job.sent.append((vehicle, job.id, at))
      if random.oneIn(3) { try await enterAndWithdraw(pick([.mobile, .onScene]), of: vehicle, on: job) }
    case .unitStatus: try await report(pick([.onScene, .clear]), on: pickJob(ambulances.filter { !$0.isWaiting }))
    case .upgrade:
      let job = try pickJob(ambulances)
      try await perform(
        UpgradePriority(of: job.id, to: ambulancePriority(in: job.service.nation), reason: "worse"), as: .dispatch)
    case .downgrade:
      let job = try pickJob(ambulances)
      let lower = try ambulancePriority(in: job.service.nation)
      try await perform(DowngradePriority(of: job.id, to: lower, reason: "better"), as: .dispatch)
      (job.rank, job.isDowngraded) = (lower.rank, true)
    case .reject:
      let job = try pickJob(ambulances)
      if job.isWaiting { _ = try await lease(of: job) }
      try await perform(RejectTask(job.id, reason: "diverted", unit: job.unit, lease: job.lease?.lease), as: .dispatch)
      (job.unit, job.lease, job.isOnScene, job.isUnitOnScene) = (nil, nil, false, false)
    case .standDown:
      let job = try pickJob(ambulances)
      try await perform(StandDown(job.id, reason: "111 to ring back"), as: .dispatch)
      job.end(at: at, isServed: false)
    case .mutualAid: try await handOver(pickJob(ambulances.filter(\.isWaiting)), to: pick(Self.services))
    case .requestCallback: try await requestCallback(for: pickCall(record.openCalls))
    case .claimCallback: try await claim(pickJob(callbacks))
    case .completeCallback:
      let job = try pickJob(callbacks)
      try await perform(CompleteCallback(job.id, lease: lease(of: job), outcome: "advised"), as: .callHandling)
      job.end(at: at, isServed: true)
    case .putBackCallback:
      let job = try pickJob(callbacks)
      let again = PutBackCallback(job.id, lease: try await lease(of: job), due: now.minutes(10), reason: "no answer")
      try await perform(again, as: .callHandling)
      job.lease = nil
    case .releaseCallback:
      let job = try pickJob(callbacks)
      try await perform(ReleaseTask(job.id, lease: lease(of: job)), as: .callHandling)
      job.lease = nil
      job.claims.removeLast()
    case .moveCallback:
      let job = try pickJob(callbacks)
      let provider = try pick(Self.services.filter { $0.nation == job.service.nation })
      try await perform(MoveCallback(job.id, to: provider, reason: "busy"), as: .callHandling)
      (job.service, job.lease) = (provider, nil)
      try checkServiceIsKnown(of: job)
    case .cancelCallback:
      let job = try pickJob(callbacks)
      try await perform(CancelCallback(job.id, reason: "not needed"), as: .callHandling)
      job.end(at: at, isServed: false)
    default: return
    }
  }

  private func requestAmbulance(for call: Call) async throws {
    let service = try pick([Ward.ambulance, Ward.welsh])
    let (urgency, need) = (try ambulancePriority(in: service.nation), random.oneIn(4) ? "backup" : "ambulance")
    note("\(need) from \(service), \(urgency.code), for \(call.id)")
    let asking = RequestAmbulance(for: call.id, from: service, urgency, at: R4.Location("3 Kiln Road"), need: need)
    let waiting = record.jobs(of: call).filter { $0.kind == .dispatch && $0.isWaiting }.map { "Task/\($0.id)" }
    let arranged = try await perform(asking, as: .callHandling)
    let beside = arranged.wasMerged ? [] : Set(waiting)
    try require(
      .place, named(by: .taskStands) == beside, "'task-stands' names \(named(by: .taskStands)), not \(beside)")
    guard arranged.wasMerged else {
      return try add(Job(arranged.task!, .dispatch, of: call, at: service, since: at), for: need)
    }
    for job in record.jobs(of: call) where job.isOpen && job.need == need {
      job.start = min(job.start, at)
      try await followMove(of: job, to: service)
    }
  }

  /// Checks that a job which a second request names another service for has either moved, or is said to be elsewhere.
  private func followMove(of job: Job, to service: Service) async throws {
    guard job.service != service, job.service.nation == job.call.nation else { return }
    let hasMoved =
      try await store.read(R4.Task.self, job.id, timeout: Self.patience).resource.service != job.service.code
    try require(.inSight, .inAnotherQueue, isTrue: !hasMoved)
    guard hasMoved else { return }
    let isMistyped = job.claims.isEmpty && !record.provenServices.contains(job.service)
    try require(.inSight, isMistyped && record.provenServices.contains(service), "\(job.id) has left \(job.service)")
    job.service = service
  }

  private func add(_ job: Job, for need: String) throws {
    job.need = need
    keepWait(for: job)
    try checkServiceIsKnown(of: job)
    record.jobs.append(job)
  }

  private func requestCallback(for call: Call) async throws {
    let provider = try pick(Self.services.filter { $0.nation == call.nation })
    var asking = try RequestCallback(for: call.id, by: provider, callbackPriority())
    asking.label = try pick([nil, nil, nil, nil, " ", "home visit", " Home  Visit", "referral"])
    let label = asking.label?.split(separator: " ").joined(separator: " ").unlessBlank
    let need = label?.lowercased() ?? "callback"
    let same = record.jobs(of: call).first { $0.isOpen && $0.need == need }
    let arranged = try await perform(asking, as: .callHandling)
    try require(.place, (arranged.wasMerged ? arranged.task : nil) == same?.id, "'\(need)' was merged wrongly")
    if let same { return try await followMove(of: same, to: provider) }
    let job = Job(arranged.task!, .callback, of: call, at: provider, since: at)
    job.label = label
    try add(job, for: need)
  }

  private func claim(_ job: Job) async throws {
    let isRenewal = job.lease.map { at < $0.until } ?? false
    job.lease =
      job.kind == .callback
      ? try await perform(ClaimCallback(job.id, holder: "nurse"), as: .callHandling)
      : try await perform(ClaimTask(job.id, holder: "desk"), as: .dispatch)
    if !isRenewal { job.claims.append(at) }
  }

  /// Returns the number of the job's claim, and claims it first if necessary.
  private func lease(of job: Job) async throws -> UInt64 {
    if job.lease.map({ at < $0.until }) != true { try await claim(job) }
    return job.lease!.lease
  }

  private func report(_ status: UnitStatus, on job: Job) async throws {
    let isRepeated = status == .onScene && job.isUnitOnScene
    try await perform(UpdateUnitStatus(job.unit!, on: job.id, status), as: .dispatch)
    guard !isRepeated else { return }
    try require(.place, .notReached, isTrue: status == .clear && !job.isOnScene)
    if status == .clear, job.isOnScene { job.end(at: at, isServed: true) }
    if status == .clear, job.isOpen { (job.cleared, job.unit) = ((job.unit!, at), nil) }
    if status == .onScene { (job.isOnScene, job.isUnitOnScene) = (true, true) }
    if status == .onScene, job.service.nation == job.call.nation { job.call.isAttendedSinceTriage = true }
  }

  /// Enters a status by mistake, and withdraws it. The job's record stays as it was, so the properties check that
  /// the patient does not count as reached.
  private func enterAndWithdraw(_ status: UnitStatus, of vehicle: Unit, on job: Job) async throws {
    let before = try await store.read(R4.Task.self, job.id, timeout: Self.patience).resource
    try await perform(UpdateUnitStatus(vehicle, on: job.id, status), as: .dispatch)
    try await accepted(WithdrawUnitStatus(vehicle, on: job.id, status), as: .dispatch)
    let after = try await store.read(R4.Task.self, job.id, timeout: Self.patience).resource
    if status == .onScene, job.service.nation == job.call.nation { job.call.isAttendedSinceTriage = true }
    let isUnchanged = (after.unitStatus, after.lead) == (before.unitStatus, before.lead)
    try require(.lateFacts, isUnchanged, "the withdrawn status '\(status)' still counts")
  }

  private func handOver(_ job: Job, to service: Service) async throws {
    note("to \(service)")
    let aid = MutualAid(job.id, to: service, reason: "nearer")
    job.id = try await perform("mutualAid", as: .dispatch) { desk, request throws(EncounterError) in
      try await desk.mutualAid(aid, as: request)
    }.id
    if service.nation != job.service.nation {
      job.openAt.append(at)
      job.isOnScene = false
    }
    (job.service, job.lease) = (service, nil)
    try checkServiceIsKnown(of: job)
  }
}
