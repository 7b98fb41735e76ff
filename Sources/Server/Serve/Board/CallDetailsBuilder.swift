import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON

/// Builds the details that a dispatcher sees on opening a call.
///
/// Each part is read separately, with the caller's permissions. A part that cannot be shown carries the reason, so that
/// it is never mistaken for "nothing recorded".
struct CallDetailsBuilder: Sendable {
  let call: RequestContext

  static let patience: Interval = .seconds(2)
  private static let versionsMax: UInt64 = 100
  private static let mergesMax: Int = 8
  private static let restricted: JSONValue = ["missing": "restricted"]
  private static let noHistory: JSONValue = ["versions": [], "is_whole": true]
  static let unchecked: JSONValue = ["missing": "unchecked"]

  init(_ call: RequestContext) { self.call = call }

  /// - Parameters:
  ///   - type: `Task`, or `Encounter` for a call that has no task to show.
  ///   - nation: where to look for an id that names no nation.
  func json(of id: ResourceID, type: String = R4.Task.type, near nation: Nation?) async throws -> JSONValue {
    let current = try await read { try await stored(type, id, near: nation, in: $0) }
    guard current.json["resourceType"]?.string == type else { throw Problem.notFound("there is no such \(type)") }
    let (task, home) = (R4.Task(json: current.json), current.name.id.home)
    async let place = self.place(ofTask: current, near: home)
    async let versions = task == nil ? Self.noHistory : part { try await self.history(upTo: current, in: $0) }
    var json: JSONValue = ["complaint": Self.unchecked, "patient": Self.unchecked, "allergies": Self.unchecked]
    var subjects = Access.Subject.all(of: current)
    let clearance = await RestrictedAccessCheck(
      for: call, about: Set(subjects), in: call.cluster, timeout: Self.patience)
    let restriction = clearance.restriction(of: subjects)
    let mask = clearance.refusal(restriction).map { _ in restriction.isRestricted ? Self.restricted : Self.unchecked }
    do {
      guard let id = task == nil ? current.name.id : task?.encounter else {
        throw Problem.notFound("the task does not refer to an encounter")
      }
      let encounter = try await read { try await stored(R4.Encounter.type, id, near: home, in: $0) }
      let store = call.cluster.guarded(by: call.pass).observed().store
      async let reading = store.within(Self.patience).overview(
        of: encounter.name.id, task: task == nil ? nil : current.name.id)
      async let visiting = visit(of: encounter)
      json = await person(in: encounter, hasMoved: task?.movedTo != nil, mask: mask, shown: &subjects)
      let overview = await reading
      json.setMember("call", to: Self.describe(encounter, overview))
      let isHidden = json["patient"]?["missing"] != nil
      json.setMember("others", to: isHidden ? json["patient"] : overview.lines(besides: current.name.id))
      json.setMember("may_write", to: writableTypes(in: encounter.name.id.home))
      if !isHidden {
        json.setMember("earlier", to: await part { try await corrected(in: encounter, overview, $0) })
        json.setMember("orders", to: Self.orders(in: overview))
        json.setMember("visit", to: await visiting)
      }
      // Filter the ids that a warning lists. A warning about joining duplicate calls may name a restricted patient,
      // whose connection to this call must not be revealed.
      func isShown(_ name: String) -> Bool {
        isHidden ? name.hasPrefix("\(R4.Task.type)/") : !name.hasPrefix("\(R4.Patient.type)/")
      }
      let warnings = overview.warnings?.map {
        [
          "at": .integer($0.at.milliseconds), "code": .string($0.warning.code.name),
          "level": .string($0.warning.level.rawValue),
          "text": .string($0.warning.message), "about": .array($0.warning.about.filter(isShown).map(JSONValue.string)),
        ] as JSONValue
      }
      json.setMember("warnings", to: warnings.map { ["list": .array($0)] } ?? Self.unchecked)
      // A callback task has no location, so use the encounter's. Hide it if the patient is hidden, because only a crew
      // needs a restricted patient's location.
      if task == nil || task?.kind == .callback {
        let id = R4.Encounter(json: encounter.json)?.latestPlace(among: overview.parts.map(\.json))
        json.setMember(
          "place",
          to: isHidden
            ? json["patient"]
            : await part { ["lines": .array(try await address(id, near: home, in: $0).map { .string($0) })] })
      }
      json.setMember("complaint", to: ["text": .string(encounter.json.complaint)])
      // Include the scene's safety even for a restricted patient, because a crew must know of any danger.
      if let scene = R4.Encounter(json: encounter.json)?.scene {
        json.setMember("scene", to: ["is_safe": .bool(scene.isSafe), "text": .string(scene.words)])
      }
    } catch {
      for member in ["complaint", "patient", "allergies", "others", "warnings"] {
        json.setMember(member, to: Self.missing(error))
      }
    }
    for member in ["medicines", "recent_calls"] where json[member] == nil {
      json.setMember(member, to: json["patient"])
    }
    if json["place"] == nil { json.setMember("place", to: await place ?? Self.unchecked) }
    var history = await versions
    var state = Self.state(of: current)
    let isWork = task?.status?.isOpen == true && call.pass?.works(on: R4.Task.type, in: home ?? .england) != false
    if let mask, !isWork {
      for member in ["place", "complaint"] { json.setMember(member, to: mask) }
      json.setMember("scene", to: nil)
    }
    let isMasked = mask != nil || json["patient"] == Self.restricted
    if isMasked {
      state = Self.withoutRemarks(state)
      history.setMember("versions", to: history["versions"]?.array.map { .array($0.map(Self.withoutRemarks)) })
    }
    json.setMember("history", to: history)
    json.setMember("task", to: state)
    if restriction != .unrestricted { json.setMember("is_glass_broken", to: .bool(mask == nil)) }
    let hasAllergies: Bool = json["allergies"]?["missing"] == nil
    let remark: String = hasAllergies ? ", with only its patient's allergies" : ", without its patient"
    await call.oversight?.record(
      try clearance.accesses(
        to: subjects.isEmpty ? [.everybody(home ?? .england)] : subjects, restriction,
        shown: "the call \(current.name.reference)" + (isMasked ? remark : ""),
        types: isMasked ? (hasAllergies ? ["call", R4.AllergyIntolerance.type] : ["call"]) : ["call", R4.Patient.type]))
    return json
  }

