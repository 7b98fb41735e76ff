import QuartetBase

// Every operation that ends a call warns if the triage called for an ambulance or callback that nobody requested.
//
// An operation's `decide` cannot see tasks that have ended, so it adds the warning provisionally. The follow-up step
// after the transaction reads the tasks, and removes the warning if the help was requested. A failed read can therefore
// cause a needless warning, but never a missing one.
extension DecisionView {
  private static let reopeningsMax: Int = 8

  /// Adds a provisional warning if the call's triage asked for an ambulance or a callback.
  /// - Parameter kept: if `call` is a duplicate, the call that is kept. Its tasks count as requested help too.
  mutating func warnOfUnrequestedHelp(_ call: Loaded<R4.Encounter>, kept: ResourceID? = nil) throws(DecisionStop) {
    // A reopened call without its own triage inherits the earlier call's, so follow `partOf` until one has a priority.
    var calls: [Loaded<R4.Encounter>] = [call]
    while let last = calls.last, last.resource.json["priority"] == nil, calls.count <= Self.reopeningsMax,
      let id = last.resource.partOf, let earlier = try loadUnlessDamaged(R4.Encounter.self, id)
    {
      calls.append(earlier)
    }
    guard let stated = calls.last?.resource.json["priority"],
      let triage = stated.statedPriority ?? stated.priorityCode.flatMap({ Priority(home, $0) })
    else { return }
    let ids: [ResourceID] = calls.map(\.id) + [kept].compactMap(\.self)
    if triage.isAmbulance {
      postpone(.confirm(.ambulance, calls: ids))
    } else if triage.rank <= Priority.clinicianCallbackRank, !calls.contains(where: \.resource.wasAttended) {
      postpone(.confirm(.callback, calls: ids))
    }
  }

  /// Warns if a repeat caller's encounter ends unattended, because a repeat caller must reach a clinician.
  mutating func warnUnlessAttended(_ encounter: Loaded<R4.Encounter>) {
    guard encounter.resource.repeatCaller == .yes, !encounter.resource.wasAttended else { return }
    postpone(.confirm(.clinician, calls: [encounter.id]))
  }
}

extension EncounterStore {
  /// Verifies the warnings that a call ended without an ambulance, callback or clinician. The operation added them
  /// without seeing ended tasks, so this reads the tasks, and removes each warning that turns out to be false.
  func confirmMissingHelp<Result>(_ performed: inout Performed<Result>, _ clock: Deadline) async {
    for case .confirm(let help, let calls) in performed.pendingSteps {
      for call in calls {
        guard await has(help, call, in: call.home ?? performed.nation, clock) else { continue }
        performed.complete(.confirm(help, calls: calls))
        break
      }
    }
  }

  private func has(_ help: PendingStep.Help, _ call: ResourceID, in home: Nation, _ clock: Deadline)
    async -> Bool
  {
    guard let tasks = try? await resources(R4.Task.self, of: call, in: home, clock).map(\.resource) else {
      return false
    }
    if help == .ambulance { return tasks.contains { $0.kind == .dispatch } }
    guard help == .callback else { return await hasReachedClinician(call, in: home, tasks, clock) }
    // Count a callback only if it is at least as urgent as the latest triage. A triage upgrades the callbacks that are
    // open at the time, so a callback that is still less urgent was not made in response to that triage.
    let stored = try? await read(R4.Encounter.self, call, includingHidden: true, timeout: clock.rest)
    let rank: Int = stored?.resource.triage?.rank ?? .max
    if tasks.contains(where: { $0.kind == .dispatch || $0.kind == .callback && $0.rank ?? .max <= rank }) {
      return true
    }
    return await hasReachedClinician(call, in: home, [], clock)
  }

  /// Returns true if the patient has reached a clinician: the call has a completed callback or ambulance task, or a
  /// prescription.
  private func hasReachedClinician(_ encounter: ResourceID, in home: Nation, _ own: [R4.Task], _ clock: Deadline) async
    -> Bool
  {
    var tasks = own
    for _ in 0..<SyncTask.handOversMax where !tasks.isEmpty {
      if tasks.contains(where: { $0.kind != nil && $0.status == .completed }) { return true }
      let successors = try? await bodies(R4.Task.type, tasks.compactMap(\.successor), near: home, clock)
      tasks = (successors ?? [:]).values.compactMap { R4.Task(json: $0) }
    }
    var hasItem = false
    let items = KeyRange(prefix: Keys.ofEncounter(encounter, R4.MedicationRequest.type))
    try? await scan(items, of: home, clock.rest, limit: 1) { _ in hasItem = true }
    return hasItem
  }
}
