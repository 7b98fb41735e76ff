import QuartetBase
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTesting

@testable import QuartetEncounters
@testable import QuartetGateway

// Crash testing. An operation with several commits is repeated on copies of the cluster, with its caller crashing after
// each commit in turn. After reconciliation, each copy must have the same resources and queues as the original cluster.
extension NightShift {
  typealias Desk = EncounterStore<CallersKeyspace>

  func performWithKills<Result>(
    _ name: String, as role: ShiftDesks.Role, _ work: (Desk) async throws -> Performed<Result>
  ) async throws -> Result {
    guard killed[name, default: 0] < killsMax else { return take(try await work(desks[role])) }
    let before = desks.ward.keyspaces.map(\.rows)
    let earlier = desks.ward.rows("rq/").count
    let result = take(try await work(desks[role]))
    let all = desks.ward.rows("rq/").count
    guard all > earlier + 1 else { return result }
    killed[name, default: 0] += 1
    for writes in 1...100 {
      let copy = ShiftDesks(Ward(rows: before))
      _ = try await copy.ward.dying(after: writes) { _ in _ = try await work(copy[role]) }
      let commits = copy.ward.rows("rq/").count
      if commits >= all { return result }
      if commits > earlier { try await reconcile(copy.ward, after: name, writes) }
    }
    throw Unexpected("\(name) never ended on a copy")
  }

  /// A time at which an interrupted handover is overdue, which takes one minute.
  private var later: Instant { now.adding(seconds: 61) }

  private func reconcile(_ copy: Ward, after name: String, _ writes: Int) async throws {
    let server = EncounterStore(clock: { [later] in later }, keyspace: copy.keyspace)
    for nation in ShiftDesks.nations {
      var reconciler = TaskReconciler(server.context, in: nation, as: Ward.agent)
      let failures = await reconciler.run(timeout: Self.patience).failures
      try require(failures.isEmpty, "reconciling after \(name) failed: \(failures)")
    }
    // The reconciler does not finish interrupted rebookings and merges, so do that as `encounters check` would.
    if ["rebook", "merge"].contains(name) { try await copy.settleAll(at: later) }
    let difference = state(of: copy).symmetricDifference(state(of: desks.ward))
    guard !difference.isEmpty else { return }
    // Dispensing and attendance count as links here, because they make additional commits only to finish a patient
    // link.
    let links = [LinkPatient.name, FinishLink.name, RecordDispense.name, MarkAttendance.name]
    let rule = links.contains(name) ? 18 : [MarkEnteredInError.name: 17, CancelEncounter.name: 19][name]
    let reported = try await copy.store.check(timeout: Self.patience).faults.filter { fault in
      let nations = Set(fault.about.compactMap { LocalReference($0)?.id.home })
      return fault.rule == rule && (rule != 19 || nations.count == 2 && fault.about[0].hasPrefix("Encounter/"))
    }
    try require(
      reported.flatMap(\.about).contains { about in difference.contains { $0.contains(about) } },
      "\(name), killed after \(writes) writes, silently differs in\n\(difference.sorted().joined(separator: "\n"))")
  }

  /// Returns the resources and queues, normalised for comparison. It ignores whether a step ran late, and resolves
  /// references to merged records.
  private func state(of ward: Ward) -> Set<String> {
    let merges = ward.rows("r/Patient/").compactMap { $0.json.flatMap { R4.Patient(json: $0) } }.compactMap { patient in
      patient.replacedBy.map { ("Patient/\(patient.id!)", "Patient/\($0)") }
    }
    let replacements = Dictionary(uniqueKeysWithValues: merges + [("\(later)", "\(now)")])
    func plain(_ json: JSONValue) -> JSONValue {
      if let text = json.string { return .string(replacements[text] ?? text) }
      if let members = json.members { return .object(members.map { JSONMember($0.name, plain($0.value)) }) }
      return json.array.map { .array($0.map(plain)) } ?? json
    }
    let lines = ["r/", "q/", "ob/"].flatMap(ward.rows).map {
      "\(String(decoding: $0.key.bytes, as: UTF8.self)) \(plain($0.json ?? .null).text())"
    }
    let optional = linkMessagesAboutEndedOrders(in: ward)
    return Set(lines.filter { line in !optional.contains { line.contains($0) } })
  }

