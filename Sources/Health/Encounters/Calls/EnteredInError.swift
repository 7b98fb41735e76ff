import QuartetBase
package import QuartetJSON
import QuartetModel

/// Marks an encounter as recorded by mistake. It stays stored but is hidden by default, and its status is final.
///
/// Afterwards, its open prescriptions and bookings are cancelled, and its other resources are marked as entered in
/// error too. Warnings list whatever could not be changed, and marking it again attempts those again.
public struct MarkEnteredInError: EncounterOperation, Decodable {
  public static let name = "markEnteredInError"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID
  public var reason: String

  public init(_ encounter: ResourceID, reason: String) {
    self.encounter = encounter
    self.reason = reason
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.encounter(encounter, .enterInError)
    // If it is marked already, only its resources may be left to withdraw, perhaps by a caller with another role.
    guard loaded.resource.status != .enteredInError else {
      return VersionedID(type: R4.Encounter.type, id: encounter, version: loaded.version)
    }
    try view.requireNoOpenWork(encounter)
    if loaded.resource.status?.isTerminal == false { try view.warnOfUnrequestedHelp(loaded) }
    _ = try view.forgetCall(encounter)
    _ = try view.withdrawAddition(of: loaded.resource)
    var changed = loaded.resource
    changed.setReason(reason)
    changed.setStatus(status, at: view.at)
    return try view.update(loaded, changed, isHidden: true)
  }
}

extension MarkEnteredInError: StagedOperation {
  /// A caller who may not change patients still withdraws the call.
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    performed.warnings += await reader.write { await $0.withdrawParts(of: encounter, as: request.within(reader.clock)) }
    await reader.confirmMissingHelp(&performed, request)
  }
}

/// Marks one resource as entered in error, because its encounter was.
struct MarkResourceInError: EncounterOperation {
  static let name = "markPartInError"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var type: String
  var id: ResourceID

  var home: Nation? { id.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    guard let before = try view.stored(type, id) else { throw .refused(.notFound(type, id)) }
    guard before.body.isMarkedWithItsEncounter, !before.body.isEnteredInError else {
      return VersionedID(type: type, id: id, version: before.head.version)
    }
    var body = before.body
    body.markEnteredInError()
    view.note(encounter: body.encounterReferred, patient: PatientReference(in: body)?.record)
    view.stage(
      Staged(type: type, id: id, before: before, body: body, isHidden: true, isImported: before.head.isImported))
    return VersionedID(type: type, id: id, version: before.head.version + 1)
  }
}

extension JSONValue {
  /// Resource types that are not marked along with their encounter. Their status records a real-world event, such as
  /// that a medicine was dispensed.
  fileprivate static let typesWithLifeCycle: Set<String> = [
    R4.Encounter.type, R4.Task.type, R4.MedicationRequest.type, R4.MedicationDispense.type, R4.Appointment.type,
    R4.Communication.type,
  ]
  /// Resource types that use `verificationStatus` instead of `status`, with the code system of that field.
  private static let verificationSystems: [String: String] = [
    "Condition": Vocabulary.conditionVerification, R4.AllergyIntolerance.type: Vocabulary.allergyVerification,
  ]
  private static let errorCode: String = "entered-in-error"

  package var isEnteredInError: Bool {
    self["status"]?.string == Self.errorCode || self["verificationStatus"]?.codes.contains(Self.errorCode) == true
  }

  /// True if this resource should be marked as entered in error when its encounter is.
  var isMarkedWithItsEncounter: Bool {
    guard let type = resourceType, !Self.typesWithLifeCycle.contains(type) else { return false }
    return Self.verificationSystems[type] != nil || self["status"]?.string != nil
      || SaveResources.findingTypes.contains(type) || type == R4.QuestionnaireResponse.type || type == R4.CarePlan.type
  }

  mutating func markEnteredInError() {
    guard let system = Self.verificationSystems[resourceType ?? ""] else {
      setMember("status", to: .string(Self.errorCode))
      return
    }
    setMember("verificationStatus", to: .concept(system, Self.errorCode))
    // FHIR R4 forbids a `clinicalStatus` on a resource that is entered in error.
    setMember("clinicalStatus", to: nil)
  }
}

