import QuartetBase
import QuartetClient
import QuartetJSON

/// The work that follows linking a call to another patient: notifying pharmacies and clinics, and updating the call's
/// resources. Each step is a separate transaction derived from stored state, so any client can resume the work.
struct RelinkFollowUp {
  let reader: CheckReader
  let encounter: ResourceID
  let request: Request
  private(set) var written: [VersionedID] = []
  private(set) var warnings: [EncounterWarning] = []
  /// True if a step got no answer, as opposed to being refused.
  private(set) var wasInterrupted: Bool = false
  private var parts: CallResources = CallResources()
  private var link: PatientLinkChange?

  private static var stepsAtOnce: Int { 16 }

  init(_ reader: CheckReader, encounter: ResourceID, request: Request) {
    self.reader = reader
    self.encounter = encounter
    self.request = request
  }

  mutating func run() async {
    guard let home = encounter.home else { return }
    let (reader, encounter) = (reader, encounter)
    let read: PatientLinkRowCache.Read = { nation, keys in
      await reader.read(.previousPatient) { await $0.linkRows(keys, of: nation) }.value ?? nil
    }
    var rows = PatientLinkRowCache()
    guard let links = await rows.answer({ $0.links(of: encounter, in: home) }, reading: read), rows.silent.isEmpty
    else {
      return warn(
        "the call could not be read, so its orders and findings may still refer to the previous patient: "
          + "repeat the request",
        ["\(R4.Encounter.type)/\(encounter)"])
    }
    guard let link = links.last else { return }
    self.link = link
    parts = await reader.callParts(of: encounter, for: .previousPatient)
    warnings += parts.warnings(
      ofSilence: .notMoved, "a booking or task in that nation may still refer to the previous patient")
    let standings = await rows.standings(of: parts.read.map { ($0.json, $0.nation) }, reading: read)
    let outdated = zip(parts.read, standings).filter { $1 != .asNamed }.map(\.0)
    // Notify pharmacies and clinics before updating their orders. An order's outdated patient reference is what shows
    // that a notification is due, so a crash after the update would lose the notification.
    //
    // The request that made the link also sends notifications for orders that already name the right patient. For
    // example, if a call was linked from patient A to B and back to A, the order may still name A although its pharmacy
    // was told B.
    var held = await notifyRecipients(
      of: link.request == request.id ? parts.read : outdated.filter(\.isOpenOrder), link)
    for (part, standing) in zip(parts.read, standings) where standing.isMisleading {
      if await !recall(part, link) { held.append(part.reference) }
    }
    if link.request == request.id {
      for part in await alreadyRelinked(zip(parts.read, standings).filter { $1 == .asNamed }.map(\.0), &rows, read) {
        _ = await recall(part, link)
      }
    }
    let moving = outdated.filter { !held.contains($0.reference) }
    let failures = await perform(moving.map { ($0.reference, RelinkResource(type: $0.type, id: $0.id)) }, link)
    let left = parts.unread.map(\.description) + failures.keys + outdated.map(\.reference).filter(held.contains)
    warn(
      "these resources may still refer to the previous patient, although lists show the correct one. "
        + "Recording a dispense or attendance corrects them. Otherwise an administrator can: "
        + "pass this warning on", left.sorted())
  }

  /// Returns the prescription items and messages that name the right patient, but whose first version named another
  /// person. A retried link request uses them to repeat the warnings of the attempt that corrected them.
  private func alreadyRelinked(
    _ parts: [StoredJSON], _ rows: inout PatientLinkRowCache, _ read: PatientLinkRowCache.Read
  ) async
    -> [StoredJSON]
  {
    let types: [String] = [R4.MedicationRequest.type, R4.MedicationDispense.type, R4.Communication.type]
    let sent = parts.filter { types.contains($0.type) }
    var moved: [StoredJSON] = []
    for nation in Nation.allCases where sent.contains(where: { $0.nation == nation }) {
      let own = sent.filter { $0.nation == nation }
      let firsts = await read(nation, own.map { Keys.oldBody($0.type, $0.id, 1) }) ?? []
      let standings = await rows.standings(of: firsts.map { ($0?.json ?? .null, nation) }, reading: read)
      moved += zip(own, standings).filter(\.1.isMisleading).map(\.0)
    }
    return moved
  }

