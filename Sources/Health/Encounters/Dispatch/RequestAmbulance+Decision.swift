import QuartetBase
import QuartetJSON

extension RequestAmbulance {
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    let (loaded, _) = try view.encounter(encounter, .arrange)
    try view.require(
      service.nation == view.home, "service", "the queue is of the encounter's own nation: send it on by mutual aid")
    try view.requireAmbulance(priority)
    try view.require(keyPart(need) != nil, "need", "it has 1 to 64 of A-Z, a-z, 0-9, - and .")
    try view.requireNew(location, R4.Location.type)
    try view.need([Keys.task(ofNeed: need, encounter: encounter), Keys.openWork(encounter)])
    if let holder = try view.row(Keys.task(ofNeed: need, encounter: encounter)) {
      return try merge(&view, loaded, into: String(decoding: holder, as: UTF8.self))
    }
    if let task = try view.workElsewhere(encounter, for: need).first {
      throw .refused(
        EncounterError(
          .duplicate, "another nation's service has taken this over: tell it what has changed, or ask for another need",
          about: ["\(R4.Task.type)/\(task)"], rule: 4))
    }
    let patient = loaded.resource.json["subject"]
    let place = try view.create(location, role: "location")
    var request = R4.ServiceRequest(
      encounter: encounter, patient: patient, code: .concept(Vocabulary.needCode, need), performer: service, at: view.at)
    request.json.setMember("locationReference", to: [.reference(R4.Location.type, place.id)])
    let requested = try view.create(request, role: "request")

    var task = R4.Task(.dispatch, encounter: encounter, patient: patient, at: view.at)
    task.json.setMember("focus", to: .reference(R4.ServiceRequest.type, requested.id))
    task.setService(service.code)
    task.setNeed(need)
    task.setPriority(priority, rank: view.rank(of: priority, for: loaded.resource))
    let start = clockStart ?? view.at
    task.setClock(start: start, deadline: priority.targetSeconds.map { start.adding(seconds: $0) })
    let made = try view.create(task, role: "task")
    return Arranged(
      encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version),
      made: ["task": made, "request": requested, "location": place])
  }

  /// One open task for one need: what is asked for a second time can only make it more urgent, and tell where the
  /// patient is now.
  private func merge(
    _ view: inout DecisionView, _ loaded: Loaded<R4.Encounter>, into holder: String
  ) throws(DecisionStop) -> Arranged {
    guard let reference = LocalReference(holder) else { throw .refused(.damaged("a row of an index cannot be read")) }
    var task = try view.require(R4.Task.self, ResourceID(reference.id.text, at: view.home) ?? reference.id)
    var made = ["task": VersionedID(type: R4.Task.type, id: task.id, version: task.version)]
    if let place = try relocate(&view, task.resource) {
      var changed = task.resource
      changed.setMovedTo(place.id, at: view.at)
      made["location"] = place
      made["task"] = try view.update(task, changed)
      task = try view.require(R4.Task.self, task.id)
    }
    if let rank = task.resource.rank, priority.rank < rank {
      made["task"] = try view.reprioritise(task, to: priority, reason: nil)
    }
    return Arranged(
      encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version), made: made,
      wasMerged: true)
  }

  /// Keeps where the patient is now, if that is another place than was known. The request names all, the latest first.
  private func relocate(_ view: inout DecisionView, _ task: R4.Task) throws(DecisionStop) -> VersionedID? {
    guard let focus = task.focus, (focus.home ?? view.home) == view.home else {
      return try view.create(location, role: "location")
    }
    let request = try view.require(R4.ServiceRequest.self, focus)
    let places = request.resource.json["locationReference"]?.array ?? []
    if let latest = places.first?.referenced(R4.Location.type) {
      var known = try view.evidence(R4.Location.self, latest).json
      known.setMember("id", to: nil)
      if known == location.json { return nil }
    }
    let place = try view.create(location, role: "location")
    var changed = request.resource
    changed.json.setMember("locationReference", to: .array([.reference(R4.Location.type, place.id)] + places))
    try view.update(request, changed)
    return place
  }
}

extension DecisionView {
  /// Refuses what no ambulance is sent for: the task would stand in a queue where it has no place.
  func requireAmbulance(_ priority: Priority) throws(DecisionStop) {
    try require(
      priority.isAmbulance(of: home), "priority",
      """
      '\(priority.code)' is no ambulance priority of \(home): who needs no ambulance is given a disposition instead, and \
      what was sent is stood down
      """)
  }

  /// A task of dispatch and the status that `event` leads to. One that another nation hands over has to have arrived, unless
  /// it is stood down.
  mutating func dispatch(
    _ id: ResourceID, _ event: DispatchEvent
  ) throws(DecisionStop) -> (loaded: Loaded<R4.Task>, status: TaskStatus) {
    var loaded = try task(id, .dispatch)
    if event != .standDown, let intent = loaded.resource.intent, intent.origin != id {
      loaded = try received(loaded, by: intent)
    }
    return (loaded, try next(LifeCycles.dispatch, loaded.resource.status, event, of: loaded.reference))
  }

  /// The task that the operation is about, which must be of this kind.
  mutating func task(_ id: ResourceID, _ kind: R4.Task.Kind) throws(DecisionStop) -> Loaded<R4.Task> {
    let loaded = try subject(R4.Task.self, id)
    try require(loaded.resource.kind == kind, "task", "it is no task of \(kind.rawValue)")
    note(encounter: loaded.resource.encounter, patient: loaded.resource.patient)
    return loaded
  }

  /// Another priority in the same place of time: the clock stays, and so does the earlier deadline.
  mutating func reprioritise(
    _ loaded: Loaded<R4.Task>, to priority: Priority, reason: String?
  ) throws(DecisionStop) -> VersionedID {
    let status = try next(LifeCycles.dispatch, loaded.resource.status, .reprioritise, of: loaded.reference)
    let isUpgrade = priority.rank <= (loaded.resource.rank ?? 9)
    let start = loaded.resource.clockStart ?? at
    let target = priority.targetSeconds.map { start.adding(seconds: $0) }
    var changed = loaded.resource
    changed.setPriority(priority, rank: priority.rank)
    let deadlines = [target, isUpgrade ? loaded.resource.deadline : nil].compactMap { $0 }
    changed.setClock(start: start, deadline: deadlines.min())
    changed.setReason(reason)
    changed.setStatus(status, at: at)
    return try update(loaded, changed)
  }

  /// The request that a task serves ends with it. Of a task taken over from another nation it is at home there.
  mutating func endRequest(of task: R4.Task, _ status: String) throws(DecisionStop) {
    guard let focus = task.focus, (focus.home ?? home) == home else { return }
    let request = try require(R4.ServiceRequest.self, focus)
    var changed = request.resource
    changed.setStatus(status)
    try update(request, changed)
  }
}
