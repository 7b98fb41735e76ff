import QuartetBase
import QuartetModel

// Every operation that ends a call warns if nothing has answered its latest triage.
//
// An operation's `decide` cannot see tasks that have ended, so it adds the warning provisionally. The follow-up step
// after the transaction reads the tasks, and removes the warning if it finds the help. A failed read can therefore
// cause a needless warning, but never a missing one.
extension DecisionView {
  static let reopeningsMax: Int = 8

  /// Returns the call and those that it reopens, back to the first that has a triage.
  private mutating func callsUpToTriage(from call: Loaded<R4.Encounter>) throws(DecisionStop) -> [Loaded<R4.Encounter>]
  {
    var calls: [Loaded<R4.Encounter>] = [call]
    while let last = calls.last, last.resource.json["priority"] == nil, calls.count <= Self.reopeningsMax,
      let id = last.resource.partOf, let earlier = try loadUnlessDamaged(R4.Encounter.self, id)
    {
      calls.append(earlier)
    }
    return calls
  }

  /// Warns if a call that is being reopened had an urgent triage. The new call starts without one, because the patient
  /// may have changed, so no list would show it as urgent.
  mutating func warnOfDroppedTriage(of call: Loaded<R4.Encounter>) throws(DecisionStop) {
    guard let triaged = try callsUpToTriage(from: call).last, let triage = triaged.resource.triage,
      triage.rank <= Priority.clinicianCallbackRank
    else { return }
    let text = "the earlier call was triaged as \(triage.code), but the reopened call has no priority: triage it again"
    warnings.append(EncounterWarning(.belowTriage, text, about: [triaged.reference]))
  }

  /// Adds a provisional warning if the call's triage asked for an ambulance or a callback. A reopened call without a
  /// triage of its own is judged by the earlier call's.
  /// - Parameter kept: if `call` is a duplicate, the call that is kept. Its tasks count as requested help too.
  mutating func warnOfUnrequestedHelp(_ call: Loaded<R4.Encounter>, kept: ResourceID? = nil) throws(DecisionStop) {
    let calls: [Loaded<R4.Encounter>] = try callsUpToTriage(from: call)
    guard let stated = calls.last?.resource.json["priority"],
      let triage = stated.statedPriority ?? stated.priorityCode.flatMap({ Priority(home, $0) })
    else { return }
    let ids: [ResourceID] = calls.map(\.id) + [kept].compactMap(\.self)
    if triage.isAmbulance {
      postpone(.confirm(.ambulance, calls: ids))
    } else if triage.isCallback, calls.last?.resource.isAttendedSinceTriage == false {
      postpone(.confirm(.callback, calls: ids))
    }
  }

  /// Warns if a repeat caller's encounter ends unattended, because a repeat caller must reach a clinician.
  mutating func warnUnlessAttended(_ encounter: Loaded<R4.Encounter>) {
    guard encounter.resource.repeatCaller == .yes, !encounter.resource.wasAttended else { return }
    postpone(.confirm(.clinician, calls: [encounter.id]))
  }
}

extension CheckReader {
  /// Completes each step `confirm` for which the help is found.
  func confirmMissingHelp<Result>(_ performed: inout Performed<Result>, _ request: Request) async {
    for case .confirm(let help, let named) in performed.pendingSteps {
      let calls: [ResourceID] = named.map { ResourceID($0.text, at: performed.nation) ?? $0 }
      let now: Instant = performed.clusterTime ?? request.at
      let result: CheckResult<TaskChains?> = await read(.help) { store in
        let search = HelpSearch(store: store, now: now)
        return try await search.tasksIfFound(help, in: calls)
      }
      guard case let tasks?? = result.value else { continue }
      performed.complete(.confirm(help, calls: named))
      if help == .ambulance { performed.warnings += tasks.warningsOfLostAmbulances }
    }
  }
}

/// Looks for the help that a call needed. All times are those of the events, so a paper form's counts.
private struct HelpSearch {
  let store: StoreContext
  let now: Instant

  private struct LatestTriage {
    /// Nil if another system set the priority and never changed it. Any help then counts.
    var at: Instant?
    var rank: Int

    func isFollowed(by time: Instant?) -> Bool { time.orEarliest >= at.orEarliest }
  }

  private func tasks(of calls: [ResourceID]) async throws(EncounterError) -> TaskChains {
    var tasks: [(id: ResourceID, resource: R4.Task)] = []
    for call in calls {
      tasks += try await store.tasks(of: call, in: call.home ?? .england).byID.map { ($0, $1) }
    }
    return TaskChains(tasks)
  }

  /// Returns the calls' tasks if the help is found.
  func tasksIfFound(_ help: PendingStep.Help, in calls: [ResourceID]) async throws -> TaskChains? {
    async let reading = tasks(of: calls)
    let triage: LatestTriage = help == .clinician ? LatestTriage(rank: .max) : try await latestTriage(of: calls)
    let tasks: TaskChains = try await reading
    for (id, task) in tasks.byID where try await answers(task, id, help, triage) { return tasks }
    guard help != .ambulance else { return nil }
    for call in calls where try await isPrescribed(in: call, since: triage.at) { return tasks }
    return nil
  }