  // MARK: Messages

  /// Queues a patient correction for each order's pharmacy or clinic. Returns the orders for which that failed
  /// transiently.
  private mutating func notifyRecipients(of candidates: [StoredJSON], _ link: PatientLinkChange) async -> [String] {
    let live = candidates.filter { !["cancelled", "entered-in-error"].contains($0.json["status"]?.string) }
      .filter { $0.type == R4.Appointment.type || R4.MedicationRequest(json: $0.json)?.pharmacy != nil }
    // The request that made the link also sends notifications for orders that it cannot read (`parts.unread`). A later
    // request skips those, because they might have been created after the link, for the right patient.
    let names = live.map { ResourceName(type: $0.type, id: $0.id) } + (link.request == request.id ? parts.unread : [])
    var steps: [(String, NotifyOfRelink)] = []
    for name in names where CallResources.orderTypes.contains(name.type) {
      let id = link.message(about: name, in: encounter.home ?? .england)
      guard !(parts.read.map(\.id) + parts.unread.map(\.id)).contains(id) else { continue }
      let recipient = await recipient(of: name, live.first { $0.reference == "\(name)" })
      steps.append(
        (
          "\(name)",
          NotifyOfRelink(encounter: encounter, type: name.type, order: name.id, message: id, recipient: recipient)
        ))
    }
    let failures = await perform(steps, link)
    warn(
      "the pharmacy or clinic was not notified that this order now belongs to another patient: ring them",
      failures.keys.sorted())
    return failures.filter(\.value.isUnanswered).map(\.key)
  }

  /// Returns the pharmacy or clinic that has the order. If the caller may not read that, it returns only a description,
  /// and the message's sender must look up the recipient.
  private func recipient(of name: ResourceName, _ order: StoredJSON?) async -> JSONValue {
    guard name.type == R4.Appointment.type else {
      if let pharmacy = order.flatMap({ R4.MedicationRequest(json: $0.json) })?.pharmacy {
        return .organisation(pharmacy)
      }
      let earlier = parts.read.filter { $0.json["about"]?[0]?.referenced(name.type) == name.id }
      return earlier.compactMap { $0.json["recipient"]?[0] }.first ?? ["display": "the pharmacy that has the item"]
    }
    let unnamed: JSONValue = ["display": "the clinic that has the appointment's slot"]
    guard let order, let id = R4.Appointment(json: order.json)?.slot else { return unnamed }
    let slots = await reader.read(.previousPatient) { try await $0.bodies(R4.Slot.type, [id], near: order.nation) }
    guard let slot = slots.value?[id], let service = R4.Slot(json: slot)?.service else { return unnamed }
    return ["identifier": service]
  }

  /// Warns of an item or message that went out under the wrong patient's name, and stops a message that is still
  /// queued. Returns false if stopping failed, in which case the resource must not be relinked yet.
  private mutating func recall(_ part: StoredJSON, _ link: PatientLinkChange) async -> Bool {
    if let item = R4.MedicationRequest(json: part.json) {
      if item.isSupplied {
        warn("the item was dispensed in the previous patient's name: check who received it", [part.reference])
      } else if item.form == .paper, part.isOpenOrder {
        warn("the paper prescription shows the previous patient's name: have it replaced", [part.reference])
      }
    }
    if R4.MedicationDispense(json: part.json)?.isSupplyWithoutPrescription == true {
      warn("the medicine was supplied in the previous patient's name: check who received it", [part.reference])
    }
    guard let message = R4.Communication(json: part.json), message.isReport else { return true }
    var isStopped = false
    if message.status?.isQueued == true {
      let stopping = GiveUpMessage(part.id, reason: "its encounter was linked to another patient")
      isStopped = await perform([(part.reference, stopping)], link).isEmpty
    }
    if isStopped && message.status == .preparation || message.status == .stopped {
      warn(
        "the message to the previous patient's GP practice was stopped: "
          + "tell the correct patient's practice about the call", [part.reference])
    } else if message.status != .notDone {
      warn(
        "the previous patient's GP practice may have been sent a message about the call: "
          + "tell both patients' practices about the correction", [part.reference])
    }
    return isStopped || message.status?.isQueued != true
  }

