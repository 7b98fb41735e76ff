/// Opens an encounter in the service's nation. The result reports whether the patient is a repeat caller, which is
/// determined in the same transaction.
public struct OpenEncounter: EncounterOperation, Decodable {
  public static let name = "openEncounter"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)

  /// The patient of the new encounter.
  public enum Subject: Hashable, Sendable, Codable {
    /// An existing Patient record, in any nation.
    case patient(ResourceID)
    /// A Patient record to create with the encounter, for an unidentified or first-time patient.
    case new(R4.Patient)
  }

  public var service: Service
  public var subject: Subject
  /// The initial details of the encounter. The operation fills in its status, subject and service.
  public var encounter: R4.Encounter
  /// `planned`, `arrived` or `in-progress`.
  public var status: EncounterStatus { didSet { statusGiven.isSet = true } }
  /// True if the caller set ``status`` explicitly. The argument digest that identifies retries leaves it out, so
  /// that it is the same as in 0.3.0.
  private var statusGiven = UndigestedFlag(isSet: true)

  /// Leaves room in the encounter's row for all its notes.
  private static let bytesMax: Int = 256 << 10
  private static let openings: [EncounterStatus] = [.planned, .arrived, .inProgress]

  /// Creates the operation with the initial status taken from `encounter`, or `arrived` by default.
  public init(at service: Service, for subject: Subject, _ encounter: R4.Encounter) {
    self.init(at: service, for: subject, encounter, status: .arrived)
    statusGiven.isSet = false
  }

  public init(at service: Service, for subject: Subject, _ encounter: R4.Encounter, status: EncounterStatus) {
    self.service = service
    self.subject = subject
    self.encounter = encounter
    self.status = status
  }

  public var home: Nation? { service.nation }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Opened {
    try view.requireNew(encounter, "Encounter")
    if case .new(let patient) = subject { try view.requirePossibleDates(patient) }
    if opening != .planned { try view.requireNotAhead(encounter.toldStart.earliest, at: "Encounter.period.start") }
    return try open(&view)
  }

  private var opening: EncounterStatus {
    encounter.status.flatMap { !statusGiven.isSet && Self.openings.contains($0) ? $0 : nil } ?? status
  }

  /// Opens the encounter. The caller must already have validated it with `requireNew`.
  /// - Parameter keepsOtherSubject: whether a `subject` that names somebody else is kept as text, instead of refused.
  func open(_ view: inout DecisionView, keepsOtherSubject: Bool = false) throws(DecisionStop) -> Opened {
    let status: EncounterStatus = opening
    try view.require(
      Self.openings.contains(status), "Encounter.status", "an encounter must begin as planned, arrived or in-progress")
    try view.require(encounter.json["class"] != nil, "Encounter.class", "FHIR R4 requires a class")
    try view.require(
      encounter.json.serialized().count <= Self.bytesMax, R4.Encounter.type,
      "a new encounter must not exceed \(Self.bytesMax >> 10) KiB: shorten its texts, or store them as a document")
    let (patientID, patient) = try subject(&view)
    return try view.open(
      encounter, of: patientID, patient, at: service.code, status: status, keepsOtherSubject: keepsOtherSubject)
  }

  private func subject(_ view: inout DecisionView) throws(DecisionStop) -> (ResourceID, R4.Patient) {
    switch subject {
    case .patient(let id): return (id, try view.activePatient(id))
    case .new(let patient):
      try view.requireNew(patient, R4.Patient.type)
      try view.requireValidNumbers(patient)
      // Alerts and earlier calls are judged by the patient as stored, whose date of birth or death may be repaired.
      let stored: R4.Patient = R4.Patient(json: StoredContent(patient.json).json) ?? patient
      return (try view.create(patient, role: "patient").id, stored)
    }
  }
}

/// Continues a finished or cancelled encounter by opening a new one for the same patient, linked by `partOf`. The
/// complaint, address, telephone number, danger and notes are copied.
public struct ReopenEncounter: EncounterOperation, Decodable {
  public static let name = "reopenEncounter"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID
  public var status: EncounterStatus

