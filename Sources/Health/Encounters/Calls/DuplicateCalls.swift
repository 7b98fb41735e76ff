import QuartetBase
import QuartetJSON

/// Merges a duplicate call's priority, waiting time, scene danger, details and patient into the call that is kept.
///
/// If both calls are in one nation, this is normally part of the transaction of ``CancelEncounter``. Otherwise it runs
/// as a second operation.
///
/// Quartet cannot tell which of two addresses or patients is right, so it overwrites neither. It copies the duplicate's
/// details into a note, lists its Patient record as possibly the same person's, and warns the user to decide.
struct MergeDuplicateCall: EncounterOperation {
  static let name: String = "joinDuplicate"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  /// The label from which this operation's request id is derived. Release 0.5.0 used the same label for the last step
  /// of its merge, so a merge that it completed is recognised as done and is not repeated.
  static let stepLabel: String = "note duplicate"

  var duplicate: ResourceID
  var kept: ResourceID

  // `prepared(in:_:)` fills in the properties below before the transaction, because `decide` cannot look them up.
  private var tasks: [R4.Task] = []
  private var own: ComparedCallDetails?
  private var other: ComparedCallDetails?
  /// False if the duplicate has a different patient who may be restricted. That patient's details must not be copied to
  /// a call that anybody may read.
  private var mayCopyDetails: Bool = false
  private var areTasksComplete: Bool = false
  private var patientWarning: EncounterWarning?

  private enum CodingKeys: CodingKey { case duplicate, kept }

  private struct ComparedCallDetails {
    var call: R4.Encounter
    var place: String?
    var patient: RowAddress?
    var patientID: ResourceID?
    var identity: PersonIdentity?
    var contact: String?
  }

  init(_ duplicate: ResourceID, into kept: ResourceID) {
    self.duplicate = duplicate
    self.kept = kept
  }

  var home: Nation? { kept.home }
  var duplicateAsRead: R4.Encounter? { own?.call }

