import QuartetBase
import QuartetJSON

/// What a sender's new versions of visits and Locations mean for the calls' tasks and messages. Each change goes through
/// the code of the operation that makes the same change.
struct MirroredCalls: Sendable {
  /// The calls with open tasks at each Location whose address changes.
  private var callsAtPlace: [ResourceID: [ResourceID]] = [:]
  /// The ServiceRequests of each visit whose location changes. They have the addresses of its ended tasks.
  private var requests: [ResourceID: [JSONValue]] = [:]
  /// The tasks of each visit whose start changes.
  private var tasks: [ResourceID: [R4.Task]] = [:]

  init() {}

  /// Looks up what a decision cannot.
  /// - Parameter replacing: the sender's resources that may replace stored ones.
  init(_ replacing: [(id: ResourceID, json: JSONValue)], in home: Nation, _ reader: CheckReader) async {
    func own(_ type: String) -> [(id: ResourceID, json: JSONValue)] {
      replacing.filter { $0.json.resourceType == type }
    }
    let visits = own(R4.Encounter.type).filter { $0.json["location"] != nil || $0.json["period"] != nil }
    let places = own(R4.Location.type)
    guard !visits.isEmpty || !places.isEmpty else { return }
    let found = await reader.read(.mirroredCalls) { store in
      async let oldVisits = store.bodies(R4.Encounter.type, visits.map(\.id), near: home)
      let oldPlaces = try await store.bodies(R4.Location.type, places.map(\.id), near: home)
      let changed = places.filter { place in oldPlaces[place.id].map { $0.placeText != place.json.placeText } == true }
      return (try await oldVisits, try await store.workedCalls(at: Set(changed.map(\.id)), in: home))
    }
    guard let (stored, calls) = found.value else { return }
    callsAtPlace = calls
    for (id, json) in visits {
      guard let old = stored[id].flatMap({ R4.Encounter(json: $0) }), let new = R4.Encounter(json: json) else {
        continue
      }
      if old.visitLocation != new.visitLocation { requests[id] = await reader.requests(of: id) }
      if new.start.orLatest < old.start.orEarliest { tasks[id] = await reader.tasksToMove(of: id, in: home) }
    }
  }

  func apply(_ view: inout DecisionView) throws(DecisionStop) {
    for staged in view.staged where !staged.isHidden {
      guard let before = staged.before else { continue }
      if let old = R4.Encounter(json: before.body) {
        try follow(staged.id, after: old, &view)
      } else if let old = R4.Location(json: before.body), let new = R4.Location(json: staged.body) {
        for call in callsAtPlace[staged.id] ?? []
        where try view.load(R4.Encounter.self, call)?.resource.visitLocation?.referenced(R4.Location.type) == staged.id
        {
          try view.moveVisit(call, from: old, to: new, lastSentAt: before.head.at)
        }
      }
    }
  }

  private func follow(_ id: ResourceID, after old: R4.Encounter, _ view: inout DecisionView) throws(DecisionStop) {
    let call: Loaded<R4.Encounter> = try view.require(R4.Encounter.self, id)
    let new: R4.Encounter = call.resource
    // A PUT never moves a patient down a queue.
    if let start = new.start, let former = old.start, start < former {
      try view.moveWaits(of: tasks[id] ?? [], from: former, to: start)
    }
    guard new.status?.isTerminal != true else { return try correctReport(of: call, after: old, &view) }
    guard
      new.visitLocation != old.visitLocation || new.sentComplaint != old.sentComplaint
        || new.sentPriority != old.sentPriority
    else { return }
    let last: (head: ResourceHead, visit: R4.Encounter)? = try view.lastSentVersion(of: id)
    if old.visitLocation != new.visitLocation, let place = try view.visitPlace(of: new) {
      let former: R4.Location? = try view.visitPlace(of: old, asStored: true)
      try view.moveVisit(id, from: former, to: place, lastSentAt: last?.head.at, requests: requests[id] ?? [])
    }
    let previous: R4.Encounter = last?.visit ?? old
    var notes: [String] = []
    if new.sentComplaint != previous.sentComplaint, new.sentComplaint != new.json.complaint, !new.sentComplaint.isEmpty
    {
      notes.append("The supplier's system now has the complaint: \(new.sentComplaint)")
    }
    if let priority = new.sentPriority, priority != previous.sentPriority,
      try !raise(call, to: priority, from: previous.sentPriority, &view)
    {
      notes.append("The supplier's system now has the priority \(priority.conceptText ?? "that is not named")")
    }
    guard !notes.isEmpty || old.json.complaint != new.json.complaint else { return }
    var noted: Loaded<R4.Encounter> = try view.require(R4.Encounter.self, id)
    for note in notes where noted.resource.notes.count < AmendEncounter.notesMax {
      noted.resource.addNote(
        note.shortened(to: AmendEncounter.textBytesMax), by: view.request.agent.noteAuthor, at: view.at)
    }
    try view.update(noted, noted.resource)
    try view.spread(CallChange(isAmendment: true, scene: noted.resource.scene), in: id)
  }

