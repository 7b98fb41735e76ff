import QuartetBase
import QuartetJSON

/// What a sender's new versions of visits and Locations mean for the calls' tasks and messages.
///
/// Each change goes through the code of the operation that makes the same change. A field that an operation has set
/// keeps its value (see ``OperationField``), so a difference from the stored version is always the sender's own.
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
          try move(call, from: old, to: new, lastSent: before.head, &view)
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
    guard new.status?.isTerminal != true else {
      func reported(_ call: R4.Encounter) -> [JSONValue?] {
        [call.json["period"], .text(call.clinician), .string(call.json.complaint)]
      }
      let wasReported: Bool = old.outcome != nil || old.correctionReason != nil
      if wasReported, reported(old) != reported(new), try view.hasReport(id) { _ = try view.correctReport(of: call) }
      return
    }
    if old.visitLocation != new.visitLocation, let place = try view.visitPlace(of: new) {
      let former: R4.Location? = try view.visitPlace(of: old, asStored: true)
      try move(id, from: former, to: place, lastSent: view.lastSentHead(of: id), &view)
    }
    if old.json.complaint != new.json.complaint {
      let scene: SceneSafety? = try view.require(R4.Encounter.self, id).resource.scene
      try view.spread(CallChange(isAmendment: true, scene: scene), in: id)
    }
    if let priority = new.triage, priority.rank < (old.triage?.rank).orLeastUrgent {
      _ = try view.raiseTasks(
        of: id, to: priority, rank: view.rank(of: priority, for: new),
        kinds: view.request.isMinimal ? [.dispatch] : [.dispatch, .callback])
    }
  }

  /// Moves a call that has an address of its own. Any other call is shown at its visit's location anyway.
  /// - Parameter lastSent: the sender's previous version, if it is known.
  private func move(
    _ id: ResourceID, from former: R4.Location?, to place: R4.Location, lastSent: ResourceHead?,
    _ view: inout DecisionView
  ) throws(DecisionStop) {
    let call: Loaded<R4.Encounter> = try view.require(R4.Encounter.self, id)
    guard !place.isEmpty, place.text != former?.text,
      let knownID = try view.place(of: call, requests: requests[id] ?? []),
      let known = try view.loadUnlessDamaged(R4.Location.self, knownID)?.resource, known.text != place.text
    else { return }
    let isAmended: Bool = try view.isFromAmendment(knownID)
    if isAmended, try (view.stored(R4.Location.type, knownID)?.head.at).orLatest >= (lastSent?.at).orEarliest {
      let text: String =
        "the tasks keep their address, because it was amended after your previous version. "
        + "If the patient is at the address you gave, amend the call"
      return view.warnOnce(EncounterWarning(.addressKept, text, about: [call.reference]))
    }
    let copy: R4.Location = view.following(place, from: former, besides: known, of: call)
    var changed: R4.Encounter = call.resource
    let made: VersionedID = try view.createInMinute(copy, role: "location \(id)")
    changed.move(to: made.id, isSamePlace: false)
    try view.update(call, changed)
    try view.spread(CallChange(place: (made.id, copy), isAmendment: true, scene: changed.scene), in: id)
  }
}

extension R4.Encounter {
  /// The reference to where the visit takes place now, by FHIR's own field.
  package var visitLocation: JSONValue? {
    json.elements("location").last { $0["status"] == nil || $0["status"] == "active" }?["location"]
  }

  /// The visit's location if the encounter itself holds it, as a contained resource or as text.
  package var inlineVisitPlace: R4.Location? {
    let reference: String? = visitLocation?["reference"]?.string
    let contained: JSONValue? = json.elements("contained").first { "#\($0["id"]?.string ?? "")" == reference }
    return contained.flatMap { R4.Location(json: $0) } ?? visitLocation?["display"]?.string.map { R4.Location($0) }
  }
}

extension DecisionView {
  private static let versionsMax: UInt64 = 48
  /// Holds the address that the call had before a visit's location replaced it. The address's text shows it.
  private static let earlierAddressURL: String = Vocabulary.extensionBase + "earlier-address"

  /// - Parameter asStored: whether to ignore a new version of the Location in this transaction.
  mutating func visitPlace(of call: R4.Encounter, asStored: Bool = false) throws(DecisionStop) -> R4.Location? {
    guard let id = call.visitLocation?.referenced(R4.Location.type) else { return call.inlineVisitPlace }
    if !asStored, let sent = staged.first(where: { $0.type == R4.Location.type && $0.id == id }) {
      return R4.Location(json: sent.body)
    }
    guard case .row(let bytes?) = try elsewhere(id.home ?? home, Keys.body(R4.Location.type, id), mustAnswer: true)
    else { return call.inlineVisitPlace }
    return (try? JSONValue(parsing: bytes)).flatMap { R4.Location(json: $0) }
  }

