import QuartetBase

/// Hands long reads to the reader threads one slice at a time.
extension Replicas {
  /// How often a completion retries a slice that could not get at the state file.
  private static let completionFailuresMax: Int = 16

  mutating func schedule(
    _ slot: Int, _ job: ReadJob, for requester: Requester, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    groups[slot].scheduler.add(job, for: requester, at: now)
    effects += groups[slot].scheduler.beginSlices(of: requester).map { .read($0) }
  }

  /// Schedules what follows a slice. Returns the job's result if it has ended, or nil if it continues.
  mutating func endSlice(_ done: ReadDone, at now: Moment, into effects: inout [ReplicaEffect]) -> ReadDone? {
    guard let slot = slot(done.group) else { return done }
    guard var read = groups[slot].scheduler.endSlice(of: done.id) else {
      guard case .unfinished(let work) = done.result else { return done }
      // The node's own reads take no turns.
      effects.append(.read(ReadJob(id: done.id, group: done.group, work: work)))
      return nil
    }
    defer { effects += groups[slot].scheduler.beginSlices(of: read.requester).map { .read($0) } }
    switch (done.result, read.job.work) {
    case (.unfinished(let work), _): read.job.work = work
    case (.failed(.storage(.locked)), .completion) where read.failures < Self.completionFailuresMax: read.failures += 1
    default: return done
    }
    reportIfSlow(slot, &read, at: now, into: &effects)
    guard isAwaited(slot, job: done.id) else { return ReadDone(stopped: read.job) }
    groups[slot].scheduler.pause(read, at: now)
    return nil
  }

  private func isAwaited(_ slot: Int, job: UInt64) -> Bool {
    guard job >= groups[slot].firstJob, availability(slot).allows(.serve) else { return false }
    return groups[slot].reads.running[job]?.isAbandoned == false || groups[slot].completions.isAwaited(job)
  }

  private func reportIfSlow(
    _ slot: Int, _ read: inout ReadScheduler.Read, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    let kind: SlowRequest.Kind = read.isCompletion ? .transaction : .range
    let request = SlowRequest(
      requester: read.requester, group: read.job.group, kind: kind, keysVisited: read.job.work.keysVisited,
      duration: now - read.begun, isFirstReport: !read.isReportedSlow)
    guard SlowRequest.isSlowRead(keysVisited: request.keysVisited, duration: request.duration) else { return }
    read.isReportedSlow = true
    effects.append(.note(.slowRequest(request)))
  }

  /// Refuses the reads that wait behind more work of their own caller than the readers can do in time.
  mutating func refuseStarvedReads(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard !groups[slot].scheduler.isIdle else { return }
    for job in groups[slot].scheduler.takeStarved(since: now - configuration.readWaitMax) {
      readDone(ReadDone(stopped: job), at: now, into: &effects)
    }
  }
}

extension ReadDone {
  fileprivate init(stopped job: ReadJob) {
    self.init(id: job.id, group: job.group, result: .failed(.storage(.locked(holder: nil))))
  }
}
