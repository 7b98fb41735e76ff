import QuartetBase
import QuartetEncounters

// The properties that concern calls and their tasks.
extension ContractShift {
  // MARK: No open call is out of sight

  func checkBoards() async throws {
    for service in Self.services {
      let desk = desks[.dispatch]
      let queued = try await desk.dispatchQueue(of: service, timeout: Self.patience)
      let callbacks = try await desk.callbackQueue(of: service, timeout: Self.patience)
      let crewed = try await desk.busyUnits(of: service, timeout: Self.patience)
      let shown = Set(queued.compactMap(\.encounter?.text) + crewed.compactMap(\.encounter?.text))
      var list = lists[service] ?? OpenCallList()
      try await list.refresh(of: service, besides: shown, in: desk.context.within(Self.patience))
      lists[service] = list

      let jobs = record.jobs.filter { $0.isOpen && $0.service == service }
      let tasks = Set((queued + callbacks).map(\.task) + crewed.map(\.task))
      try require(.inSight, tasks == Set(jobs.map(\.id)), "\(service) shows the tasks \(tasks), not \(jobs.map(\.id))")
      for item in callbacks {
        let label = jobs.first { $0.id == item.task }?.label
        try require(
          .inSight, item.label == label, "\(item.task) is listed as '\(item.label ?? "")', not '\(label ?? "")'")
      }
      for work in list.rows.flatMap(\.work) {
        try require(
          .inSight, work.label == record.jobs.first { $0.id == work.task }?.label, "\(work.task) lacks its label")
      }
      let others = record.openCalls.filter { call in
        call.service == service && !jobs.contains { $0.call === call && $0.kind == .dispatch }
      }
      let rows = list.rows.map { row in
        let holders = row.state == .withService ? row.work.map { "\($0.service!)" }.sorted() : []
        return "\(row.call.encounter) \(row.state) \(holders) \(row.lacksHelp)"
      }
      let expected = others.map { call in
        expectedRow(of: call, shownRank: list.rows.first { $0.call.encounter == call.id }?.call.rank ?? .max)
      }
      try require(.inSight, rows.sorted() == expected.sorted(), "\(service) lists \(rows), not \(expected)")
      let isInOrder = list.rows.drop { $0.state == .stoodDown }.allSatisfy { $0.state != .stoodDown }
      try require(.inSight, isInOrder, "a stood-down call does not come first in \(rows)")
    }
  }

  /// - Parameter shownRank: is above the triage's if the patient is a repeat caller.
  private func expectedRow(of call: Call, shownRank: Int) -> String {
    let jobs = record.jobs(of: call)
    let isStoodDown = jobs.filter(\.hasEndedInVain).contains { lost in
      let later = jobs.filter { $0.isOpen || $0.ending!.at > lost.ending!.at }
      // A callback makes up for an ambulance only if somebody who could know of its end has asked for it.
      return !later.contains { $0.kind == .dispatch || lost.kind == .callback || $0.openAt[0] >= lost.ending!.at }
    }
    let holders = isStoodDown ? [] : jobs.filter(\.isOpen).map { "\($0.service)" }.sorted()
    let state: OpenCallList.State = !holders.isEmpty ? .withService : isStoodDown ? .stoodDown : .nothingWaiting
    let urgency = call.triage?.priority
    let isUrgent = min(urgency?.rank ?? .max, shownRank) <= Priority.clinicianCallbackRank
    let lacksHelp =
      state == .nothingWaiting && !jobs.contains { $0.kind == .dispatch }
      && (jobs.isEmpty ? isUrgent : urgency.map { $0.system != Vocabulary.urgency } == true)
    return "\(call.id) \(state) \(holders) \(lacksHelp)"
  }

  // MARK: Nobody loses their place, or their help, in silence

  func checkPlaces() async throws {
    try await observeRanks()
    let raised = Set(raisedAfterDowngrade.map { "Task/\($0.id)" })
    raisedAfterDowngrade = []
    let told = named(by: .downgradeUndone)
    try require(.place, told == raised, "'downgrade-undone' names \(told), not \(raised)")
  }

  /// Reads each open task, and checks that it has not moved down its queue.
  func observeRanks() async throws {
    for job in record.jobs where job.isOpen {
      let task = try await store.read(R4.Task.self, job.id, timeout: Self.patience).resource
      try require(.place, task.clockStart == job.start, "\(job.id) waits since \(task.clockStart!), not \(job.start)")
      let rank = task.rank ?? .max
      try require(.place, rank <= min(job.rank, job.rankAfterJoin), "\(job.id) has fallen to rank \(rank)")
      if rank < job.rank, job.isDowngraded {
        job.isDowngraded = false
        raisedAfterDowngrade.append(job)
      }
      (job.rank, job.rankAfterJoin) = (rank, .max)
      guard job.kind == .callback, let due = task.originalDeadline ?? task.deadline else { continue }
      try require(.place, job.due.map { due <= $0 } != false, "\(job.id) is due at \(due), after \(job.due!)")
      job.due = due
      if let rang = job.rangAgainAt {
        try require(.place, task.deadline! <= max(due, rang), "\(job.id) is still postponed to \(task.deadline!)")
        job.rangAgainAt = nil
      }
    }
  }