  private var requests: [JSONValue] = []

  private enum CodingKeys: CodingKey { case encounter, status }

  public init(_ encounter: ResourceID, status: EncounterStatus = .arrived) {
    self.encounter = encounter
    self.status = status
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Opened {
    try view.require(
      [.planned, .arrived, .inProgress].contains(status), "Encounter.status",
      "an encounter must begin as planned, arrived or in-progress")
    let old = try view.subject(R4.Encounter.self, encounter)
    guard old.resource.status == .finished || old.resource.status == .cancelled else {
      throw .refused(
        EncounterError(
          .invalidTransition, "only a finished or cancelled encounter can be reopened", about: [old.reference]))
    }
    guard let patientID = old.resource.patient else {
      throw .refused(.damaged("an encounter has no patient", [old.reference]))
    }
    // If the patient's record has since been merged, follow the merges to the surviving record.
    var followed = patientID
    var patient = try view.evidence(R4.Patient.self, patientID)
    for _ in 0..<8 {
      guard !patient.isActive, let next = patient.replacedBy else { break }
      followed = next
      patient = try view.evidence(R4.Patient.self, next)
    }
    var draft = R4.Encounter(.virtual)
    if let `class` = old.resource.json["class"] { draft.json.setMember("class", to: `class`) }
    draft.json.setMember("partOf", to: .reference(R4.Encounter.type, encounter))
    draft.copyIncidentDetails(from: old.resource, place: old.resource.latestPlace(among: requests))
    if old.resource.archiveFile != nil {
      let text =
        "the earlier call is archived, so its complaint, address, telephone, danger and notes are missing: ask for them"
      view.warnings.append(EncounterWarning(.archived, text, about: [old.reference]))
    }
    if let kept = old.resource.duplicateOf {
      try view.separate(old.resource, of: [patientID, followed], from: kept)
      let text =
        "the reopened call had been cancelled as a duplicate of another call, "
        + "which may already have an ambulance. If both are the same incident, continue with the other call. "
        + "Otherwise check the priority, waiting time and danger that were copied to the other call"
      view.warnings.append(EncounterWarning(.wasDuplicate, text, about: ["\(R4.Encounter.type)/\(kept)"]))
    }
    try view.warnOfDroppedTriage(of: old)
    // Remove the old encounter from the repeat caller index, so that one incident counts as one call.
    _ = try view.forgetCall(encounter)
    let opened = try view.open(draft, of: followed, patient, at: old.resource.service, status: status)
    if !old.resource.statedAlerts.isEmpty {
      let pending = old.resource.completing(R4.Patient([])).json
      try AdditionalPatientDetails(to: followed, pending, from: nil).apply(&view, calls: [opened.encounter.id])
    }
    return opened
  }
}

extension ReopenEncounter: StagedOperation {
  func prepared(_ reader: CheckReader) async -> ReopenEncounter {
    var prepared = self
    prepared.requests = await reader.requests(of: encounter)
    return prepared
  }
}

extension DecisionView {
  /// Creates an encounter, and records it as a call of the patient for repeat caller detection.
  mutating func open(
    _ draft: R4.Encounter, id given: ResourceID? = nil, of patientID: ResourceID, _ patient: R4.Patient,
    at service: String?, status: EncounterStatus, keepsOtherSubject: Bool = false
  ) throws(DecisionStop) -> Opened {
    // An encounter's id normally starts with a time prefix. Omit the prefix if this request also creates a Patient
    // record (`staged` is not empty). `LinkPatient` recomputes the id in that form, to find out whether a record was
    // created together with the call.
    let usual =
      staged.isEmpty
      ? ResourceID(home: home, inMinuteOf: request.id, role: "encounter")
      : ResourceID(home: home, request: request.id, role: "encounter")
    let id = given ?? usual
    let verdict = try recordCall(of: patient, patientID, by: id, since: at)
    warn(ofAlertsIn: patient, patientID)
    var encounter = draft
    encounter.json.setMember("status", to: .string(status.rawValue))
    let subject = try subject(stated: &encounter, of: patientID, patient, keepsOther: keepsOtherSubject)
    if let service, encounter.service != service {
      let provider = JSONValue.organisation(service).keepingWords(of: draft.json["serviceProvider"])
      encounter.json.setMember("serviceProvider", to: provider)
    }
    var period = encounter.json["period"] ?? .object([])
    period.setMember("start", to: time(stated: period["start"]))
    encounter.json.setMember("period", to: period)
    encounter.setRepeatCaller(verdict.answer)
    if verdict.answer == .yes { encounter.raiseToCallback() }
    note(encounter: id, patient: patientID)
    let version = try create(encounter, id: id)
    var stated = draft.json
    stated.setMember("subject", to: subject)
    warnOfReplaced(in: stated, by: encounter.json, at: R4.Encounter.type, of: version)
    return Opened(encounter: version, patient: patientID, repeatCaller: verdict)
  }