  /// Refuses calls whose patients have different verified numbers. A record that could not be read refuses nothing.
  func requireOnePatient() throws(DecisionStop) {
    guard let mine = own?.identity, let theirs = other?.identity, mine.mustStayApart(from: theirs) else { return }
    let text: String =
      "the two calls are about patients with different verified numbers, so neither is a duplicate. "
      + "If a call has the wrong patient, link it to the right one first"
    throw .refused(
      EncounterError(.anothersRecord, text, about: [duplicate, kept].map { "\(R4.Encounter.type)/\($0)" }))
  }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    guard let own, other != nil else { throw .refused(EncounterError(.unavailable, "the two calls could not be read")) }
    view.note(encounter: kept, patient: try view.require(R4.Encounter.self, kept).resource.patient)
    try apply(own.call, ending: [], &view)
    return Written([])
  }

  /// - Parameter ended: the duplicate's tasks that the same transaction stands down.
  func apply(_ call: R4.Encounter, ending ended: [R4.Task], _ view: inout DecisionView) throws(DecisionStop) {
    try view.need(R4.Encounter.type, kept, likelyAbsent: [Keys.openWork(kept)])
    try raise(to: call, ending: ended, &view)
    try copyFacts(of: call, &view)
    if let patientWarning { view.warnings.append(patientWarning) }
  }

  private func raise(to call: R4.Encounter, ending ended: [R4.Task], _ view: inout DecisionView) throws(DecisionStop) {
    let about: [String] = ["\(R4.Encounter.type)/\(kept)"]
    let open: [R4.Task.Kind] = try view.openWork(kept).compactMap { R4.Task.Kind(rawValue: $0.value.string ?? "") }
    var hasAmbulance: Bool = open.contains(.dispatch)
    if !hasAmbulance { hasAmbulance = try !view.workElsewhere(kept).isEmpty }
    let unserved: [R4.Task] = ended + tasks.filter { $0.status != .completed }
    let callbacks: [Loaded<R4.Task>] =
      try unserved.contains { $0.kind == .callback } ? view.openCallbacks(of: kept) : []
    func isReplaced(_ task: R4.Task) -> Bool { callbacks.contains { $0.resource.isSameWork(as: task) } }
    guard ended.allSatisfy({ hasAmbulance || isReplaced($0) }) else {
      let text =
        "cancelling this duplicate would stand down its task, and the other call has no open task to replace it: "
        + "request the same help on the other call first, or keep this call"
      throw .refused(EncounterError(.conflict, text, about: about))
    }
    for task in ended where task.kind == .dispatch {
      guard let need = keyPart(task.need), need != "ambulance",
        try view.row(Keys.task(ofNeed: need, encounter: kept)) == nil, try view.workElsewhere(kept, for: need).isEmpty
      else { continue }
      let text =
        "this duplicate call has a task for extra help, such as backup, and the other call does not: "
        + "request the same help on the other call, "
        + "stand the task down, or keep this call instead"
      throw .refused(EncounterError(.conflict, text, about: about))
    }
    let priorities: [Priority] =
      (unserved.map { $0.input("priority")?["valueCodeableConcept"]?.statedPriority } + [call.triage]).compactMap(
        \.self)
    var doubts: [String] = []
    if !areTasksComplete {
      doubts.append(
        "the duplicate may have been more urgent than the kept call, or have waited longer: compare the two")
    }
    // Propagate the most urgent ambulance priority and the most urgent other priority separately, because a callback's
    // priority cannot raise an ambulance task.
    for isAmbulance in [true, false] {
      guard let priority = priorities.filter({ $0.isAmbulance == isAmbulance }).min(by: { $0.rank < $1.rank }) else {
        continue
      }
      if isAmbulance, !hasAmbulance {
        doubts.append(
          "the duplicate had priority \(priority.code), but the kept call has no open ambulance task: "
            + "request one if it is needed"
        )
      }
      if isAmbulance, hasAmbulance, try view.haveAllUnitsLeft(kept) {
        doubts.append(
          "the kept call's units have left the scene: request an ambulance if somebody is still waiting there")
      }
      try view.spread(CallChange(priority: priority, isDivisible: false), in: kept)
    }
    // A task that was handed over has ended unserved, but its successor may have been served.
    try view.keepWaitingTimes(of: unserved.filter { $0.successor == nil }, in: kept)
    let lost: [R4.Task] = unserved.filter { $0.kind == .callback && !isReplaced($0) }
    if lost.contains(where: \.isTelephoneCall) {
      doubts.append("the duplicate had a callback, but the kept call has no open callback: request one if it is needed")
    }
    if lost.contains(where: { $0.label != nil }) {
      doubts.append(
        "the duplicate had a labelled task, such as a visit, that the kept call lacks: request it if needed")
    }
    view.warnings += doubts.map { EncounterWarning(.belowTriage, $0, about: about) }
  }

  private func copyFacts(of call: R4.Encounter, _ view: inout DecisionView) throws(DecisionStop) {
    let loaded: Loaded<R4.Encounter> = try view.require(R4.Encounter.self, kept)
    let isOpen: Bool = loaded.resource.status?.isTerminal == false
    var changed: R4.Encounter = loaded.resource
    var isDangerLeft: Bool = false
    if let scene = call.scene, !scene.isSafe {
      changed.report(scene)
      isDangerLeft = !isOpen || (changed.scene?.text).byteCount > AmendEncounter.textBytesMax
      if isDangerLeft { changed = loaded.resource }
    }
    // The details of the duplicate (`own`) and of the kept call (`other`) were read before this transaction. Use them
    // only if both calls still have the same patient as then, and the duplicate the same address.
    let isComparable: Bool =
      own != nil && other != nil && own?.call.patient == call.patient && own?.call.place == call.place
      && other?.call.patient == loaded.resource.patient
    var isNoted: Bool = false
    var areNotesCopied: Bool = false
    if loaded.resource.takesDuplicatePatients {
      if !isComparable || !mayCopyDetails || call.lacksDuplicatePatient { changed.setLacksDuplicatePatient() }
      if isComparable, mayCopyDetails, let own {
        if let patient = own.patientID, own.patient != other?.patient { changed.addDuplicatePatient(patient) }
        for patient in call.duplicatePatients { changed.addDuplicatePatient(patient) }
      }
    }
    if isOpen, isComparable, mayCopyDetails, let own {
      let texts: [String?] = [call.json.complaint, own.place, call.telephone ?? own.contact] + call.notes.map(\.text)
      let said: String = texts.compactMap { $0?.unlessBlank }.joined(separator: "; ")
      isNoted = changed.notes.count < AmendEncounter.notesMax
      if isNoted, !said.isEmpty {
        let note = "From a duplicate call: " + said.shortened(to: AmendEncounter.textBytesMax - 100)
        let time: Instant = call.notes.compactMap(\.at).max() ?? call.start ?? view.at
        changed.addNote(note, by: view.request.agent.noteAuthor, at: time, isCopied: true)
        areNotesCopied = note.hasSuffix(said)
      }
    }
    if changed != loaded.resource {
      try view.update(loaded, changed)
      if isOpen { try view.spread(CallChange(isAmendment: true, scene: changed.scene), in: kept) }
    }

    let about: [String] = ["\(R4.Encounter.type)/\(duplicate)"]
    guard isComparable else {
      let text = "the two calls could not be compared: check that the kept call has all the duplicate's details"
      return view.warnings.append(EncounterWarning(.notMoved, text, about: about))
    }
    let facts: [(name: String, isLacking: Bool)] = [
      ("danger at the scene", isDangerLeft),
      ("address", own?.place != nil && own?.place.map(codeText) != other?.place.map(codeText)),
      ("complaint", !["", loaded.resource.json.complaint].contains(call.json.complaint)),
      ("telephone", call.telephone != nil && call.telephone != loaded.resource.telephone),
      ("notes", !call.notes.isEmpty && !areNotesCopied),
    ]
    let lacking: String = facts.filter(\.isLacking).map(\.name).joined(separator: ", ")
    guard !lacking.isEmpty else { return }
    let remark: String = isNoted && !isDangerLeft ? " (copied only into a note)" : ""
    let text = "the kept call lacks the duplicate's \(lacking)\(remark): amend the kept call with the correct details"
    view.warnings.append(EncounterWarning(.notMoved, text, about: about))
  }
}