  /// Checks that `not-moved` names only tasks of another service, and resources that are or were another patient's.
  func checkNotMoved() async throws {
    guard let call = subject else { return }
    for name in named(by: .notMoved) {
      let (type, id) = (String(name.split(separator: "/")[0]), String(name.split(separator: "/")[1]))
      // A join names the two calls and their patients, whose details differ.
      if [R4.Encounter.type, R4.Patient.type].contains(type) { continue }
      if record.jobs.contains(where: { $0.id.text == id && $0.isOpen && $0.service != call.service }) { continue }
      let located = try await store.locate(type, ResourceID(id)!, timeout: Self.patience)
      // The contract has a link name what the role may not read, because that may not have followed.
      guard let current = try? await desks[role].context.within(Self.patience).current(type, located) else { continue }
      let versions = try await store.context.within(Self.patience).versions(
        Array(1...current.name.version), upTo: current)
      let isOfAnother = versions.contains { PatientReference(in: $0.json)?.record != record.people[call.person].record }
      try require(.place, isOfAnother, "'not-moved' names \(name), which is where it belongs")
    }
  }

  /// Checks that a call which has just ended warned exactly if nothing had answered its latest triage.
  func checkTriageIsAnswered(of call: Call, keeping kept: Call?) throws {
    var calls = [call]
    while calls.last!.triage == nil, let earlier = calls.last!.earlier { calls.append(earlier) }
    var (lacksAmbulance, lacksCallback, hasLostAmbulance) = (false, false, false)
    if let (urgency, time) = calls.last!.triage {
      let isAttended = calls.last!.isAttendedSinceTriage
      calls += [kept].compactMap(\.self)
      let jobs = calls.flatMap(record.jobs)
      let hasAmbulance = jobs.contains { $0.kind == .dispatch && ($0.isOpen || $0.openAt.contains { $0 >= time }) }
      let hasCallback = jobs.contains { job in
        let isUnclaimed = job.isOpen && job.lease.map { at < $0.until } != true
        return job.kind == .callback && job.label == nil && job.rank <= urgency.rank
          && (isUnclaimed || job.claims.contains { $0 >= time })
      }
      let hasItem = record.items.contains { item in calls.contains { $0 === item.call } && item.issued >= time }
      let needsCallback = urgency.code.hasPrefix("callback")
      lacksAmbulance = urgency.system != Vocabulary.urgency && !hasAmbulance
      lacksCallback = needsCallback && !(hasAmbulance || hasCallback || hasItem || isAttended)
      let ambulances = jobs.filter { $0.kind == .dispatch }
      if urgency.system != Vocabulary.urgency, hasAmbulance, ambulances.allSatisfy(\.hasEndedInVain) {
        let end = ambulances.map { $0.ending!.at }.max()!
        hasLostAmbulance = !jobs.contains { $0.kind == .callback && $0.openAt[0] >= end }
      }
    }
    try require(.place, .noAmbulance, isTrue: lacksAmbulance)
    try require(.place, .noCallback, isTrue: lacksCallback)
    try require(.place, .notReached, isTrue: hasLostAmbulance)
  }

  /// Checks that reopening a call warned exactly if it left an urgent triage behind.
  func checkTriageIsNotDropped(of call: Call) throws {
    let triage = sequence(first: call, next: \.earlier).compactMap(\.triage).first
    try require(.place, .belowTriage, isTrue: triage.map { $0.priority.rank <= Priority.clinicianCallbackRank } == true)
  }

  /// Gives a new job the wait of the last one for its need, if that did not reach the patient. `observeRanks` checks it.
  func keepWait(for job: Job) {
    let earlier = sequence(first: job.call, next: \.earlier).flatMap(record.jobs).filter {
      !$0.isOpen && $0.need == job.need
    }
    guard !isFromPaper, let last = earlier.max(by: { $0.ending!.at < $1.ending!.at }), last.hasEndedInVain,
      !last.isOnScene, last.call === job.call || at.seconds(since: last.ending!.at) <= 12 * 3_600
    else { return }
    job.start = min(job.start, last.start)
  }

  /// Checks that a job warned if its service has never kept one, and so may be a typing mistake.
  func checkServiceIsKnown(of job: Job) throws {
    record.busyServices.insert(job.service)
    let hasKeptOne = record.jobs.contains { $0 !== job && $0.service == job.service }
    if hasKeptOne { record.provenServices.insert(job.service) }
    if !record.provenServices.contains(job.service) { try require(.inSight, .firstTask, isTrue: true) }
  }

  /// Checks that the move warned exactly if it leaves a call for primary care with only cancelled or missed bookings.
  func checkBookings(of call: Call) throws {
    let isNeeded = call.triage?.priority.code.hasPrefix("primary-care") == true && !call.isInError
    try require(.place, .belowTriage, isTrue: isNeeded && call.bookings?.isEmpty == true)
  }

  // MARK: Every view shows what is recorded

  /// Checks that the note which lists show as the latest is not older than another.
  func checkNotes() async throws {
    guard let call = subject else { return }
    let stored = try await store.read(R4.Encounter.self, call.id, includingHidden: true, timeout: Self.patience)
    let times = stored.resource.notes.map { note -> Instant? in
      let written = record.calls.flatMap(\.notes).filter { note.text.contains($0.key) }.map(\.value).max()
      // A copied note may also include the one that Quartet writes at a reopening, which the record lacks.
      guard note.text.contains("A duplicate call was reopened") else { return written }
      return written.map { max($0, note.at ?? $0) }
    }
    guard case let shown?? = times.last, let newest = times.compactMap(\.self).max() else { return }
    try require(.views, shown == newest, "a note of \(shown) stands after one of \(newest)")
  }
}
