import QuartetBase
import QuartetIdentifiers
import QuartetJSON

// What several decisions share.
extension DecisionView {
  /// Where `event` leads from `state`, or the refusal.
  func next<State: RawRepresentable<String>, Event: RawRepresentable<String>>(
    _ cycle: LifeCycle<State, Event>, _ state: State?, _ event: Event, of about: String
  ) throws(DecisionStop) -> State {
    guard let state else { throw .refused(.damaged("a resource has no valid FHIR R4 status", [about])) }
    guard let next = cycle.next(state, event) else {
      let allowed: [String] = cycle.steps.filter { $0.event == event }.map { "'\($0.from.rawValue)'" }
      let needed: String = allowed.isEmpty ? "" : ": it must be " + allowed.joined(separator: " or ")
      throw .refused(
        EncounterError(
          .invalidTransition, "this request is not allowed while the status is '\(state.rawValue)'\(needed)",
          about: [about]))
    }
    return next
  }

  /// The encounter that the operation is about, its next status, and its patient noted for the audit.
  ///
  /// - Parameter isSubject: whether the version that the request expects is the encounter's.
  mutating func encounter(
    _ id: ResourceID, _ event: EncounterEvent, isSubject: Bool = true
  ) throws(DecisionStop) -> (Loaded<R4.Encounter>, EncounterStatus) {
    let loaded = isSubject ? try subject(R4.Encounter.self, id) : try require(R4.Encounter.self, id)
    try loaded.resource.requireNotArchived()
    let status = try next(LifeCycles.encounter, loaded.resource.status, event, of: loaded.reference)
    if status.isTerminal, status != .enteredInError, status != loaded.resource.status { try requireStarted(loaded.resource) }
    note(encounter: id, patient: loaded.resource.patient)
    return (loaded, status)
  }

  /// For the audit.
  mutating func note(encounter: ResourceID?, patient: ResourceID?) {
    self.encounter = encounter
    self.patient = patient
  }

  /// What is still to be done for an encounter by services of the own nation.
  mutating func openWork(_ encounter: ResourceID) throws(DecisionStop) -> [SharedRow.Entry] {
    try sharedRow(from: try row(Keys.openWork(encounter))).entries.filter { HandedOver($0.value) == nil }
  }

  /// Open tasks of other nations' services that took over what was asked for here. Only where something was handed over
  /// are other keyspaces read; that a task has ended stays true, so that a decision may rest on it.
  ///
  /// - Parameter need: nil for all.
  /// - Returns: each with the task of the own nation that was handed over.
  mutating func workElsewhere(
    _ encounter: ResourceID, for need: String? = nil
  ) throws(DecisionStop) -> [(origin: String, task: ResourceID)] {
    var open: [(origin: String, task: ResourceID)] = []
    for entry in try sharedRow(from: try row(Keys.openWork(encounter))).entries {
      guard let work = HandedOver(entry.value), need == nil || work.need == need else { continue }
      if let task = try openTask(from: work.successor) { open.append((entry.id, task)) }
    }
    return open
  }

  /// The task itself, or the one that took its place; nil when it has ended, or came back to the own nation.
  private mutating func openTask(from first: ResourceID) throws(DecisionStop) -> ResourceID? {
    var id = first
    for _ in 0..<32 {
      let task = try evidence(R4.Task.self, id)
      if task.status?.isOpen == true { return (id.home ?? home) == home ? nil : id }
      guard let next = task.successor else { return nil }
      id = next
    }
    throw .refused(.damaged("a task's chain of handovers is too long or circular", ["\(R4.Task.type)/\(first)"]))
  }

  /// Refuses while something is still to be done.
  mutating func requireNoOpenWork(_ encounter: ResourceID, besides ended: [ResourceID] = []) throws(DecisionStop) {
    let own = try openWork(encounter).map(\.id).filter { !ended.map(\.text).contains($0) }
    let open = try own + workElsewhere(encounter).map(\.task.text)
    guard open.isEmpty else {
      throw .refused(
        .broken(
          rule: 6, "the encounter still has an open task: complete, stand down or cancel it first",
          open.map { "\(R4.Task.type)/\($0)" }))
    }
  }