extension MergeDuplicateCall: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func prepared(_ reader: CheckReader) async -> MergeDuplicateCall {
    var join: MergeDuplicateCall = self
    async let reading = reader.callParts(of: duplicate, types: [R4.Task.type], for: .duplicateTasks)
    async let otherDetails = details(of: kept, reader)
    join.own = await details(of: duplicate, reader)
    join.other = await otherDetails
    join.mayCopyDetails = join.own?.patient == join.other?.patient
    if !join.mayCopyDetails {
      let subject = Access.Subject.encounter(duplicate, near: .england)
      async let restrictions = reader.read(.duplicateDetails) { await $0.restrictions(of: [subject]) }
      join.patientWarning = await join.otherPatientWarning(reader)
      join.mayCopyDetails = await restrictions.value?[subject] == .unrestricted
    }
    let parts: CallResources = await reading
    let tasks: [R4.Task] = parts.read.compactMap { R4.Task(json: $0.json) }
    let homes: [Nation] = ([duplicate] + tasks.compactMap(\.successor)).compactMap(\.home)
    join.tasks = tasks
    join.areTasksComplete = parts.unread.isEmpty && !homes.contains(where: parts.silent.contains)
    return join
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Written>) async {
    await reader.updateTasks(of: &performed, priority: nil, request)
  }

  /// Returns a warning that the duplicate has a different Patient record. Returns nil if that record is anonymous and
  /// has no allergies, because the kept call then loses nothing.
  private func otherPatientWarning(_ reader: CheckReader) async -> EncounterWarning? {
    guard let own, let patient = own.patientID else { return nil }
    let summary: SafetySummary = await reader.safetySummary(about: .call(duplicate), adding: [], for: .duplicatePatient)
    guard own.identity?.isKnown == true || !summary.activeAllergies.isEmpty || !summary.warnings.isEmpty else {
      return nil
    }
    let text =
      "the two calls have different patient records. "
      + "If the duplicate's record is the correct one, link the kept call to it"
    let allergies: [String] = summary.activeAllergies.filter(\.isCertain).map(\.reference)
    return EncounterWarning(
      .notMoved, text, about: ["\(R4.Patient.type)/\(patient)"] + allergies.prefix(SafetySummary.namedMax))
  }

  private func details(of id: ResourceID, _ reader: CheckReader) async -> ComparedCallDetails? {
    await reader.read(.duplicateDetails) { try await details(of: id, in: $0) }.value ?? nil
  }

  private func details(of id: ResourceID, in store: StoreContext) async throws
    -> ComparedCallDetails?
  {
    var reader = RecordReader(store.within(store.timeout / 2))
    reader.takesLastKnown = true
    guard let stored = try await reader.find(R4.Encounter.type, id, near: duplicate.home),
      let call = R4.Encounter(json: stored.json)
    else { return nil }
    var details = ComparedCallDetails(call: call)
    let requests = try await store.resources(R4.ServiceRequest.self, of: stored.id, in: stored.nation)
    if let latest = call.latestPlace(among: requests.map(\.resource.json)) {
      details.place = try await reader.find(R4.Location.type, latest, near: stored.nation)?.json.placeText
    }
    if let owner = try await reader.owner(of: stored), let record = try await reader.patient(owner.id, near: owner.home)
    {
      details.patient = RowAddress(record.nation, Keys.body(R4.Patient.type, record.id))
      details.patientID = record.id
      details.identity = record.identity
      details.contact = record.resource.json["contact"]?[0]?["telecom"]?[0]?["value"]?.string
    }
    return details
  }
}