  private static func describe(_ stored: StoredVersion, _ overview: CallOverview) -> JSONValue {
    let caller = overview.caller
    let ambulance = overview.parts.filter { $0.nation == stored.name.id.home }.compactMap { part in
      R4.Task(json: part.json).flatMap { $0.kind == .dispatch && $0.status?.isOpen == true ? $0.service : nil }
        .map { "\(part.nation)/\($0)" }
    }
    let open: [R4.Task] = overview.parts.compactMap { R4.Task(json: $0.json) }.filter { $0.status?.isOpen == true }
    guard let encounter = R4.Encounter(json: stored.json) else { return [:] }
    let coding: JSONValue? = stored.json["priority"]?["coding"]?[0]
    let priority: String? = (stored.json["priority"]?["text"] ?? coding?["display"] ?? coding?["code"])?.string
    let triage = [encounter.disposition, priority].compactMap(\.self)
    let reports: [R4.Communication] = overview.parts.compactMap { R4.Communication(json: $0.json) }.filter(\.isReport)
    let told: [String] = reports.filter { $0.status?.isQueued == true || $0.status == .completed }.flatMap(\.recipients)
    return .object(present: [
      "id": .string(stored.name.id.text), "service": .text(encounter.service),
      "is_open": .bool(encounter.status?.isTerminal != true),
      "patient": .text(encounter.patient?.text), "ambulance_service": .text(ambulance.first),
      "is_callers_record": .bool(caller != nil && caller == encounter.patient),
      "needs": .array(open.compactMap { .text($0.need) }), "repeat_caller": .text(encounter.repeatCaller?.rawValue),
      "triage": .text(triage.joined(separator: ", ").unlessBlank), "status": .text(encounter.status?.rawValue),
      "start": encounter.start.map { .integer($0.milliseconds) },
      "has_care": .bool(overview.hasCare),
      "has_tasks": .bool(overview.parts.contains { R4.Task(json: $0.json)?.kind != nil }),
      "told": .array(Set(told).sorted().map { .string($0) }),
    ])
  }

  // MARK: Reading

  private func read<Value>(
    from cluster: StoreContext? = nil, _ body: (StoreContext) async throws -> Value
  ) async throws -> Value {
    try await (cluster ?? call.cluster).guarded(by: call.pass).whole(body)
  }

  func part(_ body: (StoreContext) async throws -> JSONValue) async -> JSONValue {
    do { return try await read(body) } catch { return Self.missing(error) }
  }

  private static func missing(_ error: any Error) -> JSONValue {
    Problem(error).status == .forbidden ? ["missing": "withheld"] : unchecked
  }