extension StoreContext {
  /// Cancels the orders of an encounter that was entered in error, and marks what was recorded in it.
  ///
  /// - Returns: warnings about the resources that could not be cancelled or marked.
  func withdrawParts(of encounter: ResourceID, as request: Request) async -> [EncounterWarning] {
    guard let home = encounter.home else { return [] }
    let (store, gaps) = observed()
    let reader = CheckReader(store, home: home, Deadline(request.deadline))
    let withdrawal = EnteredInErrorCleanup(reader: reader, encounter: encounter, request: request)
    var warnings: [EncounterWarning] = []
    // Search all nations: a booking is stored in its slot's nation, and a clinical finding may be stored in any.
    for nation in [home] + Nation.allCases.filter({ $0 != home }) { warnings += await withdrawal.run(in: nation) }
    warnings += await reader.warnings(ofUnmarkedContextPartsOf: encounter)
    warnings += await withdrawal.warningsOfRelatedEncounters(in: home)
    for row in gaps.damaged {
      let isOrder = row.key.parts.contains { EnteredInErrorCleanup.orderTypes.contains($0) }
      warnings.append(
        isOrder
          ? EncounterWarning(.notWithdrawn, "a prescription or booking may still be active, because \(row.warning)")
          : EncounterWarning(
            .notMarked, "a resource may not have been marked as entered in error, because \(row.warning)"))
    }
    warnings.append(gaps: reader.gaps)
    var seen: Set<EncounterWarning> = []
    return warnings.filter { seen.insert($0).inserted }
  }
}

/// Cancels or marks the resources of an encounter that was entered in error, each in its own transaction.
private struct EnteredInErrorCleanup: Sendable {
  let reader: CheckReader
  let encounter: ResourceID
  let request: Request

  static var orderTypes: [String] { [R4.MedicationRequest.type, R4.Appointment.type] }
  private static var reason: String { "its encounter was entered in error" }
  private static var markingsAtOnce: Int { 16 }

  func run(in nation: Nation) async -> [EncounterWarning] {
    let listed: CheckResult<[String: [ResourceID]]> = await reader.read(.partsOfCall) { store in
      if try await hasEncounterWithSameID(in: nation, store) { return [:] }
      var ids: [String: [ResourceID]] = [:]
      try await store.scan(Keys.ofEncounter(encounter), of: nation) { row in
        if let name = row.key.resource(at: nation) { ids[name.type, default: []].append(name.id) }
      }
      return ids
    }
    switch listed {
    // Nothing can be cancelled in a nation of which only the last known copy answers.
    case .stale(_, let error) where error.code != .damaged, .unread(let error):
      return [Self.warning(ofOrdersIn: nation, after: error)]
    case .found, .stale: break
    }
    let ids: [String: [ResourceID]] = listed.value ?? [:]
    let untouched = [R4.Encounter.type, R4.Task.type, R4.MedicationDispense.type]
    let types = ids.keys.filter { !untouched.contains($0) }.sorted()
    // Handle each type separately, because the caller may have permission for only some of them.
    return await withTaskGroup(of: (type: String, warnings: [EncounterWarning]).self) { group in
      for type in types {
        let ids = ids[type] ?? []
        group.addTask { (type, await withdraw(type, ids, in: nation)) }
      }
      return await group.reduce(into: []) { $0.append($1) }.sorted { $0.type < $1.type }.flatMap(\.warnings)
    }
  }

  /// Warns of the encounters that this one reopens or was reopened as. They are not marked automatically, because the
  /// mistake may concern only one of them.
  func warningsOfRelatedEncounters(in home: Nation) async -> [EncounterWarning] {
    let type: String = R4.Encounter.type
    let found: CheckResult<[EncounterWarning]> = await reader.read(.partsOfCall) { store in
      let call = try await store.read(R4.Encounter.self, encounter, includingHidden: true)
      let later = try await store.resources(R4.Encounter.self, of: encounter, in: home)
      let ids: [ResourceID] = later.map(\.id) + [call.resource.partOf].compactMap(\.self)
      let standing = try await store.bodies(type, ids, near: home).filter { !$0.value.isEnteredInError }
      let text =
        "this call was reopened, so it has another encounter. That encounter and its orders were not changed: "
        + "if that encounter is also a mistake, mark it as entered in error too"
      return standing.keys.sorted().map { EncounterWarning(.notMarked, text, about: ["\(type)/\($0)"]) }
    }
    let text: String = "the call's other encounters could not be read, and may not be marked as entered in error"
    return found.value ?? [EncounterWarning(.notMarked, text)]
  }

  /// Returns true if `nation` has a different encounter with the same imported id.
  private func hasEncounterWithSameID(in nation: Nation, _ store: StoreContext)
    async throws(EncounterError) -> Bool
  {
    guard nation != encounter.home, !encounter.isMadeHere, let id = ResourceID(encounter.text, at: nation) else {
      return false
    }
    return try await !store.bodies(R4.Encounter.type, [id], near: nation).isEmpty
  }