extension DecisionView {
  /// Partly reverses the merge of a duplicate call into the call `kept`, because the duplicate is being reopened.
  /// Removes the kept call's links to the duplicate's Patient records, and adds a note that explains this. The copied
  /// priority and dangers stay, because lowering or removing them needs a human decision.
  mutating func separate(_ duplicate: R4.Encounter, of records: [ResourceID], from kept: ResourceID)
    throws(DecisionStop)
  {
    guard kept.home == home, let loaded = try loadUnlessDamaged(R4.Encounter.self, kept),
      loaded.resource.takesDuplicatePatients
    else { return }
    var changed: R4.Encounter = loaded.resource
    changed.removeDuplicatePatients(records + duplicate.duplicatePatients)
    let note =
      "A duplicate call was reopened: its details may be another incident's, and its allergies are no longer shown here"
    if changed.status?.isTerminal == false, changed.notes.count < AmendEncounter.notesMax {
      changed.addNote(note, by: request.agent.noteAuthor, at: at)
    }
    if changed != loaded.resource { try update(loaded, changed) }
  }

  /// Lets the kept call's safety summary follow a cancelled duplicate to its new patient.
  mutating func relink(duplicate: R4.Encounter, to id: ResourceID, _ patient: R4.Patient) throws(DecisionStop) {
    guard duplicate.status == .cancelled, let kept = duplicate.duplicateOf, duplicate.patient != id else { return }
    guard kept.home == nil || kept.home == home else {
      let text = "the kept call is in another nation, so its safety summary lacks the new patient: link that call too"
      return warnings.append(EncounterWarning(.notMoved, text, about: ["\(R4.Encounter.type)/\(kept)"]))
    }
    guard let loaded = try loadUnlessDamaged(R4.Encounter.self, kept), loaded.resource.takesDuplicatePatients else {
      return
    }
    var changed: R4.Encounter = loaded.resource
    changed.removeDuplicatePatients([duplicate.patient].compactMap(\.self))
    if changed.patient != id {
      if patient.alerts.contains(.restricted) {
        changed.setLacksDuplicatePatient()
      } else {
        changed.addDuplicatePatient(id)
      }
    }
    if changed != loaded.resource { try update(loaded, changed) }
  }

  /// Returns true if every open ambulance task of the call has units, and all of those have a patient on board.
  fileprivate mutating func haveAllUnitsLeft(_ call: ResourceID) throws(DecisionStop) -> Bool {
    var tasks: [R4.Task] = []
    for entry in try openWork(call) where entry.value.string == R4.Task.Kind.dispatch.rawValue {
      guard let id = ResourceID(entry.id, at: home), let task = try loadUnlessDamaged(R4.Task.self, id) else {
        continue
      }
      tasks.append(task.resource)
    }
    for work in try workElsewhere(call) { tasks.append(try evidence(R4.Task.self, work.task)) }
    return tasks.allSatisfy { !$0.crew.isEmpty && $0.crew.allSatisfy { $0.status?.hasPatientOnBoard == true } }
  }
}

extension StoreContext {
  /// Merges a duplicate into the kept call in a separate transaction. The request id is derived from that of the
  /// cancellation, which makes the merge idempotent.
  func join(_ duplicate: ResourceID, into kept: ResourceID, after cancelling: Request) async -> [EncounterWarning] {
    let clock = Deadline(cancelling.deadline)
    var step: Request = cancelling.step(MergeDuplicateCall.stepLabel)
    step.isNew = false
    do {
      let kept: ResourceID = try await within(clock).locate(R4.Encounter.type, kept, near: duplicate.home)
      return try await perform(MergeDuplicateCall(duplicate, into: kept), as: step.within(clock)).warnings
    } catch {
      if error.code == .requestReused { return [] }
      let advice = "ring the service that has the kept call, and cancel the duplicate again to retry the copy"
      let about: [String] = ["\(R4.Encounter.type)/\(kept)"]
      return [
        EncounterWarning(
          .belowTriage,
          "the duplicate's priority and waiting time may not have been copied to the kept call: \(advice)", about: about
        ),
        EncounterWarning(
          .notMoved, "the duplicate's scene danger and details may not have been copied to the kept call: \(advice)",
          about: about),
      ]
    }
  }
}

extension RequestRecord {
  /// True if this request cancelled a call, and deferred any merge into the kept call to a second transaction.
  var defersDuplicateMerge: Bool {
    operation == CancelEncounter.name && !writes.isEmpty
      && pendingSteps.contains { if case .finish = $0 { true } else { false } }
  }
}

extension Check {
  static let duplicateDetails: Check = Check(
    subject: "details that only the duplicate has", advice: "compare the two calls")
  static let duplicateTasks: Check = Check(
    subject: "the duplicate's tasks", advice: "compare the two calls", ownCodes: [.belowTriage])
  static let duplicatePatient: Check = Check(
    subject: "the duplicate's patient", advice: "compare the two calls' patients", ownCodes: [.notMoved])
}
