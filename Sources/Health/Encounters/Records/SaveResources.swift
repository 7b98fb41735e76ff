package import QuartetBase
package import QuartetIdentifiers
package import QuartetJSON

/// Atomically creates a patient, encounters and findings about one person, with the same validation as the other
/// operations.
package struct SaveResources: EncounterOperation {
  package static let name = "saveResources"
  package static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  /// The resource types of findings. Quartet enforces no status life cycle for them, so they can be stored as sent.
  package static let findingTypes: [String] = ["Observation", "Condition", "Procedure", R4.AllergyIntolerance.type]
  package static let types: [String] = [R4.Patient.type, R4.Encounter.type] + findingTypes
  /// The types that a relative reference may name only if the resource is stored.
  package static let requiredTargets: [String] = types + ["Medication"]
  /// The error for a transaction about several patients, which must go through ``ReceiveResources`` instead.
  package static let severalPatients: EncounterError = .invalid(
    "Bundle.entry.subject", "the transaction is about several patients")

  /// The condition of a FHIR conditional create: the resource is created only if no existing one has this identifier.
  package enum CreateCondition: Hashable, Sendable {
    case number(PatientNumber)
    /// An identifier that is matched within one patient's resources. If `system` is nil, only the value is compared.
    case identifier(system: String?, value: String)

    package func isMet(by resource: JSONValue) -> Bool {
      switch self {
      case .number(let number): R4.Patient(json: resource)?.numbers.contains { $0.number == number } == true
      case .identifier(let system, let value):
        resource.identifiers.contains {
          $0["value"]?.string == value && (system == nil || $0["system"]?.string == system)
        }
      }
    }
  }

  /// One resource to create. Only the fields that the caller sent are encoded as the request's arguments. The others
  /// come from lookups, which may give different results on a retry.
  package struct Entry: Hashable, Sendable, Encodable {
    /// The temporary reference by which other entries refer to this resource.
    package let placeholder: String?
    package let json: JSONValue
    /// The resource with its references resolved to Quartet's ids.
    package var resolved: JSONValue
    package var condition: CreateCondition?
    /// An existing resource that matches the condition. If set, this entry creates nothing.
    package var existing: VersionedID?
    /// The names of the fields in which Quartet stores a different reference from the one that the caller sent.
    package var replacedMembers: [String] = []
    /// True if a conditional reference is stored by identifier, because its target may be archived.
    package var hasUnmatchedReference: Bool = false

    private enum CodingKeys: CodingKey { case placeholder, json }

    package init(_ json: JSONValue, placeholder: String? = nil) {
      self.placeholder = placeholder
      self.json = json
      resolved = json
    }
  }

  package let nation: Nation
  package let entries: [Entry]
  /// True if the request is known to have run before. The lookups for the entries were then skipped, so only the stored
  /// result may be returned.
  package var isKnownRepeat: Bool = false
  private var mayChangeMatch: Bool = true

  private enum CodingKeys: CodingKey { case nation, entries }

  package init(at nation: Nation, _ entries: [Entry]) {
    self.nation = nation
    self.entries = entries
  }

  package var home: Nation? { nation }

  /// Returns a reference to the entry at this index, which works even if that entry has no placeholder.
  package static func link(toEntry place: Int) -> String { "urn:quartet:entry:\(place)" }

  /// Returns the start time of the encounter that this request opens as a call. The request is recorded as having
  /// happened at that time, as when a call is entered later from a paper form. Returns nil if there is no such
  /// encounter, or if it is planned for the future.
  package func openingTime(now: Instant) -> Instant? {
    guard let encounter = opening.flatMap({ R4.Encounter(json: entries[$0].json) }), let start = encounter.start else {
      return nil
    }
    return encounter.status == .planned && start > now ? nil : start
  }

  /// The index of the first new encounter that is planned, arrived or in progress, and has no end time. This encounter
  /// is opened as a call, unless its start is inexact or in the future.
  private var opening: Int? {
    entries.firstIndex { entry in
      guard entry.existing == nil, let status = R4.Encounter(json: entry.json)?.status else { return false }
      return [.planned, .arrived, .inProgress].contains(status) && entry.json["period"]?["end"] == nil
    }
  }

  /// Creates the resources, and returns their ids in the order of the entries.
  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    guard !isKnownRepeat else { throw .refused(.requestRecordGone) }
    let types = entries.map { $0.json.resourceType ?? "" }
    try view.require(
      types.allSatisfy(Self.types.contains), "Bundle.entry", "only \(Self.types.joined(separator: ", ")) can be saved")
    guard types.count(where: { $0 == R4.Patient.type }) <= 1 else { throw .refused(Self.severalPatients) }
    var names: [VersionedID] = []
    var targets: [String: String] = [:]
    for (place, entry) in entries.enumerated() {
      let id = try conditionalID(of: entry, &view) ?? id(of: place, view.request.id)
      names.append(entry.existing ?? VersionedID(type: types[place], id: id, version: 1))
      targets[Self.link(toEntry: place)] = names[place].reference
      if let placeholder = entry.placeholder { targets[placeholder] = names[place].reference }
    }
    let bodies: [JSONValue] = entries.map { $0.resolved.replacingReferences(targets) }
    let new: [Int] = entries.indices.filter { entries[$0].existing == nil }
    try requireNoneArchived(new, bodies, names, &view)
    var patients = Set(names.filter { $0.type == R4.Patient.type }.map(\.id))
    // Create the resources in dependency order: the patient, then encounters, then findings.
    for type in Self.types {
      for place in new where types[place] == type {
        patients.insert(try create(bodies[place], names[place].id, mayOpen: place == opening, &view))
      }
    }
    guard patients.count == 1 else { throw .refused(Self.severalPatients) }
    let source: String = ResourceSender(software: view.request.agent.software).source
    for place in new {
      try view.requireNew(AnyResource(bodies[place]), types[place])
      if case .number(let number) = entries[place].condition, let patient = R4.Patient(json: bodies[place]) {
        try view.reserveNumbers(of: patient, for: names[place].id, condition: number)
        try view.remember(patient, of: names[place].id, by: source)
      }
      let name = names[place].reference
      view.warnings += entries[place].replacedMembers.map { .replaced($0, of: name) }
      if entries[place].hasUnmatchedReference { view.warnings.append(.detached(name)) }
    }
    for (place, entry) in entries.enumerated() where entry.existing?.type == R4.Patient.type {
      let calls: [ResourceID] = new.compactMap {
        types[$0] == R4.Encounter.type ? names[$0].id : bodies[$0].encounterReferred
      }
      var details: AdditionalPatientDetails = AdditionalPatientDetails(to: names[place].id, entry.json, from: source)
      details.mayChangeRecord = mayChangeMatch
      try details.apply(&view, calls: Set(calls).filter { $0.isAtHome(in: view.home) }.sorted())
    }
    try view.linkIdentifiers()
    view.note(encounter: view.encounter, patient: patients.first)
    return Written(names.map(view.current))
  }

  private func requireNoneArchived(
    _ new: [Int], _ bodies: [JSONValue], _ names: [VersionedID], _ view: inout DecisionView
  )
    throws(DecisionStop)
  {
    for place in new where ArchivableResources.types.contains(names[place].type) {
      guard try view.stub(ofCallOf: bodies[place], besides: new.map { names[$0].id }) != nil else { continue }
      if !ArchivableResources.includes(bodies[place], isImported: false), try !matchesArchived(entries[place], &view) {
        continue
      }
      throw .refused(.archived(bodies[place].encounterReferred.map { ["\(R4.Encounter.type)/\($0)"] } ?? []))
    }
  }

  /// Returns true if the entry is a conditional create whose identifier the caller gave to a resource that is archived.
  private func matchesArchived(_ entry: Entry, _ view: inout DecisionView) throws(DecisionStop) -> Bool {
    guard case .identifier(let system?, let value) = entry.condition, let type = entry.json.resourceType,
      !view.request.isMinimal
    else { return false }
    let name: SourceID = ResourceSender(software: view.request.agent.software).name(type, system: system, value: value)
    for target in try view.senderRow(of: name).targets {
      if try view.hasLeft(type, target.record) { return true }
    }
    return false
  }

  /// Returns the id for the new resource at index `place`. The patient and the main encounter get the ids that
  /// `OpenEncounter` would derive from this request id, because other operations find them by repeating that
  /// derivation.
  private func id(of place: Int, _ request: Identifier) -> ResourceID {
    let first = opening ?? entries.firstIndex { $0.existing == nil && $0.json.resourceType == R4.Encounter.type }
    return switch entries[place].json.resourceType {
    case R4.Patient.type: ResourceID(home: nation, request: request, role: "patient")
    case _ where place != first: ResourceID(home: nation, inMinuteOf: request, role: "entry-\(place)")
    case _ where recorded != nil: ResourceID(home: nation, request: request, role: "encounter")
    default: ResourceID(home: nation, inMinuteOf: request, role: "encounter")
    }
  }

  /// Derives the id for a conditional create from its condition. Concurrent requests with the same condition then
  /// choose the same id, so only one of them can create the resource.
  /// - Returns: nil if no derived id is needed, or if the id is taken by a resource that no longer matches the
  ///   condition.
  private func conditionalID(of entry: Entry, _ view: inout DecisionView) throws(DecisionStop) -> ResourceID? {
    guard entry.existing == nil, let condition = entry.condition, let type = entry.json.resourceType else { return nil }
    let text: String
    switch condition {
    case .number(let number):
      // A patient with a verified number needs no derived id, because the number's claim row already prevents
      // duplicates.
      guard R4.Patient(json: entry.json)?.numbers.contains(where: \.isVerified) == false else { return nil }
      text = view.secrets.code(of: number)
    case .identifier(let system, let value):
      let holder = entries.lazy.compactMap(\.existing).first { $0.type == R4.Patient.type }?.id
      let named = entry.resolved[entry.json.patientMember]?.referenced(R4.Patient.type)
      guard recorded == nil, let patient = holder ?? named else { return nil }
      text = "\(patient)\n\(system ?? "")\n\(value)"
    }
    let id = ResourceID(home: nation, digest: view.secrets.digest(of: Array("conditional \(type)\n\(text)".utf8)))
    guard let stored = try view.stored(type, id) else { return id }
    guard condition.isMet(by: stored.body), !stored.head.isHidden, stored.body["active"] != false else { return nil }
    throw .refused(EncounterError(.duplicate, "another request has created this resource", about: ["\(type)/\(id)"]))
  }

  /// Creates one resource, and returns the id of its patient.
  private func create(_ body: JSONValue, _ id: ResourceID, mayOpen: Bool, _ view: inout DecisionView)
    throws(DecisionStop) -> ResourceID
  {
    if let patient = R4.Patient(json: view.withPossibleDates(body, about: ["\(R4.Patient.type)/\(id)"])) {
      try view.requireValidNumbers(patient)
      return try view.create(patient, id: id).id
    }
    guard let encounter = R4.Encounter(json: body) else { return try view.createFinding(body, id) }
    let subject = try view.namedPatient(in: body)
    let patient = try view.activePatient(subject)
    guard let status = encounter.status, status != .enteredInError else {
      throw .refused(
        .invalid("Encounter.status", "an encounter that was entered in error cannot be created: leave it out"))
    }
    if let code = encounter.service {
      try view.require(
        Service.isCode(code), "Encounter.serviceProvider", "an ODS code must have 3 to 10 letters and digits")
    }
    if mayOpen, body["period"] == nil || view.request.isFromPaper {
      _ = try view.open(encounter, id: id, of: subject, patient, at: encounter.service, status: status)
    } else {
      try view.store(asItStands: encounter, id, of: subject, patient)
    }
    return subject
  }
}