  func stored(_ type: String, _ id: ResourceID, near nation: Nation?, in store: StoreContext) async throws
    -> StoredVersion
  {
    // Ids that Quartet generates say which nation stores the resource (`home`), but imported ids do not. For those, try
    // the likely nation first, so that the lookup does not fail merely because another nation is unreachable.
    if id.home == nil, let near = nation.flatMap({ ResourceID(id.text, at: $0) }),
      let found = try await store.within(Self.patience).current(type, near)
    {
      return found
    }
    return try await store.within(Self.patience).newest(type, id)
  }

  // MARK: The location

  private func place(ofTask stored: StoredVersion, near nation: Nation?) async -> JSONValue? {
    guard let task = R4.Task(json: stored.json) else { return nil }
    let place = await part { ["lines": .array(try await address(of: task, near: nation, in: $0).map { .string($0) })] }
    guard place == Self.unchecked else { return place }
    let copies = call.cluster.withStaleReads(outside: nation)
    let old = await call.cluster.unlessFailed {
      try await read(from: copies) { try await address(of: task, near: nation, in: $0) }
    }
    guard let old, !old.isEmpty else { return place }
    return ["lines": .array(old.map { .string($0.markedAsLastKnown) })]
  }

  private func address(of task: R4.Task, near nation: Nation?, in store: StoreContext) async throws -> [String] {
    var id = task.movedTo
    if id == nil, let focus = task.focus {
      let request = try await stored(R4.ServiceRequest.type, focus, near: nation, in: store)
      let reference = request.json["locationReference"]?[0]
      id = reference?["reference"]?.string.flatMap {
        ReferenceParser.reference($0, to: R4.Location.type, base: call.base)
      }
      if id == nil, let display = reference?["display"]?.string { return [display] }
    }
    return try await address(id, near: nation, in: store)
  }

  private func address(_ id: ResourceID?, near nation: Nation?, in store: StoreContext) async throws -> [String] {
    guard let id else { return [] }
    let place = try await stored(R4.Location.type, id, near: nation, in: store).json
    let line = R4.Location(json: place)?.text ?? ""
    // The one-line address truncates long texts. Add those in full, because directions to the door may be at their end.
    let texts = [place["name"], place["description"], place["address"]?["text"]].compactMap { $0?.string }
    let cut = (texts + (place["address"]?.elements("line") ?? []).compactMap(\.string)).filter {
      $0.utf8.count > 40 && !line.contains($0)
    }
    return ([line] + cut).filter { !$0.isEmpty }
  }

  // MARK: The patient

  /// Returns the patient's part of the details: identity, alerts, allergies, notes, medicines and recent calls.
  /// - Parameters:
  ///   - mask: the placeholder for data that a restriction hides, or nil if the caller may see it.
  ///   - shown: the subjects for the access log. The records whose allergies are returned are appended to it.
  private func person(in encounter: StoredVersion, hasMoved: Bool, mask: JSONValue?, shown: inout [Access.Subject])
    async -> JSONValue
  {
    let store = call.cluster.guarded(by: call.pass).observed().store
    async let search = store.within(Self.patience).safetySummary(of: encounter.name.id)
    let isForCare: Bool = call.needsAllergies(for: encounter)
    var records: [R4.Patient] = []
    var failure: JSONValue?
    do { records = try await read { try await self.records(of: encounter, in: $0) } } catch {
      failure = Self.missing(error)
    }
    let found: SafetySummary
    do { found = try await search } catch { return ["patient": Self.missing(error), "allergies": Self.missing(error)] }
    let alerts = Set(records.flatMap(\.alerts) + found.alerts).subtracting([.merged])
    let others = found.warnings.filter { $0.code != .unchecked }
    // Hide a restricted patient's details unless the user gave a break-glass reason. Also hide a patient whose record
    // could not be read, because it might be restricted.
    let hasLabel = alerts.contains(.restricted) || others.contains { $0.code == .restricted }
    let hidden: JSONValue? = failure ?? mask ?? (hasLabel && call.breakGlass == nil ? Self.restricted : .none)
    var json: JSONValue = .object(present: [
      "alerts": .array(alerts.map(\.name).sorted().map { .string($0) }),
      "other_alerts": .array(Set(others.map(\.message)).sorted().map { .string($0) }),
      "patient": hidden, "allergies": hidden,
    ])
    if hidden == nil || isForCare {
      json.setMember("allergies", to: found.boardAllergies)
      shown += found.records.map { .patient($0, near: $0.home ?? .england) }
    }
    guard hidden == nil else { return json }
    async let documents = documents(
      of: [found.patient].compactMap(\.self) + records.compactMap(\.id) + found.certainRecords)
    let amended = R4.Encounter(json: encounter.json)
    let notes = (amended?.notes ?? []).map {
      JSONValue.object(present: [
        "text": .string($0.text), "author": .text($0.author), "at": $0.at.map { .integer($0.milliseconds) },
      ])
    }
    json.setMember("notes", to: .array(notes))
    var caller: JSONValue?
    if let id = found.caller { caller = await part { try await stored(R4.Patient.type, id, near: nil, in: $0).json } }
    json.setMember("patient", to: Self.describe(records, caller: caller, telephone: amended?.telephone))
    let flags: [String] = found.flags.compactMap { $0.resource.json.flagText(in: amended, hasMoved: hasMoved) }
    json.setMember("flags", to: .array(flags.map { .string($0) }))
    json.setMember("candidates", to: .array(await candidates(among: found)))
    json.setMember("has_possible_flags", to: .bool(found.hasPossibleFlags))
    json.setMember("medicines", to: found.boardMedicines)
    json.setMember("recent_calls", to: found.boardCalls)
    json.setMember("documents", to: await documents)
    return json
  }