  // MARK: Checks

  mutating func recheckPrescriptions() async {
    guard link != nil else { return }
    let now: CheckResult<Instant?> = await reader.read(.allergies) { [request, encounter] in
      await $0.now(orElse: request.at, of: encounter.home)
    }
    let found = await reader.recheckPrescriptions(in: encounter, at: now.value.flatMap(\.self) ?? request.at)
    var isConcerned = [R4.MedicationRequest.type, R4.MedicationDispense.type, R4.AllergyIntolerance.type].contains(
      where: parts.has)
    if !isConcerned, !found.isEmpty { isConcerned = await reader.read(.allergies, callerHasAllergy).value != false }
    warnings += found.filter { isConcerned || $0.code == .allergyToItem }
  }

  /// Returns true if the Patient record created with the call has an allergy. Such an allergy need not refer to the
  /// encounter, so `parts` may lack it.
  private func callerHasAllergy(in store: StoreContext) async throws -> Bool {
    var reader: RecordReader = RecordReader(store.without(parts.silent).within(store.timeout / 2))
    let ranges: [KeyRange] = try await reader.callers(of: [encounter]).map {
      KeyRange(prefix: Key("\(Keys.filing($0))\(R4.AllergyIntolerance.type)/"))
    }
    return try await !reader.rows(ranges).isEmpty
  }

  /// Warns of data that was probably meant for this call's patient, but remains on the previous patient's record.
  mutating func warnOfDataLeftBehind() async {
    guard let former = link?.formerSubject.referenced(R4.Patient.type) else { return }
    let reader: CheckReader = reader
    let result: CheckResult<Void> = await reader.read(.previousPatient) { store in
      try await warnOfDataLeftBehind(with: former, in: store.without(parts.silent))
    }
    if case .unread = result {
      warn(
        "the previous patient's record could not be read: check that it has no allergy from this call",
        ["\(R4.Patient.type)/\(former)"])
    }
  }

  private mutating func warnOfDataLeftBehind(
    with former: ResourceID, in store: StoreContext
  ) async throws(EncounterError) {
    var reader = RecordReader(store)
    guard let call = try await reader.find(R4.Encounter.type, encounter, near: nil),
      let resource = R4.Encounter(json: call.json)
    else { return }
    let (stranger, owner) = (try await reader.person(former, near: call.nation), try await reader.owner(of: call))
    var left: Set<RecordReader.Person> = stranger == owner ? [] : [stranger]
    for id in try await reader.callers(of: [encounter]) {
      guard let owner, let caller = try await reader.patient(id), caller.resource.isActive,
        let patient = try await reader.patient(owner.id, near: owner.home)
      else { continue }
      // `caller` is the Patient record that was created with the call. Do not warn about its data if its details fit
      // the newly linked patient, because safety checks for that patient still include the record.
      if caller.identity.canDescribe(patient.identity) { left.remove(caller.key) } else { left.insert(caller.key) }
    }
    for id in parts.read.filter({ $0.type == R4.Encounter.type }).map(\.id) + [resource.partOf].compactMap(\.self) {
      guard let other = try await reader.find(R4.Encounter.type, id, near: call.nation),
        stranger != owner, try await reader.owner(of: other) == stranger
      else { continue }
      warn(
        "another encounter of this reopened call still refers to the previous patient: link that encounter too",
        [other.reference])
    }
    for record in left.map(\.id).sorted() {
      warn(
        "these documents or medication records remain on the previous patient's record: "
          + "ask their senders to correct any that belong to this call",
        try await store.contextParts(of: encounter, filedUnder: record))
      try await warnOfWrites(to: record, since: resource.start ?? request.at, in: store)
    }
  }