  /// Returns the call's own copy of its visit's new location.
  ///
  /// If the call was not at the visit's former location, that field may mean something else, such as the call centre.
  /// The copy then shows the known address too.
  mutating func following(
    _ place: R4.Location, from former: R4.Location?, besides known: R4.Location, of call: Loaded<R4.Encounter>
  ) -> R4.Location {
    var copy: R4.Location = place
    for member in ["id", "meta", "managingOrganization", "endpoint"] { copy.json.setMember(member, to: nil) }
    let wasThere: Bool = known.isEmpty || known.isRepeated(by: place) || former.map { $0.isRepeated(by: known) } == true
    guard let earlier = wasThere ? known.json.extension(Self.earlierAddressURL)?["valueString"] : .text(known.text)
    else { return copy }
    copy.json.setExtension(Self.earlierAddressURL, "valueString", earlier)
    let text: String =
      "the visit has a new location, but its tasks were not at the old one, so they show both addresses: "
      + "amend the call with the right one"
    warnOnce(EncounterWarning(.addressChanged, text, about: [call.reference]))
    return copy
  }

  /// Returns the visit's location if its sender has corrected that since the call got the address `knownID`. A
  /// correction reaches a call at once only while it has an open task.
  mutating func correctedVisitPlace(of call: Loaded<R4.Encounter>, since knownID: ResourceID) throws(DecisionStop)
    -> R4.Location?
  {
    guard let id = call.resource.visitLocation?.referenced(R4.Location.type), id.isAtHome(in: home),
      let visit = try loadUnlessDamaged(R4.Location.self, id), visit.version > 1, !visit.resource.isEmpty,
      let known = try loadUnlessDamaged(R4.Location.self, knownID)?.resource, !visit.resource.isRepeated(by: known),
      try (stored(R4.Location.type, id)?.head.at).orEarliest > (stored(R4.Location.type, knownID)?.head.at).orLatest,
      let bytes = try row(Keys.oldBody(R4.Location.type, id, visit.version - 1)),
      let former = (try? JSONValue(parsing: bytes)).flatMap({ R4.Location(json: $0) }),
      former.text != visit.resource.text
    else { return nil }
    return following(visit.resource, from: former, besides: known, of: call)
  }

  /// Returns the latest stored version of a visit that its sender wrote, or nil if that is too far back.
  fileprivate mutating func lastSentHead(of call: ResourceID) throws(DecisionStop) -> ResourceHead? {
    var head: ResourceHead? = try stored(R4.Encounter.type, call)?.head
    for _ in 0..<Self.versionsMax {
      guard let version = head, let bytes = try row(Keys.request(version.request)) else { break }
      if RequestRecord(bytes, request: version.request, home: home)?.operation == StoreResources.name { return version }
      head = try row(Keys.oldHead(R4.Encounter.type, call, version.version - 1)).flatMap { ResourceHead($0) }
    }
    return nil
  }
}

extension StoreContext {
  /// Returns the calls with open tasks whose visits are at these Locations. No index leads from a Location to its visits,
  /// so this reads all such calls of the nation.
  fileprivate func workedCalls(at places: Set<ResourceID>, in home: Nation) async throws(EncounterError)
    -> [ResourceID: [ResourceID]]
  {
    guard !places.isEmpty else { return [:] }
    var ids: [ResourceID] = []
    try await scan(Keys.allOpenWork, of: home) { row in
      if let id = row.key.lastPart.flatMap({ ResourceID($0, at: home) }), id.isAtHome(in: home) { ids.append(id) }
    }
    var found: [ResourceID: [ResourceID]] = [:]
    for (id, json) in try await bodies(R4.Encounter.type, ids, near: home).sorted(by: { $0.key < $1.key }) {
      guard let call = R4.Encounter(json: json), call.status?.isTerminal == false,
        let place = call.visitLocation?.referenced(R4.Location.type), places.contains(place)
      else { continue }
      found[place, default: []].append(id)
    }
    return found
  }
}

extension CheckReader {
  /// Brings the tasks up to date that a sender's change could not reach in its own transaction.
  func followMirroredCalls(_ performed: inout Performed<Written>, _ request: Request) async {
    _ = await passOnTasks(of: &performed, priority: nil, request)
    await updateTasks(of: &performed, priority: nil, request)
  }
}

extension Check {
  fileprivate static let mirroredCalls: Check = Check(
    subject: "tasks that this change concerns", advice: "if an address or a start has changed, amend its call too")
}
