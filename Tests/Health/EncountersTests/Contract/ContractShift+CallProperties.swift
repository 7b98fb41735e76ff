import QuartetBase
import QuartetEncounters

// The properties that concern calls and their tasks.
extension ContractShift {
  // MARK: No open call is out of sight

  func checkBoards() async throws {
    for service in Self.services {
      let desk = desks[.dispatch]
      let queued =
        try await desk.dispatchQueue(of: service, timeout: Self.patience)
        + desk.callbackQueue(of: service, timeout: Self.patience)
      let crewed = try await desk.busyUnits(of: service, timeout: Self.patience)
      let shown = Set(queued.compactMap(\.encounter?.text) + crewed.compactMap(\.encounter?.text))
      var list = lists[service] ?? OpenCallList()
      try await list.refresh(of: service, besides: shown, in: desk, timeout: Self.patience)
      lists[service] = list

      let jobs = record.jobs.filter { $0.isOpen && $0.service == service }
      let tasks = Set(queued.map(\.task) + crewed.map(\.task))
      try require(.inSight, tasks == Set(jobs.map(\.id)), "\(service) shows the tasks \(tasks), not \(jobs.map(\.id))")
      let others = record.openCalls.filter { call in call.service == service && !jobs.contains { $0.call === call } }
      let rows = list.rows.map { row in
        let holders = row.state == .withService ? row.work.map { "\($0.service!)" }.sorted() : []
        return "\(row.call.encounter) \(row.state) \(holders)"
      }
      let expected = others.map(expectedRow)
      try require(.inSight, rows.sorted() == expected.sorted(), "\(service) lists \(rows), not \(expected)")
      let isInOrder = list.rows.drop { $0.state == .stoodDown }.allSatisfy { $0.state != .stoodDown }
      try require(.inSight, isInOrder, "a stood-down call does not come first in \(rows)")
    }
  }

  private func expectedRow(of call: Call) -> String {
    let jobs = record.jobs(of: call)
    let holders = jobs.filter(\.isOpen).map { "\($0.service)" }.sorted()
    let isStoodDown = jobs.compactMap(\.ending).max { $0.at < $1.at }?.isServed == false
    let state: OpenCallList.State = !holders.isEmpty ? .withService : isStoodDown ? .stoodDown : .nothingWaiting
    return "\(call.id) \(state) \(holders)"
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
      try require(.place, due <= job.due ?? due, "\(job.id) is due at \(due), after \(job.due!)")
      job.due = due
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
      guard let current = try? await desks[role].current(type, located, timeout: Self.patience) else { continue }
      let versions = try await store.versions(Array(1...current.name.version), upTo: current, timeout: Self.patience)
      let isOfAnother = versions.contains { PatientReference(in: $0.json)?.record != record.people[call.person].record }
      try require(.place, isOfAnother, "'not-moved' names \(name), which is where it belongs")
    }
  }

  /// Checks that a call which has just ended warned exactly if nothing had answered its latest triage.
  func checkTriageIsAnswered(of call: Call, keeping kept: Call?) throws {
    var calls = [call]
    while calls.last!.triage == nil, let earlier = calls.last!.earlier { calls.append(earlier) }
    var (lacksAmbulance, lacksCallback) = (false, false)
    if let (urgency, time) = calls.last!.triage {
      let isAttended = calls.last!.isAttendedSinceTriage
      calls += [kept].compactMap(\.self)
      let jobs = calls.flatMap(record.jobs)
      let hasAmbulance = jobs.contains { $0.kind == .dispatch && ($0.isOpen || $0.openAt.contains { $0 >= time }) }
      let hasCallback = jobs.contains { job in
        let isUnclaimed = job.isOpen && job.lease.map { at < $0.until } != true
        return job.kind == .callback && job.rank <= urgency.rank && (isUnclaimed || job.claims.contains { $0 >= time })
      }
      let hasItem = record.items.contains { item in calls.contains { $0 === item.call } && item.issued >= time }
      let needsCallback = urgency.code.hasPrefix("callback")
      lacksAmbulance = !needsCallback && !hasAmbulance
      lacksCallback = needsCallback && !(hasAmbulance || hasCallback || hasItem || isAttended)
    }
    try require(.place, .noAmbulance, isTrue: lacksAmbulance)
    try require(.place, .noCallback, isTrue: lacksCallback)
  }
}