  /// Returns the other patient records that the call could be linked to. A restricted one has only its id and alerts.
  private func candidates(among found: SafetySummary) async -> [JSONValue] {
    let named = found.related.filter { $0.patient.isActive && PersonIdentity(patient: $0.patient.json).isKnown }
    let clearance = await RestrictedAccessCheck(
      for: call, about: Set(named.map { .patient($0.id, near: .england) }), in: call.cluster, timeout: Self.patience)
    let shown = named.filter {
      !$0.patient.alerts.contains(.restricted)
        && clearance.restriction(of: [.patient($0.id, near: .england)]) == .unrestricted
    }
    await call.oversight?.record(
      shown.compactMap { try? call.access(to: .patient($0.id, near: .england), shown: "a candidate for a call") })
    return named.map { ($0.id, $0.patient) }.map { id, patient in
      var json = shown.contains { $0.id == id } ? Self.identity(of: patient) : [:]
      json.setMember("id", to: .string(id.text))
      let alerts = Set(patient.alerts + (shown.contains { $0.id == id } ? [] : [.restricted]))
      json.setMember("alerts", to: .array(alerts.map(\.name).sorted().map { .string($0) }))
      return json
    }
  }

  private static func identity(of patient: R4.Patient) -> JSONValue {
    let names = patient.json.elements("name").filter { !["old", "maiden"].contains($0["use"]?.string) }
    let details = patient.demographics
    return .object(present: [
      "name": .text(names.lazy.compactMap(\.nameText).first), "born": .text(details.birthDate),
      "gender": .text(details.gender),
      "number": .text(patient.numbers.first?.number.digits), "given": .text(details.given),
      "family": .text(details.family), "postcode": .text(details.postcode),
    ])
  }

  /// Returns the encounter's patient, and then the records into which that one was merged.
  private func records(of encounter: StoredVersion, in store: StoreContext) async throws -> [R4.Patient] {
    var (next, nation) = (R4.Encounter(json: encounter.json)?.patient, encounter.name.id.home)
    var records: [R4.Patient] = []
    while let id = next, records.count < Self.mergesMax {
      let found = try await stored(R4.Patient.type, id, near: nation, in: store)
      guard let patient = R4.Patient(json: found.json) else { break }
      records.append(patient)
      (next, nation) = (patient.replacedBy, found.name.id.home)
    }
    guard next == nil, let last = records.popLast() else {
      throw Problem.notFound("the patient's record was not found")
    }
    return records + [R4.Encounter(json: encounter.json)?.completing(last) ?? last]
  }

  /// Describes the patient from a chain of merged records. The identity comes from the last record, and telephone
  /// numbers from all, because the caller's number may be on an earlier one.
  /// - Parameter caller: the record that was created with the call, if the call has since been linked to another.
  private static func describe(_ records: [R4.Patient], caller: JSONValue?, telephone: String?) -> JSONValue {
    let patient = records.last?.json ?? [:]
    let earlier = [caller].compactMap(\.self) + records.dropLast().map(\.json)
    var phones: [JSONValue] = earlier.flatMap(\.phones).map { ["number": .string($0), "whose": "given in a call"] }
    for record in earlier + [patient] {
      for contact in record.elements("contact") {
        let whose = [contact["relationship"]?[0]?.conceptText, contact["name"]?.nameText].compactMap(\.self)
        let label = whose.isEmpty ? "contact" : whose.joined(separator: ": ")
        phones += contact.phones.map { ["number": .string($0), "whose": .string(label)] }
      }
    }
    phones += patient.phones.map { ["number": .string($0), "whose": "patient"] }
    let added: [JSONValue] = (records.last?.addedPhones ?? []).map { ["number": .string($0), "whose": "patient"] }
    phones = added + phones.filter { !added.contains($0) }
    if let telephone {
      phones =
        [["number": .string(telephone), "whose": "for this call"]] + phones.filter { $0["number"]?.string != telephone }
    }
    var json = records.last.map(identity) ?? [:]
    json.setMember("phones", to: .array(phones))
    json.setMember("home", to: .text(patient.homeAddress))
    json.setMember("caller_missing", to: caller?["missing"])
    json.setMember("practice", to: .text(patient.elements("generalPractitioner").compactMap(\.organisationCode).first))
    return json
  }

