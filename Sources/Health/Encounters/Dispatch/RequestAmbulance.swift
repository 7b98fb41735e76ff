import QuartetBase

/// Requests an ambulance, by creating a ServiceRequest and a task in a service's queue.
///
/// If the call already has an open task for the same ``need``, the request is merged into that task: it can raise the
/// priority, update the address and start the clock earlier. The task stays in its queue, with a warning if that is
/// another service's, unless that service's code was evidently mistyped. The priority and address also reach a task
/// that was handed to another nation, and the call's other tasks.
///
/// To queue backup for a task that already has a unit, use a different ``need``.
public struct RequestAmbulance: EncounterOperation, Decodable {
  public static let name = "requestAmbulance"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.Task.type, R4.ServiceRequest.type], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID
  /// The service whose queue gets the task. If it is in another nation, the task is created in the call's nation and
  /// then handed over, as with ``MutualAid``.
  public var service: Service
  public var priority: Priority
  /// The patient's address. Pass an empty Location to use the address that the call already has.
  public var location: R4.Location
  /// The kind of help, such as `ambulance` or `backup`. A call has one open task per need. It is stored unencrypted, so
  /// it must not contain patient data.
  public var need: String
  /// When the patient's waiting time began. If nil, it is the request's time, or the start of the call's earlier task for
  /// the same need if that ended without reaching the patient.
  public var clockStart: Instant?
  /// The call's earlier ServiceRequests, which supply the address if `location` is empty.
  private var earlier: [JSONValue] = []
  private var earlierTasks: [R4.Task] = []

  private enum CodingKeys: CodingKey { case encounter, service, priority, location, need, clockStart }

  public init(
    for encounter: ResourceID, from service: Service, _ priority: Priority, at location: R4.Location,
    need: String = "ambulance", clockStart: Instant? = nil
  ) {
    self.encounter = encounter
    self.service = service
    self.priority = priority
    self.location = location
    self.need = need
    self.clockStart = clockStart
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    let needs = keyPart(need) == nil ? [] : [Keys.task(ofNeed: need, encounter: encounter)]
    try view.need(R4.Encounter.type, encounter, likelyAbsent: needs + [Keys.openWork(encounter)])
    let (loaded, _) = try view.encounter(encounter, .arrange)
    if !priority.isAmbulance(of: service.nation) { try view.requireAmbulance(priority) }
    try view.require(keyPart(need) != nil, "need", "use 1 to 64 characters from A-Z, a-z, 0-9, - and .")
    try view.requireNew(location, R4.Location.type)
    var reconciled = self
    let (location, isKnown) = try view.reconcile(location, with: loaded, isCorrection: false, tasks: earlierTasks)
    reconciled.location = location
    var isRaise = false
    var arranged = try reconciled.arrange(&view, loaded, &isRaise)
    guard let task = arranged.task else { return arranged }
    let isAboveTriage = loaded.resource.triage != nil && loaded.resource.rank.map { priority.rank < $0 } == true
    if isRaise || isAboveTriage { view.postpone(.finish(call: encounter)) }
    // Raise the call's callbacks only if an existing task became more urgent, and not because a new task was created.
    var change = CallChange(priority: priority, concernsCallbacks: isRaise, own: (task, need))
    if !location.isEmpty, let place = arranged.made["location"]?.id {
      change.place = (place, location)
      // Update the encounter only if the new address could make it outdated: if it holds an address of its own, or a
      // "scene is safe" report. Otherwise it is enough that the call's ServiceRequests hold the address.
      if loaded.resource.place != nil || loaded.resource.scene?.isSafe == true {
        var call = loaded.resource
        call.move(to: place, isSamePlace: isKnown)
        arranged.encounter = try view.update(loaded, call)
      }
    }
    try view.spread(change, in: encounter)
    return arranged
  }

  /// Returns the Location for a new task: the given address, or else the call's known one.
  private func firstPlace(_ view: inout DecisionView, _ call: Loaded<R4.Encounter>) throws(DecisionStop) -> VersionedID
  {
    guard location.isEmpty else { return try view.createInMinute(location, role: "location") }
    let known: ResourceID? = try view.place(of: call, requests: earlier)
    if let visit = try view.visitPlace(forNewTaskOf: call, besides: known) {
      return try view.createInMinute(visit, role: "location")
    }
    if let known, try view.loadUnlessDamaged(R4.Location.self, known)?.resource.isEmpty == false {
      return VersionedID(type: R4.Location.type, id: known, version: 1)
    }
    view.warnings.append(
      EncounterWarning(
        .incomplete, "the ambulance request has no address: amend the call to add one", about: [call.reference]))
    return try view.createInMinute(location, role: "location")
  }

  private func arrange(_ view: inout DecisionView, _ loaded: Loaded<R4.Encounter>, _ isRaise: inout Bool)
    throws(DecisionStop) -> Arranged
  {
    try view.requireNotAhead(clockStart, at: "clockStart")
    try view.requireNotLongBefore(loaded.resource, clockStart, at: "clockStart")
    let start = clockStart ?? min(view.at, view.now)
    if let row = try view.row(Keys.task(ofNeed: need, encounter: encounter)) {
      let holder = String(decoding: row, as: UTF8.self)
      try backdate(LocalReference(holder)?.id.text ?? "", to: start, &view)
      return try merge(&view, loaded, into: holder, &isRaise)
    }
    if let work = try view.workElsewhere(encounter, for: need).first {
      isRaise = try priority.rank < view.evidence(R4.Task.self, work.task).rank.orLeastUrgent
      try backdate(work.origin, to: start, &view)
      return try merge(&view, loaded, into: work.task, handedOverFrom: work.origin)
    }
    try warnOfWaitingTasks(&view)
    let patient = loaded.resource.json["subject"]
    let place = try firstPlace(&view, loaded)
    var request = R4.ServiceRequest(
      encounter: encounter, patient: patient, code: .concept(Vocabulary.needCode, need), performer: service, at: view.at
    )
    request.json.setMember("locationReference", to: [.reference(R4.Location.type, place.id)])
    let requested = try view.createInMinute(request, role: "request")

    var task = R4.Task(.dispatch, encounter: encounter, patient: patient, at: view.at)
    task.json.setMember("focus", to: .reference(R4.ServiceRequest.type, requested.id))
    // A task for another nation starts in the queue of the call's own service, so that it is visible there until it is
    // handed over.
    task.setService(service.nation == view.home ? service.code : keyPart(loaded.resource.service) ?? service.code)
    task.setNeed(need)
    task.setDanger(loaded.resource.scene)
    task.setPriority(priority, rank: view.rank(of: priority, for: loaded.resource))
    task.setClock(start: start, deadline: priority.targetSeconds.map { start.adding(seconds: $0) })
    if clockStart == nil { try view.keepWait(among: earlierTasks, for: &task) }
    if task.clockStart == start { try warnIfCallIsFromPaper(loaded, &view) }
    if service.nation != view.home {
      // Store the handover intent with the new task, so that any client can complete the handover if this one crashes.
      let id = ResourceID(home: view.home, inMinuteOf: view.request.id, role: "task")
      let intent = BorderIntent(
        request: Self.handOver(of: view.request).id, since: view.now, origin: id, nation: service.nation,
        target: service.code, reason: Self.handOverReason)
      task.begin(intent, at: view.at)
    }
    let made = try view.createInMinute(task, role: "task")
    view.warnIfBelowTriage(priority.rank, of: loaded.resource, task: made.id)
    return Arranged(
      encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version),
      made: ["task": made, "request": requested, "location": place])
  }

  /// Starts the clock of the task that this request joins at `start`, if the user has stated that time and it is earlier.
  private func backdate(_ task: String, to start: Instant, _ view: inout DecisionView) throws(DecisionStop) {
    guard clockStart != nil || view.request.isFromPaper else { return }
    var asked = R4.Task(.dispatch, encounter: encounter, patient: nil, at: start)
    asked.setClock(start: start, deadline: nil)
    try view.keepWaitingTimes(of: [asked], in: encounter, only: task)
  }

  /// Warns if another ambulance of the call still waits for a unit, because a mistyped `need` would queue two.
  private func warnOfWaitingTasks(_ view: inout DecisionView) throws(DecisionStop) {
    let entries = try view.row(Keys.openWork(encounter)).flatMap { SharedRow($0) }?.entries ?? []
    guard entries.contains(where: { $0.value.string != R4.Task.Kind.callback.rawValue }) else { return }
    let open = try view.openTasks(among: entries.suffix(CallChange.tasksMax))
    let unread: [String] = open.filter { $0.task == nil }.map { "\(R4.Task.type)/\($0.id)" }
    if !unread.isEmpty {
      let text = "the call has another task that could not be read: make sure that two ambulances are needed"
      view.warnings.append(EncounterWarning(.unchecked, text, about: unread))
    }
    let waiting = open.filter { $0.task?.kind == .dispatch && $0.task?.status?.isQueued == true }
    guard !waiting.isEmpty else { return }
    let text =
      "a second ambulance is now queued, beside one that still waits for a unit: stand one down unless both are needed"
    view.warnings.append(EncounterWarning(.taskStands, text, about: waiting.map { "\(R4.Task.type)/\($0.id)" }))
  }

  /// Merges this request into the open task for the same need. That can only raise its priority and update its address.
  private func merge(
    _ view: inout DecisionView, _ loaded: Loaded<R4.Encounter>, into holder: String, _ isRaise: inout Bool
  ) throws(DecisionStop) -> Arranged {
    guard let reference = LocalReference(holder) else { throw .refused(.damaged("a row of an index cannot be read")) }
    var task = try view.require(R4.Task.self, ResourceID(reference.id.text, at: view.home) ?? reference.id)
    try view.redirect(&task, to: service)
    if task.resource.lead != nil { view.warnings.append(.alreadyAssigned(task.reference)) }
    warnOfClock(of: task.resource, task.reference, &view)
    var made = ["task": VersionedID(type: R4.Task.type, id: task.id, version: task.version)]
    if let place = try relocate(&view, task.resource) {
      var changed = task.resource
      changed.setMovedTo(place.id, at: view.at)
      made["location"] = place
      view.warnOfCrew(on: task)
      made["task"] = try view.update(task, changed)
      task = try view.require(R4.Task.self, task.id)
    }
    if let rank = task.resource.rank, priority.rank < rank {
      isRaise = true
      made["task"] = try view.reprioritise(task, to: priority, reason: nil)
    }
    view.warnIfBelowTriage(min(priority.rank, task.resource.rank.orLeastUrgent), of: loaded.resource, task: task.id)
    return Arranged(
      encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version), made: made,
      wasMerged: true)
  }

  /// Merges this request into a task that was handed to another nation. The changes are recorded in this nation, and
  /// the follow-up step after the transaction applies them to the task.
  private func merge(
    _ view: inout DecisionView, _ loaded: Loaded<R4.Encounter>, into id: ResourceID, handedOverFrom origin: String
  ) throws(DecisionStop) -> Arranged {
    guard let origin = ResourceID(origin, at: view.home), let nation = id.home else {
      throw .refused(.damaged("a row of an index cannot be read"))
    }
    let ended = try view.require(R4.Task.self, origin)
    let task = try view.evidence(R4.Task.self, id)
    let about = "\(R4.Task.type)/\(id)"
    if let holder = task.service.flatMap({ Service(nation, $0) }), holder != service {
      view.warnings.append(
        EncounterWarning(
          .handedOver, "the task was handed over to \(holder), and remains with that service", about: [about]))
    }
    warnOfClock(of: ended.resource, about, &view)
    if task.lead != nil { view.warnings.append(.alreadyAssigned(about)) }
    view.postpone(.passOn(task: id))
    var made = ["task": VersionedID(type: R4.Task.type, id: id, version: 1)]
    made["location"] = try relocate(&view, ended.resource)
    if made["location"] != nil || priority.rank < task.rank.orLeastUrgent || view.isStale(R4.Task.type, id) {
      try view.requestChange(of: ended.resource.successor ?? id, to: priority, reason: nil, on: origin)
    }
    // This request gives no new address, but an earlier change of address may not have reached the task in the other
    // nation. If the task lacks the latest address, include that address in the result.
    if made["location"] == nil, let latest = try latestPlace(of: ended.resource, &view), latest != task.movedTo {
      made["location"] = VersionedID(type: R4.Location.type, id: latest, version: 1)
    }
    return Arranged(
      encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version), made: made,
      wasMerged: true)
  }

  /// Returns the latest Location of the task's request, or nil if the patient has not moved since the task was created.
  private func latestPlace(of task: R4.Task, _ view: inout DecisionView) throws(DecisionStop) -> ResourceID? {
    guard let focus = task.focus else { return nil }
    let places = try view.require(R4.ServiceRequest.self, focus).resource.places
    return places.count > 1 ? places[0] : nil
  }

  /// Warns if the call was backdated from a paper form but this request is not. The user may have forgotten to give the
  /// form's time.
  private func warnIfCallIsFromPaper(_ call: Loaded<R4.Encounter>, _ view: inout DecisionView) throws(DecisionStop) {
    guard clockStart == nil, !view.request.isFromPaper, let head = try view.stored(R4.Encounter.type, call.id)?.head,
      let typed = head.storedAt, typed.seconds(since: head.at) > Request.aheadMax
    else { return }
    let text =
      "the call was entered from a paper form, but the task's waiting time starts now. "
      + "To count the earlier wait, request the ambulance again with the form's time"
    view.warnings.append(EncounterWarning(.clockStartsNow, text, about: [call.reference]))
  }

  private func warnOfClock(of task: R4.Task, _ about: String, _ view: inout DecisionView) {
    if let clockStart, clockStart != task.clockStart { view.warnings.append(.replaced("clockStart", of: about)) }
  }

  /// Stores the request's address and returns it, or returns nil if it is empty or the same as the task's.
  private func relocate(_ view: inout DecisionView, _ task: R4.Task) throws(DecisionStop) -> VersionedID? {
    guard !location.isEmpty, try !view.isAt(location, task) else { return nil }
    let place = try view.createInMinute(location, role: "location")
    try view.record(place.id, inRequestOf: task)
    return place
  }
}