  private func withdraw(_ type: String, _ ids: [ResourceID], in nation: Nation) async -> [EncounterWarning] {
    let parts: [(id: ResourceID, json: JSONValue)]
    do throws(EncounterError) {
      parts = try await reader.read(.partsOfCall) { store in
        let bodies: [ResourceID: JSONValue] = try await store.bodies(type, ids, near: nation)
        return ids.compactMap { id in
          if let json = bodies[id], json.resourceType == type { return (id: id, json: json) }
          store.reportDamage(Keys.body(type, id), of: nation)
          return nil
        }
      }.get()
    } catch {
      if Self.orderTypes.contains(type) {
        let untold = type == R4.MedicationRequest.type ? await queuePharmacyCancellations(in: nation) : []
        return [Self.warning(ofOrdersIn: nation, after: error)] + untold
      }
      return [Self.notMarked(ids.map { "\(type)/\($0)" }, after: error)]
    }
    switch type {
    case R4.MedicationRequest.type: return await cancelItems(parts, in: nation)
    case R4.Appointment.type: return await cancelBookings(parts)
    case R4.Communication.type: return await stopMessages(parts)
    default: return await mark(type, parts)
    }
  }

  // MARK: Orders

  private func cancelItems(_ parts: [(id: ResourceID, json: JSONValue)], in nation: Nation) async -> [EncounterWarning]
  {
    let items = parts.compactMap { part in R4.MedicationRequest(json: part.json).map { (id: part.id, item: $0) } }
    let prescriptions = Dictionary(grouping: items) { $0.item.group?.value ?? $0.id.text }
    var warnings: [EncounterWarning] = []
    var failures: [EncounterWarning] = []
    // A role that may not change the items has queued the pharmacy's cancellation already.
    let told: [String] = await messages(in: nation).filter { $0.resource.topic == .cancel }.compactMap {
      $0.resource.json["about"]?[0]?.referenced(R4.MedicationRequest.type)?.text
    }
    for (_, items) in prescriptions.sorted(by: { $0.key < $1.key }) {
      let open = items.filter { $0.item.status == .active || $0.item.status == .onHold }
      let givenOut = items.filter { $0.item.isSupplied }
      for (id, _) in givenOut {
        warnings.append(
          EncounterWarning(
            .notWithdrawn, "the item was already dispensed: tell the patient",
            about: ["\(R4.MedicationRequest.type)/\(id)"]))
      }
      // If possible, cancel the prescription as a whole, so that the pharmacy gets one message instead of one per item.
      if givenOut.isEmpty, let first = open.first, first.item.form != nil {
        var cancelling = CancelPrescription(first.id, reason: Self.reason)
        cancelling.isPharmacyTold = items.contains { told.contains($0.id.text) }
        failures += await cancel(cancelling, R4.MedicationRequest.type, first.id)
        continue
      }
      for (id, _) in open {
        failures += await cancel(CancelItem(id, reason: Self.reason), R4.MedicationRequest.type, id)
      }
    }
    return failures.isEmpty ? warnings : await warnings + failures + queuePharmacyCancellations(in: nation)
  }

  private func messages(in nation: Nation) async -> [(id: ResourceID, resource: R4.Communication)] {
    await reader.read(.pharmacyMessages) {
      try await $0.resources(R4.Communication.self, of: encounter, in: nation)
    }.value ?? []
  }

  /// Queues a cancellation message to the pharmacy for each issued prescription that does not have one yet. This works
  /// even for a role that may not change the prescription items.
  private func queuePharmacyCancellations(in nation: Nation) async -> [EncounterWarning] {
    let messages = await messages(in: nation)
    let cancelled: [JSONValue?] = messages.filter { $0.resource.topic == .cancel }.map { $0.resource.json["about"] }
    var warnings: [EncounterWarning] = []
    for message in messages
    where message.resource.topic == .issue && !cancelled.contains(message.resource.json["about"]) {
      guard await failure(of: RetractMessage(message: message.id), RetractMessage.name, message.id) != nil else {
        continue
      }
      warnings.append(
        EncounterWarning(
          .notWithdrawn, "the cancellation message could not be queued: ring the pharmacy to cancel the prescription",
          about: ["\(R4.Communication.type)/\(message.id)"]))
    }
    return warnings
  }