  // MARK: History

  private func history(upTo current: StoredVersion, in store: StoreContext) async throws -> JSONValue {
    let last = current.name.version
    let first = last > Self.versionsMax ? last - Self.versionsMax + 1 : 1
    let versions = try await store.within(Self.patience).versions(Array(first...last), upTo: current)
    let isWhole: Bool = versions.count == last
    return .object(present: [
      "versions": .array(versions.map(Self.state)), "is_whole": .bool(isWhole),
      "attendances": isWhole ? Self.attendances(in: versions) : nil,
    ])
  }

  /// Lists the values that amendments have replaced, newest first, so that an amendment of the wrong call can be
  /// undone.
  private func corrected(in encounter: StoredVersion, _ overview: CallOverview, _ store: StoreContext) async throws
    -> JSONValue
  {
    let numbers = Array((1...encounter.name.version).suffix(Int(Self.versionsMax)))
    let calls = try await store.within(Self.patience).versions(numbers, upTo: encounter)
      .compactMap { R4.Encounter(json: $0.json) }
    let first = overview.parts.compactMap { $0.json.elements("locationReference").last?["reference"]?.string }.first
      .flatMap { ReferenceParser.reference($0, to: R4.Location.type, base: call.base) }
    var lines: [String] = []
    for (old, new) in zip(calls, calls.dropFirst()) {
      if old.patient != new.patient { lines.append("The patient was changed.") }
      if !["", new.json.complaint].contains(old.json.complaint) {
        lines.append("The complaint was: \(old.json.complaint)")
      }
      if let scene = old.scene, !scene.isSafe, new.scene?.isSafe != false { lines.append("Ended: \(scene.words)") }
      let former: ResourceID? = old.place ?? first
      if old.place != new.place, former != new.place {
        lines += try await address(former, near: encounter.name.id.home, in: store).prefix(1)
          .map { "The address was: \($0)" }
      }
    }
    return ["lines": .array(lines.reversed().map { .string($0) })]
  }

  /// Removes the free-text reason and outcome from a task's state, because staff may write patient details there.
  private static func withoutRemarks(_ state: JSONValue) -> JSONValue {
    .object((state.members ?? []).filter { !["reason", "outcome"].contains($0.name) })
  }

  /// Summarises one version of a task. The page derives the task's history by comparing consecutive summaries.
  private static func state(of version: StoredVersion) -> JSONValue {
    guard let task = R4.Task(json: version.json) else { return [:] }
    return .object(present: [
      "at": .integer(version.at.milliseconds), "status": .text(task.status?.rawValue),
      "kind": .text(task.kind?.rawValue), "start": task.clockStart.map { .integer($0.milliseconds) },
      "priority": .text(task.priorityCode), "rank": task.rank.map { .integer($0) }, "service": .text(task.service),
      // `holder` is the dispatcher who has claimed the task. Omit it if the lease only locks the task during a
      // hand-over to another nation.
      "holder": .text(task.lease.flatMap { $0.isHeld && !$0.isOfHandOver ? $0.holder : nil }), "lead": .text(task.lead),
      "unit_status": .text(task.unitStatus?.rawValue), "support": .array(task.support.map { .string($0) }),
      "moved_to": .text(task.movedTo?.text), "is_unsafe": .bool(task.danger != nil),
      "successor": .text(task.successor?.text), "label": .text(task.label),
      "missed": .text(task.missedStatuses.last?.words),
      "missed_at": task.missedStatuses.last.map { .integer($0.at.milliseconds) },
      "withdrawn": .text(task.withdrawnStatuses.last?.words),
      "withdrawn_at": task.withdrawnStatuses.last.map { .integer($0.at.milliseconds) },
      "reason": .text(task.json["statusReason"]?["text"]?.string),
      "outcome": .text(task.json["output"]?[0]?["valueString"]?.string),
    ])
  }
}