  /// Sets a new encounter's `subject` to the patient `id`.
  ///
  /// Returns the submitted subject, so that the user can be warned if it was overwritten. If it refers to a record that
  /// was merged into the patient's, it is the same person, so the returned reference points to the patient.
  private mutating func subject(
    stated encounter: inout R4.Encounter, of id: ResourceID, _ patient: R4.Patient, keepsOther: Bool
  ) throws(DecisionStop) -> JSONValue? {
    let given = encounter.json["subject"]
    encounter.setPatient(id)
    guard var given else { return nil }
    let merged = try merged(into: patient, id).records
    if let named = given.referenced(R4.Patient.type), merged.contains(where: { $0.id == named }) {
      given.setMember("reference", to: encounter.json["subject"]?["reference"])
    }
    let stated = SuppliedPatientReference(given, in: encounter.json)
    let agreement = stated.agreement(with: [id], [patient] + merged.map(\.patient))
    if agreement == .unconfirmed { warnings.append(.unconfirmedNumber(at: "Encounter.subject", id)) }
    guard agreement == .other else {
      encounter.json.setMember("subject", to: stated.stored(for: id))
      return given
    }
    let fault: String = "refers to another patient, not the one in the request"
    guard keepsOther else { throw .refused(.contradicting("Encounter.subject", fault)) }
    encounter.json.setMember("subject", to: given)
    encounter.json.moveToInvalidPart("subject")
    encounter.setPatient(id)
    warnings.append(.moved("Encounter.subject", because: fault))
    return nil
  }
}

/// The result of opening an encounter.
public struct Opened: RecordedResult {
  public var encounter: VersionedID
  public var patient: ResourceID
  public var repeatCaller: RepeatCaller

  public init(encounter: VersionedID, patient: ResourceID, repeatCaller: RepeatCaller) {
    self.encounter = encounter
    self.patient = patient
    self.repeatCaller = repeatCaller
  }

  public var recorded: JSONValue {
    [
      "encounter": encounter.recorded, "patient": .string(patient.text),
      "repeatCaller": .string(repeatCaller.answer.rawValue),
      "earlier": .array(repeatCaller.earlier.map { .string($0.text) }),
      "unheard": .array(repeatCaller.unheard.map { .string($0.description) }),
    ]
  }

  public init?(recorded: JSONValue, home: Nation) {
    guard let encounter = recorded["encounter"].flatMap({ VersionedID(recorded: $0, home: home) }),
      let patient = recorded["patient"]?.string.flatMap({ ResourceID($0, at: home) }),
      let answer = recorded["repeatCaller"]?.string.flatMap({ RepeatCaller.Answer(rawValue: $0) }),
      let earlier = recorded["earlier"]?.array, let unheard = recorded["unheard"]?.array
    else { return nil }
    self.init(
      encounter: encounter, patient: patient,
      repeatCaller: RepeatCaller(
        answer: answer, earlier: earlier.compactMap { $0.string.flatMap { ResourceID($0, at: home) } },
        unheard: unheard.compactMap { $0.string.flatMap { Nation($0) } }))
  }
}