  /// Warns of what was added to or changed in `record` since the call began. Only a person can judge whether it was
  /// meant for the call's new patient.
  private mutating func warnOfWrites(
    to record: ResourceID, since start: Instant, in store: StoreContext
  ) async throws(EncounterError) {
    var search = try await RecordSearch(store, record, only: R4.AllergyIntolerance.type, scanning: [])
    var names: [(String, ResourceID)] = [(R4.Patient.type, record)]
    for type in SaveResources.findingTypes {
      names += try await search.record(only: type).resources.map { ($0.type, $0.id) }
    }
    var added: [String] = []
    var changed: [String] = []
    for version in try await store.current(names) where version.storedAt >= start {
      let earlier = try await store.versions(Array(1..<version.name.version), upTo: version)
      if let before = earlier.last(where: { $0.storedAt < start }) {
        if before.json.withoutMergeMarks != version.json.withoutMergeMarks { changed.append(version.name.reference) }
      } else if version.name.type != R4.Patient.type, version.json.encounterReferred == nil,
        !version.json.isEnteredInError
      {
        added.append(version.name.reference)
      }
    }
    warn(
      "these resources were added to the previous patient's record after the call began, "
        + "and are not attached to any call. If they belong to the newly linked patient, "
        + "mark them as entered in error and record them again", added)
    warn(
      "these resources of the previous patient were changed after the call began. "
        + "If the changes were meant for the newly linked "
        + "patient, restore the earlier versions", changed)
  }

  // MARK: Steps

  private mutating func warn(_ message: String, _ about: [String]) {
    if !about.isEmpty { warnings.append(EncounterWarning(.notMoved, message, about: about)) }
  }

  /// Runs the steps in concurrent batches, and returns the errors keyed by resource name.
  private mutating func perform<Step: EncounterOperation>(_ steps: [(String, Step)], _ link: PatientLinkChange) async
    -> [String: EncounterError]
  {
    var failures: [String: EncounterError] = [:]
    let (reader, request, clock) = (reader, request, reader.clock)
    for start in stride(from: 0, to: steps.count, by: Self.stepsAtOnce) {
      let results = await withTaskGroup(of: (String, Result<Step.Result, EncounterError>).self) { group in
        for (name, operation) in steps[start...].prefix(Self.stepsAtOnce) {
          var step = request.step("\(Step.name) \(name) after \(link.request)").within(Deadline(clock.rest / 2))
          step.isNew = false
          group.addTask { [step] in
            do throws(EncounterError) {
              return (name, .success(try await reader.perform(operation, as: step).result))
            } catch {
              return (name, .failure(error))
            }
          }
        }
        return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }
      }
      for (name, result) in results {
        switch result {
        case .success(let made): written += (made as? Written)?.resources ?? []
        case .failure(let error): failures[name] = error
        }
      }
    }
    if failures.values.contains(where: \.isUnanswered) { wasInterrupted = true }
    return failures
  }
}

extension JSONValue {
  /// The resource without `link` and `active`, which linking itself changes when it merges a record or undoes a merge.
  fileprivate var withoutMergeMarks: JSONValue {
    var json = self
    for member in ["link", "active"] { json.setMember(member, to: nil) }
    return json
  }
}

extension Check {
  static let previousPatient: Check = Check(
    subject: "what still refers to the call's previous patient", advice: "repeat the request", ownCodes: [.notMoved])
}