  /// Returns the latest triage of the first call that has one.
  private func latestTriage(of calls: [ResourceID]) async throws -> LatestTriage {
    for id in calls {
      async let reading = store.records(thatWrote: R4.Encounter.type, id)
      let call = try await store.read(R4.Encounter.self, id, includingHidden: true)
      guard call.resource.json["priority"] != nil else { continue }
      let records: [RequestRecord] = try await reading
      // If the history is cut short, the triage was no later than its oldest known change.
      let bound: Instant? = call.version > records.count ? records.first?.at : nil
      var time: Instant? = records.filter { $0.operation == SetDisposition.name }.map(\.at).max()
      if time == nil, records.count(where: { $0.operation == StoreResources.name }) > 1 {
        time = try await lastChangeOfPriority(in: call.id, among: records.count)
      }
      return LatestTriage(at: time ?? bound, rank: (call.resource.triage?.rank).orLeastUrgent)
    }
    return LatestTriage(rank: .max)
  }

  /// Returns when another system last replaced the call's priority with another, within the latest `count` versions.
  private func lastChangeOfPriority(in call: ResourceID, among count: Int) async throws(EncounterError) -> Instant? {
    guard let current = try await store.current(R4.Encounter.type, call) else { return nil }
    let numbers: [UInt64] = Array((1...current.name.version).suffix(count))
    let triaged: [StoredVersion] = try await store.versions(numbers, upTo: current).filter {
      $0.json["priority"] != nil
    }
    return zip(triaged, triaged.dropFirst()).filter {
      $0.json["priority"]?.priorityCode != $1.json["priority"]?.priorityCode
    }.last?.1.at
  }

  private func answers(_ task: R4.Task, _ id: ResourceID, _ help: PendingStep.Help, _ triage: LatestTriage)
    async throws(EncounterError) -> Bool
  {
    if help == .clinician { return task.kind != nil && task.label == nil && task.status == .completed }
    if task.kind == .dispatch {
      // A task that was handed over still changes afterwards, so only its successor tells when the help ended.
      return task.status?.isOpen == true || triage.isFollowed(by: task.json["authoredOn"]?.instant)
        || task.successor == nil && triage.isFollowed(by: task.changed)
    }
    // A triage raises the open callbacks, so one that is still less urgent was not made for it.
    guard help == .callback, task.isTelephoneCall, task.rank.orLeastUrgent <= triage.rank else { return false }
    if triage.at == nil || task.status?.isOpen == true && task.lease?.isRunning(at: now) != true { return true }
    return try await claims(of: id).contains(where: triage.isFollowed)
  }

  /// Returns when each claim of a callback began. Renewing a claim begins none, because a program may do that unasked.
  /// A released claim does not count, because its clinician has not rung.
  private func claims(of callback: ResourceID) async throws(EncounterError) -> [Instant] {
    var (begun, heldUntil): ([Instant], Instant) = ([], SharedRow.epoch)
    for record in try await store.records(thatWrote: R4.Task.type, callback) {
      if [PutBackCallback.name, MoveCallback.name, ReleaseTask.name].contains(record.operation) {
        heldUntil = SharedRow.epoch
      }
      if record.operation == ReleaseTask.name { _ = begun.popLast() }
      guard record.operation == ClaimCallback.name,
        let claim = Claimed(recorded: record.result, home: callback.home ?? .england)
      else { continue }
      let claimedAt: Instant = record.clusterTime ?? record.at
      if claimedAt >= heldUntil { begun.append(record.at) }
      heldUntil = claim.until
    }
    return begun
  }

  /// Whether something was prescribed in the call. It reads only indexes and request records, because a call handler may
  /// not read prescriptions.
  private func isPrescribed(in call: ResourceID, since time: Instant?) async throws(EncounterError) -> Bool {
    let home: Nation = call.home ?? .england
    var hasItem: Bool = false
    let items = KeyRange(prefix: Keys.ofEncounter(call, R4.MedicationRequest.type))
    try await store.scan(items, of: home, limit: 1) { _ in hasItem = true }
    guard hasItem, let time else { return hasItem }
    var requests: [Identifier] = []
    for patient in Set(try await store.records(thatWrote: R4.Encounter.type, call).compactMap(\.patient)) {
      var later: KeyRange = Keys.audit(patient)
      later.start = Keys.audit(patient, time, .zero)
      try await store.scan(later, of: home) {
        requests += [$0.key.lastPart.flatMap { Identifier($0) }].compactMap(\.self)
      }
    }
    let rows: [KeyValue?] = try await RecordReader(store).rows(requests.map(Keys.request), of: home)
    return zip(requests, rows).contains { request, row in
      let record = RequestRecord(row?.value?.bytes ?? [], request: request, home: home)
      return record?.operation == IssuePrescription.name && record?.encounter?.text == call.text
    }
  }
}

extension Check {
  static let help: Check = Check(
    subject: "help that the call has had", advice: "look at the call's tasks")
}
