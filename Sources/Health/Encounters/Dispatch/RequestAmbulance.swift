/// Asks for an ambulance: a request and a task in the queue of a service. A second request for the same need while the
/// first is open is merged into it: it raises the priority if it is the higher, and another location becomes where the
/// patient is now. The task stays in its queue, and a warning says so if that is another service's. When another
/// nation's service has taken the first over it is refused (`duplicate`), and names the task.
public struct RequestAmbulance: EncounterOperation {
  public static let name = "requestAmbulance"
  public var encounter: ResourceID
  /// Whose queue; of the encounter's own nation. ``MutualAid`` carries the task to another's.
  public var service: Service
  public var priority: Priority
  public var location: R4.Location
  /// What for: one open task for each.
  public var need: String
  /// From which the waiting counts; nil: the request's time.
  public var clockStart: Instant?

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
    try view.require(
      service.nation == view.home, "service", "the queue is of the encounter's own nation: send it on by mutual aid")
    try view.requireAmbulance(priority)
    try view.require(keyPart(need) != nil, "need", "it has 1 to 64 of A-Z, a-z, 0-9, - and .")
    try view.requireNew(location, R4.Location.type)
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
    let place = try view.createInMinute(location, role: "location")
    var request = R4.ServiceRequest(
      encounter: encounter, patient: patient, code: .concept(Vocabulary.needCode, need), performer: service, at: view.at
    )
    request.json.setMember("locationReference", to: [.reference(R4.Location.type, place.id)])
    let requested = try view.createInMinute(request, role: "request")

    var task = R4.Task(.dispatch, encounter: encounter, patient: patient, at: view.at)
    task.json.setMember("focus", to: .reference(R4.ServiceRequest.type, requested.id))
    task.setService(service.code)
    task.setNeed(need)
    task.setPriority(priority, rank: view.rank(of: priority, for: loaded.resource))
    let start = clockStart ?? view.at
    task.setClock(start: start, deadline: priority.targetSeconds.map { start.adding(seconds: $0) })
    let made = try view.createInMinute(task, role: "task")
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
    view.warnUnless(task, isWith: service)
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
    guard let focus = task.focus, (focus.home ?? view.home) == view.home,
      let request = try view.loadUnlessDamaged(R4.ServiceRequest.self, focus)
    else { return try view.createInMinute(location, role: "location") }
    let places = request.resource.json["locationReference"]?.array ?? []
    // A place that is damaged, or at home in another nation, counts as another place.
    if let latest = places.first?.referenced(R4.Location.type),
      var known = try view.loadUnlessDamaged(R4.Location.self, latest)?.resource.json
    {
      known.setMember("id", to: nil)
      if known == location.json { return nil }
    }
    let place = try view.createInMinute(location, role: "location")
    var changed = request.resource
    changed.json.setMember("locationReference", to: .array([.reference(R4.Location.type, place.id)] + places))
    try view.update(request, changed)
    return place
  }
}

extension RequestAmbulance: FollowedUp {
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, isRepeat: Bool,
    warnings: inout [EncounterWarning]
  ) async {
    await store.warnOfFirstTask(of: service, clock, isRepeat: isRepeat, warnings: &warnings)
  }
}