  private func cancelBookings(_ parts: [(id: ResourceID, json: JSONValue)]) async -> [EncounterWarning] {
    var warnings: [EncounterWarning] = []
    for (id, json) in parts where R4.Appointment(json: json)?.status == .booked {
      warnings += await cancel(CancelAppointment(id, reason: Self.reason), R4.Appointment.type, id)
    }
    return warnings
  }

  private func cancel(_ operation: some EncounterOperation, _ type: String, _ id: ResourceID) async
    -> [EncounterWarning]
  {
    guard let error = await failure(of: operation, type, id) else { return [] }
    return [
      EncounterWarning(.notWithdrawn, "the order could not be cancelled: \(error.message)", about: ["\(type)/\(id)"])
    ]
  }

  private static func warning(ofOrdersIn nation: Nation, after error: EncounterError) -> EncounterWarning {
    let text =
      error.code == .unauthorised
      ? "prescriptions or bookings may still be active in '\(nation)', because you lack permission to read them. "
        + "Repeat the request with the roles `booking` and `prescribing`, or with `records`"
      : "'\(nation)' does not answer, so prescriptions or bookings may still be active in that nation: "
        + "repeat the request"
    return EncounterWarning(.notWithdrawn, text)
  }

  // MARK: Messages and other resources

  /// Stops the encounter's unsent messages. Otherwise a GP practice would file one under the wrong patient, or a
  /// pharmacy would dispense for that patient.
  private func stopMessages(_ parts: [(id: ResourceID, json: JSONValue)]) async -> [EncounterWarning] {
    var warnings: [EncounterWarning] = []
    for (id, json) in parts {
      guard let message = R4.Communication(json: json), message.endsWithItsCall else { continue }
      let about = ["\(R4.Communication.type)/\(id)"]
      if message.status == .preparation {
        let error = await failure(of: GiveUpMessage(id, reason: Self.reason), R4.Communication.type, id)
        if let error { warnings.append(Self.notMarked(about, after: error)) }
      } else if message.channel == .postEvent, message.status == .inProgress || message.status == .completed {
        warnings.append(
          EncounterWarning(
            .notMarked,
            "the GP practice was already sent a message about this call: "
              + "tell the practice that the call was entered in error", about: about))
      }
    }
    return warnings
  }

  private func mark(_ type: String, _ parts: [(id: ResourceID, json: JSONValue)]) async -> [EncounterWarning] {
    let unmarked = parts.filter { $0.json.isMarkedWithItsEncounter && !$0.json.isEnteredInError }.map(\.id)
    var failures: [ResourceID: EncounterError] = [:]
    for start in stride(from: 0, to: unmarked.count, by: Self.markingsAtOnce) {
      await withTaskGroup(of: (id: ResourceID, error: EncounterError?).self) { group in
        for id in unmarked[start...].prefix(Self.markingsAtOnce) {
          group.addTask { (id, await failure(of: MarkResourceInError(type: type, id: id), type, id)) }
        }
        for await (id, error) in group { failures[id] = error }
      }
    }
    var warnings: [EncounterWarning] = []
    let left = failures.keys.sorted()
    if let first = left.first, let error = failures[first] {
      warnings.append(Self.notMarked(left.map { "\(type)/\($0)" }, after: error))
    }
    let marked = parts.map(\.id).filter { failures[$0] == nil }
    if type == R4.AllergyIntolerance.type, !marked.isEmpty {
      warnings.append(
        EncounterWarning(
          .alertChanged,
          "the call's allergies are marked as entered in error too: record again any that the patient has",
          about: marked.map { "\(type)/\($0)" }))
    }
    return warnings
  }

  private static func notMarked(_ about: [String], after error: EncounterError) -> EncounterWarning {
    let advice = error.code == .unauthorised ? "with the role `call-handling` or `records`" : "to try again"
    return EncounterWarning(
      .notMarked,
      "the encounter was marked as entered in error, but this resource may not have been: "
        + "repeat the request \(advice)",
      about: about)
  }

  private func failure(of operation: some EncounterOperation, _ type: String, _ id: ResourceID) async
    -> EncounterError?
  {
    var step = request.step("withdraw \(type)/\(id)").within(reader.clock)
    step.isNew = false
    do {
      try await reader.perform(operation, as: step)
      return nil
    } catch {
      return error
    }
  }
}

extension Check {
  static let partsOfCall: Check = Check(
    subject: "what was ordered or recorded in the call", advice: "repeat the request",
    ownCodes: [.notWithdrawn, .notMarked])
  static let pharmacyMessages: Check = Check(
    subject: "messages to the pharmacy", advice: "ring the pharmacy to cancel any prescription")
}