  /// Returns the ids of `correct-patient` messages about ended orders. Only the original link request sends these, so
  /// that a later repair does not notify pharmacies about old orders.
  private func linkMessagesAboutEndedOrders(in ward: Ward) -> [String] {
    let messages = ward.rows("r/Communication/").compactMap { $0.json.flatMap { R4.Communication(json: $0) } }
    return messages.filter { $0.topic == .correctPatient }.compactMap { message in
      let order = ward.rows("r/\(message.json["about"]![0]!["reference"]!.string!)").first?.json
      return order?.isOpenOrder == true ? nil : message.id?.text
    }
  }

  /// Runs each kind of operation with several commits at least once, including kinds that the random steps do not
  /// cover.
  func playOperationsWithSeveralCommits() async throws {
    func open(in nation: Nation) async throws -> Opened {
      let opening = OpenEncounter(
        at: ShiftDesks.trust(of: nation), for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual),
        status: .inProgress)
      return try await perform(opening, as: .callHandling)
    }
    func ask(_ service: Service, for call: ResourceID, _ code: String, at place: String, need: String = "ambulance")
      async throws -> ResourceID
    {
      let asking = RequestAmbulance(
        for: call, from: service, priority(.england, code), at: R4.Location(place), need: need)
      return try await perform(asking, as: .callHandling).task!
    }
    let call = try await open(in: .england).encounter.id
    let welsh = try await ask(Ward.welsh, for: call, "C5", at: "1 First Street")
    let backup = try await ask(Ward.ambulance, for: call, "C5", at: "1 First Street", need: "backup")
    try await perform(AmendEncounter(call, note: "now drowsy"), as: .callHandling)
    try await perform(
      AmendEncounter(call, location: R4.Location("2 Second Street"), scene: .danger("dog")), as: .callHandling)
    try await perform(UpgradePriority(of: welsh, to: priority(.wales, "green"), reason: "worse"), as: .dispatch)
    _ = try await ask(Ward.welsh, for: call, "C3", at: "3 Third Street")
    var request = nextRequest()
    _ = try await performWithKills("mutualAid", as: .dispatch) {
      try await $0.mutualAid(MutualAid(backup, to: Ward.welsh, reason: "nearer"), as: request)
    }
    try await perform(SetDisposition(call, Ward.triage, priority: priority(.england, "C2")), as: .callHandling)
    for nation in [Nation.wales, .england] {
      let duplicate = try await open(in: nation).encounter.id
      let urgency = priority(nation, nation == .wales ? "red" : "C1")
      try await perform(SetDisposition(duplicate, Ward.triage, priority: urgency), as: .callHandling)
      try await perform(
        AmendEncounter(duplicate, complaint: "stabbed", scene: .danger("knife in \(nation)")), as: .callHandling)
      try await perform(CancelEncounter(duplicate, reason: "same incident", duplicateOf: call), as: .dispatch)
    }

    let unnamed = try await open(in: .england).encounter.id
    try await perform(desks.ward.prescribing(for: unnamed), as: .prescribing)
    try await perform(LinkPatient(desks.ward.register(), to: unnamed), as: .callHandling)

    let ordered = try await open(in: .england)
    let token = try PrescriptionNumber(first: 1, organisation: "A83008", last: 1).text
    try await perform(
      IssuePrescription(for: ordered.encounter.id, number: token, .electronic, [Ward.item], to: "FA001"),
      as: .prescribing)
    let booking = try await perform(
      BookAppointment(desks.ward.slot(after: now), for: ordered.encounter.id), as: .booking
    ).id
    let rebooking = RebookAppointment(booking, to: try await desks.ward.slot(.wales, after: now), reason: "nearer")
    request = nextRequest()
    _ = try await performWithKills("rebook", as: .booking) { try await $0.rebook(rebooking, as: request) }
    let known = try await desks.ward.register(.wales)
    let merging = MergePatients(try await desks.ward.register(), into: known)
    request = nextRequest()
    _ = try await performWithKills("merge", as: .callHandling) { try await $0.merge(merging, as: request) }
    try await perform(LinkPatient(known, to: ordered.encounter.id, reason: "gave her name"), as: .records)
    try await perform(MarkEnteredInError(ordered.encounter.id, reason: "a test call"), as: .records)
  }
}

extension Ward {
  fileprivate init(rows: [[KeyValue]]) {
    self.init()
    for (keyspace, rows) in zip(keyspaces, rows) {
      for start in stride(from: 0, to: rows.count, by: 100) {
        keyspace.damage(rows[start...].prefix(100).map { .put(key: $0.key, value: $0.value!, wantsPrevious: false) })
      }
    }
  }
}