extension SaveResources: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    guard error.code == .unauthorised, mayChangeMatch, entries.contains(where: { $0.existing?.type == R4.Patient.type })
    else {
      return minimal(request, if: error.code == .unauthorised)
    }
    var lesser: SaveResources = self
    lesser.mayChangeMatch = false
    return (lesser, request)
  }

  var recorded: R4.Patient? {
    // A repeat has not looked up its conditions, so it would take the matched record for another with the same number.
    let new: [Entry] = entries.filter { $0.existing == nil && (!isKnownRepeat || $0.condition == nil) }
    return new.lazy.compactMap { R4.Patient(json: $0.json) }.first
  }
}

extension DecisionView {
  /// Stores an encounter that took place in another system, or lies in the future. It is marked as imported, so it
  /// needs no history of status changes.
  fileprivate mutating func store(
    asItStands encounter: R4.Encounter, _ id: ResourceID, of subject: ResourceID, _ patient: R4.Patient
  ) throws(DecisionStop) {
    try requirePossiblePeriod(of: encounter)
    let own = JSONValue.reference(R4.Patient.type, subject)
    _ = try self.patient(stated: encounter.json["subject"], in: encounter.json, is: own, at: "Encounter.subject")
    warn(ofAlertsIn: patient, subject)
    var body = try counting(encounter, id, of: subject, patient).json
    guard try fresh(Keys.head(R4.Encounter.type, id)) == nil else {
      throw .refused(
        .damaged(
          "the resource already exists, but the record of the request that created it is missing",
          ["\(R4.Encounter.type)/\(id)"]))
    }
    body.setMember("id", to: .string(id.text))
    stage(Staged(type: R4.Encounter.type, id: id, before: nil, body: body, isHidden: false, isImported: true))
    note(encounter: self.encounter ?? id, patient: subject)
  }