  /// Raises the call's tasks to a priority that its sender has raised. That also holds after a triage in Quartet, because
  /// the sender may know that the patient has got worse.
  /// - Returns: false if staff may not otherwise see the new priority.
  private func raise(
    _ call: Loaded<R4.Encounter>, to stated: JSONValue, from former: JSONValue?, _ view: inout DecisionView
  ) throws(DecisionStop) -> Bool {
    func known(_ concept: JSONValue?) -> Priority? {
      let bare: String? = concept?.elements("coding").first { $0["system"] == nil }?["code"]?.string
      return concept?.statedPriority ?? bare.flatMap { Priority(view.home, $0) }
    }
    let open: [R4.Task?] = try view.openTasks(of: call.id).map(\.task)
    let isShown: Bool = call.resource.json["priority"] == stated
    guard let priority = known(stated) else {
      if !open.isEmpty { view.warnOnce(.notRaised("the visit's priority has no code that Quartet knows")) }
      return open.isEmpty && isShown
    }
    guard priority.rank < (known(former)?.rank).orLeastUrgent else { return true }
    let downgraded: Instant? = open.compactMap { $0?.isDowngraded == true ? $0?.changed : nil }.max()
    if let sent = call.resource.json.lastUpdated,
      downgraded.orEarliest.seconds(since: sent) > DecisionView.clockSlackSeconds
    {
      view.warnOnce(.notRaised("the task was downgraded after this version was made"))
      return false
    }
    _ = try view.raiseTasks(
      of: call.id, to: priority, rank: view.rank(of: priority, for: call.resource),
      kinds: view.request.isMinimal ? [.dispatch] : [.dispatch, .callback])
    return isShown
  }

  private func correctReport(of call: Loaded<R4.Encounter>, after old: R4.Encounter, _ view: inout DecisionView)
    throws(DecisionStop)
  {
    func reported(_ call: R4.Encounter) -> [JSONValue?] {
      [call.json["period"], .text(call.clinician), .string(call.json.complaint)]
    }
    guard old.outcome != nil || old.correctionReason != nil, reported(old) != reported(call.resource),
      try view.hasReport(call.id), try view.correctReport(of: call) != nil
    else { return }
    var corrected: R4.Encounter = call.resource
    corrected.json.setExtension(
      R4.Encounter.correctionURL, "valueString", "the supplier's system has corrected the call")
    try view.update(call, corrected)
  }
}

extension DecisionView {
  private static let sentVersionsMax: UInt64 = 48

  /// Returns the latest stored version of a visit that its sender wrote, or nil if that is too far back.
  fileprivate mutating func lastSentVersion(of call: ResourceID) throws(DecisionStop)
    -> (head: ResourceHead, visit: R4.Encounter)?
  {
    guard let current = try stored(R4.Encounter.type, call) else { return nil }
    var head: ResourceHead? = current.head
    for _ in 0..<Self.sentVersionsMax {
      guard let version = head, let record = try row(Keys.request(version.request)) else { break }
      if RequestRecord(record, request: version.request, home: home)?.operation == StoreResources.name {
        let isCurrent: Bool = version.version == current.head.version
        let bytes: [UInt8]? =
          isCurrent ? current.bytes : try row(Keys.oldBody(R4.Encounter.type, call, version.version))
        return bytes.flatMap { try? JSONValue(parsing: $0) }.flatMap { R4.Encounter(json: $0) }.map { (version, $0) }
      }
      head = try row(Keys.oldHead(R4.Encounter.type, call, version.version - 1)).flatMap { ResourceHead($0) }
    }
    return nil
  }
}

extension CheckReader {
  /// Brings the tasks up to date that a sender's change could not reach in its own transaction.
  func followMirroredCalls(_ performed: inout Performed<Written>, _ request: Request) async {
    _ = await passOnTasks(of: &performed, priority: nil, request)
    await updateTasks(of: &performed, priority: nil, request)
    let places: [VersionedID] = performed.result.resources.filter { $0.type == R4.Location.type && $0.version > 1 }
    guard !places.isEmpty else { return }
    let home: Nation = performed.nation
    let changed = await read(.mirroredCalls) { try await $0.addresses(changedBy: request.id, among: places, in: home) }
    for nation in Nation.allCases where nation != home && changed.value?.isEmpty == false {
      let calls = await read(.mirroredCalls) { try await $0.workedCalls(at: changed.value ?? [], in: nation) }
      for (place, call) in (calls.value ?? [:]).flatMap({ place, calls in calls.map { (place, $0) } }) {
        performed.warnings += await follow(place, with: call, request)
      }
    }
  }

  private func follow(_ place: ResourceID, with call: ResourceID, _ request: Request) async -> [EncounterWarning] {
    var step: Request = request.step("follow \(call)").within(clock)
    step.isNew = false
    do {
      return try await perform(FollowVisitLocation(encounter: call, location: place), as: step).warnings
    } catch {
      let text: String =
        "a call in another nation is at this Location, and may not have its new address: amend the call"
      return [EncounterWarning(.notUpdated, text, about: ["\(R4.Encounter.type)/\(call)"])]
    }
  }
}

extension Check {
  fileprivate static let mirroredCalls: Check = Check(
    subject: "tasks that this change concerns", advice: "if an address or a start has changed, amend its call too")
}
