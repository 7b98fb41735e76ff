public import QuartetBase
package import QuartetJSON

/// Updates the details of an open call. Its tasks keep their queue positions, and feeds report them as changed. A nil
/// or blank argument leaves the stored value unchanged.
public struct AmendEncounter: EncounterOperation, Decodable {
  public static let name = "amendEncounter"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: ["Flag", R4.Location.type], readsAllergies: false, lifts: nil)
  public static let textBytesMax: Int = 2_000
  /// The maximum number of notes on a call. It is limited because every version of the encounter repeats all notes.
  public static let notesMax: Int = 100

  public var encounter: ResourceID
  /// The new complaint, which replaces the encounter's `reasonCode`.
  public var complaint: String?
  /// Where the patient is now, for every open task. It replaces the whole address.
  public var location: R4.Location?
  public var telephone: String?
  /// A note to append to the call's existing notes.
  public var note: String?
  /// A report on safety at the scene. A danger is added to the known dangers, and `safe` clears them all.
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
    for (path, text) in [("complaint", complaint), ("telephone", telephone), ("note", note)] {
      try view.require(
        text.byteCount <= Self.textBytesMax, path, "the text must not exceed \(Self.textBytesMax) bytes")
    }
    try view.need(R4.Encounter.type, encounter, likelyAbsent: [Keys.openWork(encounter)])
    let loaded = try view.subject(R4.Encounter.self, encounter)
    try loaded.resource.requireNotArchived()
    guard loaded.resource.status?.isTerminal == false else {
      let kept = loaded.resource.duplicateOf.map { ["\(R4.Encounter.type)/\($0)"] } ?? []
      let text =
        kept.isEmpty
        ? "the call has ended: reopen it, then amend the reopened call"
        : "the call is a duplicate: amend the call that was kept instead"
      throw .refused(EncounterError(.invalidTransition, text, about: [loaded.reference] + kept))
    }
    view.note(encounter: encounter, patient: loaded.resource.patient)
    var arranged = Arranged(encounter: VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version))
    var call = loaded.resource
    var change = CallChange(isAmendment: true)
    if let location, !location.isEmpty {
      try view.requireNew(location, R4.Location.type)
      let (location, isKnown) = try view.reconcile(location, with: loaded, isCorrection: true)
      let place = try view.createInMinute(location, role: "location")
      call.move(to: place.id, isSamePlace: isKnown)
      change.place = (place.id, location)
      arranged.made["location"] = place
    }
    try replaceFacts(in: &call, of: loaded, &view)
    if let note = note?.unlessBlank {
      try view.require(call.notes.count < Self.notesMax, "note", "a call cannot have more than \(Self.notesMax) notes")
      call.addNote(note, by: view.request.agent.noteAuthor, at: view.at, isCopied: view.request.isFromPaper)
    }
    guard call != loaded.resource else {
      // Nothing has changed, but still flag the tasks that were handed to another nation for synchronisation. An
      // earlier, identical amendment may not have reached them.
      try view.flagHandedOverTasksForSync(of: encounter)
      return arranged
    }
    arranged.encounter = try view.update(loaded, call)
    change.scene = call.scene
    try view.spread(change, in: encounter)
    return arranged
  }

  /// Applies the complaint, telephone number and scene report. A paper form that is older than the stored call can add
  /// missing values, but does not overwrite existing ones.
  private func replaceFacts(in call: inout R4.Encounter, of loaded: Loaded<R4.Encounter>, _ view: inout DecisionView)
    throws(DecisionStop)
  {
    let isOutdated = try view.isPaper(olderThan: R4.Encounter.type, encounter)
    func mayReplace(_ fact: String, isKnown: Bool) -> Bool {
      if isOutdated, isKnown { view.warnings.append(.newerThanPaper(fact, of: loaded.reference)) }
      return !(isOutdated && isKnown)
    }
    let reasons: [JSONValue] = complaint?.unlessBlank.map { [["text": .string($0)]] } ?? reasons ?? []
    if !reasons.isEmpty, mayReplace("complaint", isKnown: call.json["reasonCode"] != nil) {
      call.json.setMember("reasonCode", to: .array(reasons))
    }
    if let number = telephone?.unlessBlank, mayReplace("telephone", isKnown: call.telephone != nil) {
      call.setTelephone(number)
    }
    if let scene, mayReplace("scene", isKnown: scene.isSafe) { call.report(scene) }
    try view.require(
      (call.scene?.text).byteCount <= Self.textBytesMax, "scene",
      "the descriptions of dangers must not exceed \(Self.textBytesMax) bytes in total")
  }
}

extension AmendEncounter: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Arranged>) async {
    await reader.updateTasks(of: &performed, priority: nil, request)
  }
}
