public import QuartetBase

extension EncounterStore {
  /// Returns the tasks that are waiting for a unit: most urgent first, then longest waiting. Tasks of unknown urgency
  /// come last.
  public func dispatchQueue(
    of service: Service, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await context.within(timeout).dispatchQueue(of: service, limit: limit)
  }

  /// Returns the waiting tasks that will miss their response time target before `instant`, soonest first.
  public func breaching(
    before instant: Instant, of service: Service, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await context.within(timeout).breaching(before: instant, of: service, limit: limit)
  }

  /// The task that a unit is on; nil when it is free.
  public func task(of unit: Unit, timeout: Interval = .seconds(5)) async throws(EncounterError) -> ResourceID? {
    try await context.within(timeout).task(of: unit)
  }

  /// The same as ``perform(_:as:)``.
  public func mutualAid(_ aid: MutualAid, as request: Request) async throws(EncounterError) -> Performed<VersionedID> {
    try await perform(aid, as: request)
  }

  /// Returns a service's units that are allocated to a task, ordered by callsign. Quartet keeps no list of free units.
  public func busyUnits(of service: Service, timeout: Interval = .seconds(5)) async throws(EncounterError) -> [BusyUnit]
  {
    try await context.within(timeout).busyUnits(of: service)
  }

  /// Returns all non-empty queues of a nation: ambulance queues first, then callback queues, each sorted by service.
  public func queues(in nation: Nation, timeout: Interval = .seconds(5)) async throws(EncounterError) -> [QueueSummary]
  {
    try await context.within(timeout).queues(in: nation)
  }

  /// Returns the patient's current location for each dispatch task, as the caller described it.
  ///
  /// A danger is shown as a prefix, such as `UNSAFE SCENE (a loose dog): `. Long texts are truncated. A task is omitted
  /// if it has no location. A location that could not be read in time is given as `(could not be read)`.
  ///
  /// Reads from another nation time out after a second at most. If that nation is known to be partitioned, the text
  /// comes from a stale read and begins with `last known: `.
  public func places(
    of tasks: [ResourceID], in nation: Nation, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [ResourceID: String] {
    try await context.within(timeout).places(of: tasks, in: nation)
  }

  /// Returns a service's waiting callbacks: most urgent first, then soonest due. A requeued callback whose next attempt
  /// is due is ordered by its original deadline.
  public func callbackQueue(
    of provider: Service, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [QueueItem] {
    try await context.within(timeout).callbackQueue(of: provider, limit: limit)
  }

  /// Completes a cross-nation request that another process left unfinished, or rolls it back if a change since then
  /// prevents that. The original caller can safely retry the request before or after this.
  ///
  /// - Parameters:
  ///   - agent: the user to record in the audit trail.
  ///   - at: the caller's clock time. It is used only if the nodes are too old a version to report the cluster time.
  /// - Throws: `unavailable` or `deadline` if either nation does not answer. The request then stays unfinished.
  @discardableResult
  public func settle(
    _ left: Unfinished, by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> Settlement {
    try await context.within(timeout).settle(left, by: agent, at: at)
  }

  /// Completes or rolls back the overdue handovers in a list of tasks. An outgoing handover is rolled back if the other
  /// nation does not answer within a third of the remaining time, so that a local dispatcher can claim the task.
  /// - Returns: true if any handover was overdue, in which case the list may be out of date.
  public func settleHandOvers(
    in list: [QueueItem], by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async -> Bool {
    await context.within(timeout).settleHandOvers(in: list, by: agent, at: at)
  }

  /// Resolves an unfinished handover of `task` to or from another nation, so that the task can be claimed.
  /// ``ClaimTask`` does this by itself.
  ///
  /// The handover is rolled back if `task` is the original, and completed if it is the replacement. This can take up to
  /// a third of the timeout. Failures are ignored, because the claim itself reports whether the task is available.
  public func settleHandOver(
    of task: ResourceID, by agent: Agent, at: Instant, timeout: Interval = .seconds(5)
  ) async {
    await context.within(timeout).settleHandOver(of: task, by: agent, at: at)
  }

  /// Messages that are due before `instant`, soonest first.
  public func outbox(
    _ channel: OutboxChannel, of nation: Nation, before instant: Instant, limit: Int = .max,
    timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [MessageFound] {
    try await context.within(timeout).outbox(channel, of: nation, before: instant, limit: limit)
  }
}

extension EncounterStore where Store: ChangeSource {
  /// Returns a feed that delivers the dispatch queue immediately, after each change, and otherwise about once a second.
  public func dispatchFeed(of service: Service, timeout: Interval = .seconds(5)) -> QueueFeed<Store> {
    QueueFeed(.dispatch, of: service, in: context.allowingEachRead(timeout))
  }

  /// Like ``dispatchFeed(of:timeout:)``, for the queue of waiting callbacks.
  public func callbackFeed(of provider: Service, timeout: Interval = .seconds(5)) -> QueueFeed<Store> {
    QueueFeed(.callback, of: provider, in: context.allowingEachRead(timeout))
  }
}