  /// A resource that may be at home elsewhere.
  mutating func evidence<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID
  ) throws(DecisionStop) -> Resource {
    let nation = try home(of: type.type, id)
    guard nation != home else { return try require(type, id).resource }
    guard case .row(let bytes?) = try elsewhere(nation, Keys.body(type.type, id), mustAnswer: true) else {
      throw .refused(.notFound(type.type, id))
    }
    guard let json = try? JSONValue(parsing: bytes), let resource = Resource(json: json) else {
      throw .refused(.damaged("a stored resource cannot be read", ["\(type.type)/\(id)"]))
    }
    return resource
  }

  /// An active patient, wherever it is at home.
  mutating func activePatient(_ id: ResourceID) throws(DecisionStop) -> R4.Patient {
    let patient = try evidence(R4.Patient.self, id)
    guard patient.isActive else {
      guard let survivor = patient.replacedBy else { throw .refused(.inactive(id)) }
      throw .refused(
        EncounterError(
          .conflict, "the patient's record was replaced in a merge: use the surviving record",
          about: ["\(R4.Patient.type)/\(survivor)"]))
    }
    return patient
  }

  /// Refuses a resource that brings an id of its own, as ids are made here, or refers to what does not exist.
  mutating func requireNew(_ resource: some R4Resource, _ path: String) throws(DecisionStop) {
    guard resource.json["id"] == nil else {
      throw .refused(.invalid("\(path).id", "Quartet assigns the id of a new resource: leave it out"))
    }
    try requireReferred(by: resource)
  }

  /// Sees to it that what a resource refers to that was given exists; what it referred to `before` is not asked again.
  ///
  /// The operation itself compares the resource's patient and encounter with its own.
  mutating func requireReferred<Resource: R4Resource>(
    by resource: Resource, before: Resource? = nil
  ) throws(DecisionStop) {
    try requireNoMarks(in: resource.json, besides: before?.json)
    let known = before?.json.localReferences ?? []
    var given = resource.json
    for member in ["subject", "patient", "encounter"] { given.setMember(member, to: nil) }
    // Allergies and plain writes only record facts. Other operations may have to read what they refer to.
    let acceptsArchived: Bool = resource is AnyResource || resource is R4.AllergyIntolerance
    for reference in given.localReferences where reference.mustExist && !known.contains(reference) {
      if acceptsArchived { try requireExistsOrArchived(reference) } else { try requireExists(reference.type, reference.id) }
    }
  }

  /// Refuses what only operations may write: Quartet's own extensions, and the links of a merge.
  ///
  /// - Parameter before: the stored version. A caller may send its marks back unchanged.
  private func requireNoMarks(in json: JSONValue, besides before: JSONValue?) throws(DecisionStop) {
    func marks(_ json: JSONValue?) -> [JSONValue] {
      var json = json ?? .null
      // A new version gets the stored request over a border. A new resource must not bring one, because settling would carry it out.
      if json.members != nil, before != nil { json.setIntent(nil) }
      return (json["extension"]?.array ?? []).filter { $0["url"]?.string?.hasPrefix(Vocabulary.extensionBase) == true }
        + (json["link"]?.array ?? []).filter { ["replaces", "replaced-by"].contains($0["type"]?.string) }
    }
    try require(
      json.archiveTags.isEmpty || json.archiveTags == before?.archiveTags, "\(json.resourceType ?? "").meta.tag",
      "only archiving can set the tag that names an archive file: remove the tag")
    let known = marks(before)
    guard let mark = marks(json).first(where: { !known.contains($0) }) else { return }
    let type = json.resourceType ?? ""
    throw .refused(
      mark["url"] == nil
        ? .invalid("\(type).link", "only a merge writes 'replaces' and 'replaced-by': leave the link out, and merge the records")
        : .invalid("\(type).extension", "extensions under \(Vocabulary.extensionBase) are reserved for Quartet: remove the extension"))
  }

  /// Refuses a patient with a number that no scheme has: it would be found by nobody, or claimed for somebody else.
  /// - Parameter stored: the version before. An import may have stored such a number, which must not bar every update.
  func requireValidNumbers(_ patient: R4.Patient, besidesThoseOf stored: JSONValue? = .none) throws(DecisionStop) {
    let known: [JSONValue] = stored?.identifiers ?? []
    for (place, identifier) in (patient.json["identifier"]?.array ?? []).enumerated() {
      if known.contains(where: { $0["system"] == identifier["system"] && $0["value"] == identifier["value"] }) { continue }
      guard let scheme = identifier["system"]?.string.flatMap({ PatientNumber.Scheme(system: $0) }) else { continue }
      let path = "Patient.identifier[\(place)].value"
      guard let value = identifier["value"]?.string else { throw .refused(.invalid(path, "the number is missing")) }
      do {
        _ = try PatientNumber(value, as: scheme)
      } catch {
        throw .refused(.invalid(path, "the number \(error)"))
      }
    }
  }

  /// One wrong digit in a code of SNOMED CT or dm+d shows by its check digit. It would name another substance, or none.
  func requireValidCodes(in concept: JSONValue?, at path: String) throws(DecisionStop) {
    for (place, coding) in (concept?["coding"]?.array ?? []).enumerated() {
      guard let fault = SNOMEDCode.fault(system: coding["system"]?.string, code: coding["code"]?.string) else { continue }
      throw .refused(.invalid("\(path).coding[\(place)].code", "the code \(fault)"))
    }
  }

  /// Refuses a long reason or outcome, which every later version of the resource would repeat.
  func requireShortReason(in staged: Staged) throws(DecisionStop) {
    guard !sentWhole.contains(staged.id) else { return }
    func reasons(_ json: JSONValue) -> [String] {
      let texts: [JSONValue?] = [
        json["statusReason"]?["text"], json["cancelationReason"]?["text"], json["output"]?[0]?["valueString"],
        json.extension(R4.Encounter.reasonURL)?["valueString"], json.extension(LinkPatient.reasonURL)?["valueString"],
      ]
      return texts.compactMap { $0?.string }.filter { $0.utf8.count > AmendEncounter.textBytesMax }
    }
    try require(
      reasons(staged.body).allSatisfy { staged.before.map { reasons($0.body) }?.contains($0) == true }, "reason",
      "a reason or outcome must not exceed \(AmendEncounter.textBytesMax) bytes")
  }

  func require(_ condition: Bool, _ path: String, _ message: @autoclosure () -> String) throws(DecisionStop) {
    guard condition else { throw .refused(.invalid(path, message())) }
  }
}