  func requirePossiblePeriod(of encounter: R4.Encounter) throws(DecisionStop) {
    if let start = encounter.toldStart.earliest,
      let end = PartialDateTime(encounter.json["period"]?["end"]?.string).latest
    {
      try require(start <= end, "Encounter.period", "the period ends before it starts")
    }
    if encounter.status != .planned, encounter.status?.isTerminal == false, let start = encounter.toldStart.earliest {
      try require(
        start <= now.adding(seconds: 3_600), "Encounter.period",
        "the encounter starts in the future: set its status to 'planned'")
    }
  }

  /// Counts a recent encounter towards the repeat caller check. If the encounter is still in progress, the returned
  /// copy has the result of that check.
  mutating func counting(
    _ encounter: R4.Encounter, _ id: ResourceID, of subject: ResourceID, _ patient: R4.Patient
  ) throws(DecisionStop) -> R4.Encounter {
    let windowStart = now.adding(seconds: -RepeatCaller.windowSeconds)
    let isGoingOn =
      [.arrived, .triaged, .inProgress, .onLeave].contains(encounter.status) && encounter.json["period"]?["end"] == nil
    guard isGoingOn else {
      if let start = encounter.start, start <= now, start > windowStart {
        try countCall(marks(of: patient, subject), by: id, since: start)
      }
      return encounter
    }
    let start = min(encounter.toldStart.latest ?? now, now)
    guard start > windowStart else { return encounter }
    var judged = encounter
    let verdict = try recordCall(of: patient, subject, by: id, since: start)
    judged.setRepeatCaller(verdict.answer)
    if verdict.answer == .yes { judged.raiseToCallback() }
    return judged
  }
}

extension JSONValue {
  /// The fields in which placeholders are replaced: references and URIs, as FHIR's transaction rules require.
  /// Identifier values are left alone, because they refer to things outside the bundle.
  private static let links: Set<String> = ["reference", "url", "valueUri", "valueUrl", "valueCanonical"]

  package func replacingReferences(_ targets: [String: String]) -> JSONValue {
    switch self {
    case .array(let elements): .array(elements.map { $0.replacingReferences(targets) })
    case .object(let members):
      .object(
        members.map { member in
          guard let text = member.value.string else {
            return JSONMember(member.name, member.value.replacingReferences(targets))
          }
          if member.name == "div" { return JSONMember(member.name, .string(Self.replacingLinks(in: text, targets))) }
          return JSONMember(member.name, .string(Self.links.contains(member.name) ? targets[text] ?? text : text))
        })
    case .null, .bool, .number, .string: self
    }
  }

  private static func replacingLinks(in narrative: String, _ targets: [String: String]) -> String {
    guard narrative.contains("href") || narrative.contains("src") else { return narrative }
    return narrative.replacing(/((?:href|src)\s*=\s*["'])([^"'<]{1,2048})/) { match in
      String(match.1) + (targets[String(match.2)] ?? String(match.2))
    }
  }
}
