public import QuartetBase
package import QuartetJSON

/// Records what was learnt during a live call. Its tasks keep their places in their queues, and feeds report them as
/// changed. What is nil or blank stays as it is.
public struct AmendEncounter: EncounterOperation {
  public static let name = "amendEncounter"
  public static let textBytesMax: Int = 2_000
  /// Each version of the encounter holds all its notes.
  public static let notesMax: Int = 100

  public var encounter: ResourceID
  /// It replaces `reasonCode`.
  public var complaint: String?
  /// Where the patient is now, for every open task. It replaces the whole address.
  public var location: R4.Location?
  public var telephone: String?
  /// It is added to the earlier ones.
  public var note: String?
  public var scene: SceneSafety?
  /// The complaint as CodeableConcepts.
  package var reasons: [JSONValue]?

  public init(
    _ encounter: ResourceID, complaint: String? = nil, location: R4.Location? = nil, telephone: String? = nil,
    note: String? = nil, scene: SceneSafety? = nil
  ) {
    self.encounter = encounter
    self.complaint = complaint
    self.location = location
    self.telephone = telephone
    self.note = note
    self.scene = scene
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    for (path, text) in [("complaint", complaint), ("telephone", telephone), ("note", note), ("scene", scene?.text)] {
      try view.require(text?.utf8.count ?? 0 <= Self.textBytesMax, path, "it has \(Self.textBytesMax) bytes at most")
    }
    try view.need(R4.Encounter.type, encounter, likelyAbsent: [Keys.openWork(encounter)])
    let loaded = try view.subject(R4.Encounter.self, encounter)
    guard loaded.resource.status?.isTerminal == false else {
      throw .refused(
        EncounterError(.invalidTransition, "the call has ended: reopen it, and amend that", about: [loaded.reference]))
    }
    view.note(encounter: encounter, patient: loaded.resource.patient)
    var arranged = Arranged(encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version))
    var call = loaded.resource
    var change = CallChange(isAmendment: true)
    if let location, !location.isEmpty {
      try view.requireNew(location, R4.Location.type)
      let place = try view.createInMinute(location, role: "location")
      call = try view.moving(loaded, to: place.id, location)
      change.place = (place.id, location)
      arranged.made["location"] = place
    }
    if let complaint = complaint?.unlessBlank { call.json.setMember("reasonCode", to: [["text": .string(complaint)]]) }
    if let reasons, !reasons.isEmpty { call.json.setMember("reasonCode", to: .array(reasons)) }
    if let telephone = telephone?.unlessBlank { call.setTelephone(telephone) }
    // To say again that there is a danger erases no words about it.
    if let scene, scene.text?.unlessBlank != nil || scene.isSafe != call.scene?.isSafe { call.setScene(scene) }
    if let note = note?.unlessBlank {
      try view.require(call.notes.count < Self.notesMax, "note", "a call has \(Self.notesMax) notes at most")
      call.addNote(note, by: view.request.agent.user, at: view.at)
    }
    guard call != loaded.resource else { return arranged }
    arranged.encounter = try view.update(loaded, call)
    try view.spread(change, in: encounter)
    return arranged
  }
}

extension AmendEncounter: FollowedUp, Reducible {
  func followUp<Store>(
    in store: EncounterStore<Store>, _ request: Request, _ clock: Deadline, _ performed: inout Performed<Arranged>
  ) async {
    await store.spread(nil, place: performed.result.made["location"]?.id, request, clock, warnings: &performed.warnings)
  }
}

extension DecisionView {
  /// Returns where the patient of a call is, as the call or one of its tasks knows it.
  mutating func place(of call: Loaded<R4.Encounter>) throws(DecisionStop) -> ResourceID? {
    for entry in try sharedRow(from: try row(Keys.openWork(call.id))).entries.reversed() {
      guard entry.value.string == R4.Task.Kind.dispatch.rawValue || call.resource.place == nil,
        let id = ResourceID(entry.id, at: home), let focus = try loadUnlessDamaged(R4.Task.self, id)?.resource.focus,
        let place = try loadUnlessDamaged(R4.ServiceRequest.self, focus)?.resource.places.first
      else { continue }
      return place
    }
    return call.resource.place
  }

  /// Returns the call with a new place. That the old place was safe says nothing about it, but a danger may move along.
  mutating func moving(
    _ call: Loaded<R4.Encounter>, to id: ResourceID, _ location: R4.Location, isKnownMove: Bool = false
  )
    throws(DecisionStop) -> R4.Encounter
  {
    var moved = call.resource
    moved.setPlace(id)
    if moved.scene?.isSafe == true, let old = try place(of: call),
      try loadUnlessDamaged(R4.Location.self, old)?.resource.isSamePlace(as: location) != true || isKnownMove
    {
      moved.setScene(nil)
    }
    return moved
  }
}