extension RequestAmbulance: StagedOperation {
  func prepared(_ reader: CheckReader) async -> RequestAmbulance {
    var prepared = self
    async let tasks = reader.earlierTasks(of: encounter)
    if location.isEmpty { prepared.earlier = await reader.requests(of: encounter) }
    prepared.earlierTasks = await tasks
    return prepared
  }

  /// Fails fast if the call is stored in another nation that is partitioned, so that the user can open a new call
  /// instead of waiting. A transferred call remains in its original nation's keyspace.
  func check(_ reader: CheckReader, _ request: Request) async throws(EncounterError) {
    guard let home, home != service.nation, await reader.isAway(home, before: request.deadline) else { return }
    throw EncounterError(
      .unavailable,
      "this call is stored in '\(home)', which does not answer. "
        + "Unless \(service) already has a task for the call, "
        + "open a new call at that service for the same patient, and request the ambulance on the new call")
  }

  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Arranged>) async {
    let made: ResourceID? = performed.result.wasMerged ? nil : performed.result.task
    if !performed.tasksToPassOn.isEmpty {
      let told = await reader.passOnTasks(
        of: &performed, priority: priority, hasChanged: performed.result.made["location"] != nil, warnsIfEnded: true,
        request)
      if let news = told.first { performed.result.made["task"] = news.task }
    } else if service.nation != home, !performed.result.wasMerged {
      await handOver(reader, request, &performed)
    } else if let made {
      await reader.warnOfFirstTask(made, of: service, &performed)
    }
    await reader.updateTasks(of: &performed, priority: priority, request)
    await reader.warnOfBookings(&performed)
  }

  private static let handOverReason = "this service was asked"

  /// Derives, from the ambulance request, the sub-request that hands the new task over to another nation.
  private static func handOver(of request: Request) -> Request {
    var step = request.step("hand over")
    step.isNew = false
    return step
  }

  private func handOver(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Arranged>)
    async
  {
    guard let task = performed.result.task else { return }
    // If the destination is partitioned, roll the handover back at once. A local dispatcher can then send a unit, and
    // the task cannot be handed over unexpectedly later.
    let isAway = await reader.isAway(service.nation)
    let crossing = BorderCrossing(
      .task(task, to: service, reason: Self.handOverReason), as: Self.handOver(of: request),
      from: isAway ? .takingBack : .marked)
    do throws(EncounterError) {
      // Use only two thirds of the time, so that after a timeout there is time to look up the task's queue for the
      // warning.
      let decided = try await reader.write { (store) async throws(EncounterError) in
        try await store.within(reader.clock.rest * 2 / 3).carry(crossing, isDestinationAway: isAway)
      }
      performed.result.made["task"] = decided.made
      performed.warnings += decided.warnings.filter { $0.code == .notConfirmed }
      if !isAway { await reader.warnOfFirstTask(decided.made.id, of: service, &performed) }
    } catch {
      let stored = await reader.read(.taskQueue) { try await $0.read(R4.Task.self, task) }.value
      if isAway, let stored { performed.result.made["task"]?.version = stored.version }
      let waiting = stored?.resource
      if let successor = waiting?.successor {
        let warning = EncounterWarning(
          .handedOver, "the task has since been handed over to another nation", about: ["\(R4.Task.type)/\(successor)"])
        return performed.warnings.append(warning)
      }
      let queue = waiting?.service.flatMap { Service(performed.nation, $0) }?.description ?? "\(performed.nation)"
      let cause = error.isUnanswered ? "did not answer" : "did not receive the task, because the handover was aborted"
      let place = waiting?.status?.isOpen == false ? "The original task has ended" : "The task is with \(queue)"
      var advice = error.isUnanswered ? ": ring \(service), or move the task to a service that can send a unit" : ""
      if error.isUnanswered, waiting == nil || waiting?.intent != nil {
        advice += ". Unless the task is moved or claimed, it may still be handed over later"
      }
      performed.warnings.append(
        EncounterWarning(
          .notHandedOver, "\(service) \(cause). \(place)\(advice)",
          about: ["\(R4.Task.type)/\(task)"]))
    }
  }
}

extension Check {
  static let taskQueue: Check = Check(
    subject: "the service that has the task", advice: "look at both services' queues", isBrief: true)
}
