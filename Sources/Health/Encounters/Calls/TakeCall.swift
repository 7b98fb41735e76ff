public import QuartetBase
import QuartetClient
import QuartetJSON

/// Opens an encounter for the patient whom the caller describes. Invalid patient details never cause it to fail.
///
/// It uses an existing Patient record if that is a certain match, and otherwise creates one. An existing record gains a
/// stated death, restriction, address or telephone number. Warnings list possible matches and doubtful details.
public struct TakeCall: EncounterOperation, Decodable {
  public static let name = "takeCall"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var service: Service
  /// The patient's details as the caller gave them.
  public var patient: R4.Patient
  /// The encounter to open. Its status is kept if it is `planned` or `arrived`, and otherwise becomes `in-progress`.
  public var encounter: R4.Encounter
  private var found: PatientSearchOutcome = PatientSearchOutcome()

  private enum CodingKeys: CodingKey { case service, patient, encounter }

  /// The result of searching for existing records of the patient.
  private struct PatientSearchOutcome: Sendable {
    var certain: ResourceID?
    var others: [ResourceID] = []
    var alerts: [EncounterWarning] = []
    var isNumberTaken: Bool = false
    /// True if one of `others` has the number that the caller gave, verified or not.
    var isNumberOnOtherRecord: Bool = false
    var isWhole: Bool = false
  }

  public init(at service: Service, about patient: R4.Patient, _ encounter: R4.Encounter) {
    self.service = service
    self.patient = patient
    self.encounter = encounter
  }

  public var home: Nation? { service.nation }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Opened {
    try view.requireNew(encounter, R4.Encounter.type)
    var details = CallerDetails(R4.Patient(json: view.withPossibleDates(patient.json)) ?? patient)
    var call = encounter
    if call.status != .planned, let start = call.toldStart.earliest, start.seconds(since: view.now) > Request.aheadMax {
      call.json.moveToInvalidPart("period")
      view.warnings.append(.moved("Encounter.period", because: "is in the future"))
    }
    // Store the telephone numbers on the call itself. An existing Patient record may have different ones, and a new
    // record may be replaced when the call is linked.
    if !details.phones.isEmpty { call.setTelephone(details.phones.joined(separator: ", ")) }
    let certain = view.request.isMinimal ? nil : found.certain
    if let certain {
      view.warnings += details.warnings(beside: try view.activePatient(certain), certain)
    } else {
      // Refuse a retry of a request whose record has been archived. Normally such a retry fails because its encounter's
      // id already exists. But if the first attempt matched an existing patient, it used a different form of id from
      // the one that this branch creates, so look for that id explicitly.
      let earlier = ResourceID(home: view.home, inMinuteOf: view.request.id, role: "encounter")
      guard try view.fresh(Keys.head(R4.Encounter.type, earlier)) == nil else { throw .refused(.archivedRequest) }
      if view.request.isMinimal || found.isNumberTaken || !found.isWhole { details.dropVerification() }
      if PersonIdentity(patient: patient.json).isKnown || !details.warnings.isEmpty {
        let cause =
          found.isWhole && found.certain == nil
          ? "no existing record is a definite match for the patient" : "not all records could be searched"
        view.warnings.append(
          EncounterWarning(
            .newRecord, "\(cause), so a new one was made: if you find the patient's record, link the call to it"))
      }
    }
    let others = ([found.certain].compactMap(\.self) + found.others).filter { $0 != certain }
    view.possibleRecords = Array(others.prefix(MergedRecords.countMax))
    if !others.isEmpty {
      let text =
        "these records may be the patient's: "
        + "check the details, and \(certain == nil ? "link the call" : "merge the records") if they match"
        + (found.isNumberOnOtherRecord
          ? ". One of them has the same number as this patient: if it is another person's, ask for the number again"
          : "")
      view.warnings.append(EncounterWarning(.possibleRecord, text, about: others.map { "\(R4.Patient.type)/\($0)" }))
    }
    view.warnings += details.warnings + found.alerts
    let subject: OpenEncounter.Subject = certain.map { .patient($0) } ?? .new(details.patient)
    let status: EncounterStatus = call.status == .planned ? .planned : call.status == .arrived ? .arrived : .inProgress
    let opened = try OpenEncounter(at: service, for: subject, call, status: status).open(&view, keepsOtherSubject: true)
    if let certain {
      try AdditionalPatientDetails(to: certain, details.patient.json, from: nil).apply(
        &view, calls: [opened.encounter.id])
    }
    return opened
  }
}

extension TakeCall: StagedOperation {
  /// Retries with a new Patient record after most errors. The result of the patient search may be outdated: the matched
  /// record may have been merged since, or the patient's number registered.
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code != .deadline && error.code != .requestReused)
  }

  func prepared(_ reader: CheckReader) async -> TakeCall {
    var prepared = self
    // A malformed detail is not stored as such, so it must not count against a match.
    let described = R4.Patient(json: StoredContent(CallerDetails(patient).patient.json).json) ?? patient
    let result = await reader.read(.existingRecords) { try await Self.searchInReach(for: described, in: $0) }
    prepared.found = result.value ?? PatientSearchOutcome()
    if case .stale = result { prepared.found.isWhole = false }
    return prepared
  }

  private static func searchInReach(for patient: R4.Patient, in store: StoreContext)
    async throws -> PatientSearchOutcome
  {
    guard !RecordReader(store).ranges(relating: patient).isEmpty else {
      return PatientSearchOutcome(isWhole: true)
    }
    let store = await store.readingAhead(relating: patient)
    let nations: Answers<Bool> = try await store.within(store.timeout / 2).indexGaps()
    return try await search(
      for: patient, in: store.without(nations.silent.map(\.nation), lastKnown: nations.stale.map(\.nation)))
  }

  private static func search(for patient: R4.Patient, in store: StoreContext)
    async throws -> PatientSearchOutcome
  {
    var reader = RecordReader(store)
    // Search with the number marked as unverified, so that a wrongly verified number does not exclude records that
    // match on other details.
    var untraced = CallerDetails(patient)
    untraced.dropVerification()
    let related = try await reader.related(to: untraced.patient).records
    let usable = related.filter { $0.isCertain && $0.record.identity.isActive }.map(\.record)
    let chosen = usable.first { !$0.identity.verified.isEmpty } ?? usable.first
    let others = related.filter {
      $0.record.key != chosen?.key && chosen?.identity.hasDifferentVerifiedNumber(from: $0.record.identity) != true
    }
    let identity = PersonIdentity(patient: patient.json)
    return PatientSearchOutcome(
      certain: chosen?.id, others: others.map(\.record.id),
      alerts: others.flatMap { EncounterWarning.of($0.record.resource.alerts, inLookalike: $0.record.id) },
      isNumberTaken: related.contains { !identity.verified.isDisjoint(with: $0.record.identity.verified) },
      isNumberOnOtherRecord: others.contains { $0.record.identity.numbers.contains(where: identity.numbers.contains) },
      isWhole: true)
  }
}

extension Check {
  static let existingRecords: Check = Check(
    subject: "the patient's existing records", advice: "search again later, and link or merge any that you find")
}
