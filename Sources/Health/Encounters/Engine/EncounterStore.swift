import Glibc
public import QuartetBase
import QuartetModel
import QuartetNetwork
public import QuartetClient
import Synchronization

/// What services work with: patients, encounters, dispatch, callbacks, bookings and prescriptions of four nations, over
/// one keyspace each.
///
/// Everything that changes something is an ``EncounterOperation`` given to ``perform(_:as:)``. It has its effect once,
/// however often, from wherever and whenever the same request is sent; an error says whether it was applied.
/// A value: as many copies as there are tasks may use it at once.
public struct EncounterStore<Store: KeyValueStore>: Sendable {
  package let stores: [Store]
  private let shared: SharedByCopies
  /// See ``EncryptedKeyspace/keepsBadRows``.
  var keepsBadRows = false
  /// Whether a nation that is away may answer from an old state. It is false where all answers are old, or none may be.
  package var watchesAbsence = true
  let recent: RecentRows
  private(set) var longRows: LongRows
  var damageReport: (@Sendable (DamagedRow) -> Void)?
  /// Set on the copy that ``CheckReader`` gives to a check.
  var runningCheck: RunningCheck?

  package var secrets: IndexKeys { shared.secrets.withLock { $0 } }
  var clock: @Sendable () -> Instant { shared.clock }
  var sealed: SealedKeyspaces { shared.sealed }
  var times: ClusterTimes { shared.times }
  package var contacts: RecentContacts { shared.contacts }
  var knownQueues: KnownQueues { shared.knownQueues }

  /// - Parameters:
  ///   - secrets: the same for every process that works with the store, for ever.
  ///   - clock: what requests must not be ahead of if a keyspace reports no cluster time; nil: this
  ///     machine's.
  ///   - keyspace: the store of each nation.
  public init(secrets: IndexKeys, clock: (@Sendable () -> Instant)? = nil, keyspace: (Nation) -> Store) {
    self.init(Nation.allCases.map(keyspace), SharedByCopies(secrets, clock: clock))
  }

  /// The same with the default keys. Without TLS, those are the public development keys. With TLS, they are the file that
  /// `QUARTET_INDEX_KEYS` names, and requests fail if it names none.
  public init(clock: (@Sendable () -> Instant)? = nil, keyspace: (Nation) -> Store) {
    let stores = Nation.allCases.map(keyspace)
    let usesTLS = stores.contains { ($0 as? Keyspace)?.usesTLS == true }
    let name = getenv(IndexKeys.variable).map { String(cString: $0) }
    self.init(stores, defaults: DefaultKeys(usesTLS: usesTLS, name: name), clock: clock)
  }

  init(_ stores: [Store], defaults: DefaultKeys, clock: (@Sendable () -> Instant)?) {
    let secrets: IndexKeys = if case .named(let keys) = defaults { keys } else { .development }
    self.init(stores, SharedByCopies(secrets, defaults: defaults, clock: clock))
  }

  private init(_ stores: [Store], _ shared: SharedByCopies) {
    self.stores = stores
    self.shared = shared
    recent = RecentRows()
    longRows = LongRows()
  }

  /// The same store over other keyspaces, which `wrap` makes of these.
  package func over<Other: KeyValueStore>(_ wrap: (Nation, Store) -> Other) -> EncounterStore<Other> {
    var other = EncounterStore<Other>(
      Nation.allCases.map { wrap($0, rawStore(of: $0)) },
      SharedByCopies(secrets, defaults: shared.defaults, clock: clock))
    other.longRows = longRows
    other.watchesAbsence = watchesAbsence
    other.damageReport = damageReport
    other.runningCheck = runningCheck
    return other
  }

  /// The same, but it shares what this store remembers. So the other keyspaces must hold the same rows.
  ///
  /// - Parameter caller: decides only on rows that it has read or written itself.
  package func sharing<Other: KeyValueStore>(_ keyspaces: [Other], as caller: Principal?) -> EncounterStore<Other> {
    EncounterStore<Other>(keyspaces, sharingWith: self, as: caller)
  }

  /// A server calls this for each request, so it makes no memory that it would throw away.
  private init(_ stores: [Store], sharingWith other: EncounterStore<some KeyValueStore>, as caller: Principal?) {
    self.stores = stores
    shared = other.shared
    recent = other.recent.of(caller)
    longRows = other.longRows
    watchesAbsence = other.watchesAbsence
    damageReport = other.damageReport
  }

  /// Returns a nation's keyspace with its values opened, as an export needs it. All operations go through this too.
  public func store(of nation: Nation) -> EncryptedKeyspace<Store> {
    EncryptedKeyspace(
      store: rawStore(of: nation), nation: nation, cipher: shared.ciphers[Int(nation.rawValue) - 1], report: damageReport,
      keepsBadRows: keepsBadRows, shared: shared,
      absence: watchesAbsence && runningCheck?.isAbroad(nation) == true ? AbsenceWatch(contacts) : nil, check: runningCheck)
  }

  /// Gives all copies of this store further data keys. The other keys must stay as they are.
  func replace(_ secrets: IndexKeys) { shared.replace(secrets) }

  func rawStore(of nation: Nation) -> Store { stores[Int(nation.rawValue) - 1] }

  /// Carries out an operation once.
  ///
  /// - Throws: ``EncounterError``. After `unknown`, and after anything else that may pass, the same request may be sent
  ///   again: by this process or another, for ever.
  @discardableResult
  public func perform<Work: EncounterOperation>(
    _ operation: Work, as request: Request
  ) async throws(EncounterError) -> Performed<Work.Result> {
    try await reporting(Work.name, in: operation.home) { () async throws(EncounterError) in
      guard let crossing = operation as? any CrossingOperation<Work.Result> else {
        return try await performUnreported(operation, as: request)
      }
      return try await crossing.run(in: self, as: request)
    }
  }

  /// Runs an operation's own decision, for a caller that reports it to the client's hook.
  func performUnreported<Work: EncounterOperation>(
    _ operation: Work, as request: Request
  ) async throws(EncounterError) -> Performed<Work.Result> {
    let clock = Deadline(request.deadline)
    // The request record stores the gaps of the first reader. A repeat finds those of the second one anew.
    let before = CheckReader(self, home: operation.home, Deadline(request.deadline / 2))
    let reader = CheckReader(self, home: operation.home, clock)
    var steps = operation as? any StagedOperation<Work.Result>
    var operation = operation
    do throws(EncounterError) {
      try await steps?.check(before, request)
      // With keys that do not fit, even a step's reads would send hashes of the patient's numbers, which the wrong keys
      // may not hide.
      let refusal = try await fingerprintMismatch(in: operation.home, clock) ?? request.refusal
      if refusal != nil { steps = nil }
      if !request.isMinimal { steps = await steps?.prepared(before) }
      operation = steps as? Work ?? operation
      var performed = try await namingBadRows { [operation, steps] (store) async throws(EncounterError) in
        try await store.carryOut(operation, steps, as: request, refusing: refusal, before, reader)
      }
      await steps?.followUp(reader, request, &performed)
      await copyDetails(after: &performed, request, clock)
      performed.warnings.append(gaps: reader.gaps)
      performed.pendingSteps = []
      return performed
    } catch {
      if let claim = error.takenClaim, await releaseIfCorrected(claim, timeout: clock.rest / 4) {
        return try await performUnreported(operation, as: request.within(clock))
      }
      var next = steps?.fallback(after: error, of: request.within(clock)).map { ($0.operation as? Work, $0.request) }
      if next == nil, let retry = await steps?.recover(from: error, of: request.within(clock), reader) { next = (operation, retry) }
      if case (let lesser?, var retry)? = next {
        if error.outcome != .notApplied { retry.isNew = false }
        return try await performUnreported(lesser, as: retry)
      }
      let error = await mentioningArchive(in: error, timeout: clock.rest / 4)
      guard let patient = steps?.recorded else { throw error.told(of: request) }
      throw await explaining(error, of: patient, clock).told(of: request)
    }
  }

  /// Returns an error if the nation is bound to other keys. A fingerprint that matches is read only once.
  private func fingerprintMismatch(in nation: Nation?, _ clock: Deadline) async throws(EncounterError) -> EncounterError? {
    guard let nation, !store(of: nation).cipher.hasOwnFingerprint else { return nil }
    // A client's first question for the time reads the fingerprint too.
    _ = try await clusterTime(of: nation, timeout: clock.rest)
    return store(of: nation).cipher.hasOwnFingerprint ? nil : try await sealMismatch(in: nation, timeout: clock.rest)
  }

  /// - Parameter refusal: if set, the request gets this error, unless it is a repeat.
  private func carryOut<Work: EncounterOperation>(
    _ operation: Work, _ steps: (any StagedOperation)?, as request: Request, refusing refusal: EncounterError?,
    _ before: CheckReader<Store>, _ reader: CheckReader<Store>
  ) async throws(EncounterError) -> Performed<Work.Result> {
    let clock = reader.clock
    guard let home = operation.home else {
      throw .invalid("id", "the id does not say which nation stores the resource: look it up with 'EncounterStore.locate' first")
    }
    guard !request.id.isZero else { throw .invalid("request.id", "the request id is missing or invalid") }
    var search = steps.map { steps in Swift.Task { await steps.advice(before) } }
    defer { search?.cancel() }
    var request = request
    request.clusterTime = try await clusterTime(of: home, timeout: clock.rest)
    try requireHappened(request)
    var unrecorded = try await reader.checkNumbers(steps, request)
    var performance = Performance(operation, as: request, home: home, secrets: secrets, recent: recent)
    var demand = if let refusal { performance.refuseUnlessRepeat(refusal) } else { performance.start() }
    var advice: (any Advice)?
    var hasTriedToCommit = false
    func awaitAdvice() async -> Bool {
      guard let running = search.take() else { return false }
      advice = await withTaskCancellationHandler { await running.value } onCancel: { running.cancel() }
      return true
    }
    while true {
      if case .done(let result) = demand {
        var performed = try result.get().noting(request)
        _ = await awaitAdvice()
        advice?.complete(&performed, about: performance.decided.patient)
        unrecorded += await steps?.accompany(performance.decided, isCommitted: true, reader) ?? []
        return performed.warning(performed.warnings + unrecorded)
      }
      if performance.isAboutToCommit, await awaitAdvice() {
        demand = performance.advised(advice, gaps: before.gaps)
        continue
      }
      if performance.isAboutToCommit, !hasTriedToCommit {
        hasTriedToCommit = true
        unrecorded += await steps?.accompany(performance.decided, isCommitted: false, reader) ?? []
      }
      guard let left = clock.left else { throw performance.expired() }
      switch demand {
      case .done(let result): return try result.get().noting(request)
      case .read(let questions, let revision):
        do {
          demand = performance.received(try await answers(to: questions, from: home, asOf: revision, within: left))
        } catch {
          if error.stopsRequest { throw performance.stopped(by: EncounterError(reading: error)) }
          demand = performance.readFailed(error.message, isDeadline: error.code == .deadlineExceeded)
        }
      case .commit(let nation, let transaction):
        do {
          let reply = try await store(of: nation).transaction(transaction, options: request.options(within: left))
          times.learn(reply.origin, of: nation)
          demand = performance.committed(reply.value, at: reply.revision)
        } catch {
          if error.stopsRequest, error.outcome == .notApplied { throw performance.stopped(by: EncounterError(reading: error)) }
          demand =
            error.code == .overloaded && error.outcome == .notApplied
            ? performance.commitTurnedAway(error.message)
            : performance.commitFailed(error.outcome, error.message, isDeadline: error.code == .deadlineExceeded)
        }
      case .pause(let tries):
        await Self.pause(tries)
        demand = performance.paused()
      }
    }
  }

  /// A call of tomorrow pushes those of this week out of the rows by which repeat callers are known.
  private func requireHappened(_ request: Request) throws(EncounterError) {
    if request.clusterTime != nil, !request.isFromPaper { return }
    let ahead = request.at.seconds(since: request.clusterTime ?? clock())
    guard ahead > Request.aheadMax else { return }
    throw EncounterError(
      .aheadOfTime,
      "the request's time is \(ahead) s ahead of \(request.clusterTime == nil ? "this machine's clock" : "the cluster's time"): "
        + "give the actual time of the event with its time zone, or correct the clock", path: "request.at")
  }

  /// Lets others through: longer with each try, and by chance, so that they do not meet again.
  private static func pause(_ tries: Int) async {
    var generator = SystemRandomNumberGenerator()
    let limit = UInt64(500_000) << UInt64(min(tries, 6))
    try? await Swift.Task.sleep(nanoseconds: generator.next(upperBound: limit))
  }

  // MARK: Rows

  /// Each keyspace is asked once for what is needed of it alike, all of them at the same time.
  ///
  /// - Returns: in the order of the questions.
  private func answers(
    to questions: [RowQuestion], from home: Nation, asOf revision: Revision, within left: Interval
  ) async throws(QuartetError) -> [RowAnswer] {
    let parts = QuestionPart.parts(of: questions)
    guard parts.count > 1 else { return try await answers(to: parts[0], from: home, asOf: revision, within: left) }
    let results = await withTaskGroup(of: Answered.self) { group in
      for part in parts { group.addTask { await answered(part, from: home, asOf: revision, within: left) } }
      return await group.reduce(into: []) { $0.append($1) }.sorted { $0.places[0] < $1.places[0] }
    }
    var answers = [RowAnswer](repeating: .silent, count: questions.count)
    for answered in results {
      for (place, answer) in zip(answered.places, try answered.result.get()) { answers[place] = answer }
    }
    return answers
  }

  /// A part of the questions with its answers: they come in any order.
  private struct Answered: Sendable {
    var places: [Int]
    var result: Swift.Result<[RowAnswer], QuartetError>
  }

  private func answered(
    _ part: QuestionPart, from home: Nation, asOf revision: Revision, within left: Interval
  ) async -> Answered {
    do throws(QuartetError) {
      let answers = try await answers(to: part, from: home, asOf: revision, within: left)
      return Answered(places: part.places, result: .success(answers))
    } catch {
      return Answered(places: part.places, result: .failure(error))
    }
  }

  private func answers(
    to part: QuestionPart, from home: Nation, asOf revision: Revision, within left: Interval
  ) async throws(QuartetError) -> [RowAnswer] {
    switch part.need {
    case .pinned:
      let read = { (store: EncryptedKeyspace<Store>) async throws(QuartetError) in
        try await store.get(part.keys, asOf: revision, options: ReadOptions(timeout: left))
      }
      // Only a claim pins rows of another nation, and it never rests on an old answer.
      let (reply, isAway) =
        part.nation == home ? (try await read(store(of: home)), false) : try await unlessAway(part.nation, read)
      guard !isAway else { return part.keys.map { _ in .silent } }
      times.learn(reply.origin, of: part.nation)
      return reply.value.map { .row($0, at: reply.revision) }
    case .needed, .wished:
      // Twice at most, and then the home nation's transaction still needs its time.
      let patience = min(left / 3, Self.patienceElsewhere)
      let options = ReadOptions(timeout: patience)
      let answer: (value: Reply<[KeyValue?]>, isAway: Bool)
      do {
        answer = try await unlessAway(part.nation) { (store) async throws(QuartetError) in
          try await store.get(part.keys, options: options)
        }
      } catch {
        guard error.code != .unauthorised, error.code != .clusterReplaced else { throw error }
        let stale = try? await store(of: part.nation).stale(maxAge: AbsenceWatch.staleAgeMax).get(part.keys, options: options)
        return try Self.answers(to: part, fromStale: stale?.staleValue, orElse: error)
      }
      guard answer.isAway else { return answer.value.value.map { .row($0, at: answer.value.revision) } }
      let message = "'\(part.nation)' does not answer, and a resource that the request needs is not in the last known copy of its data"
      return try Self.answers(
        to: part, fromStale: answer.value.value, orElse: QuartetError(code: .unavailable, outcome: .notApplied, message: message))
    }
  }

  /// How long an answer of another nation's keyspace is waited for before an older one is taken: a nation that is cut off
  /// must not hold up the others.
  private static var patienceElsewhere: Interval { .milliseconds(1_000) }

  /// What a node of a keyspace without a majority still knows. A row that was there is there; that one is missing proves
  /// nothing.
  private static func answers(
    to part: QuestionPart, fromStale stale: [KeyValue?]?, orElse error: QuartetError
  ) throws(QuartetError) -> [RowAnswer] {
    var answers: [RowAnswer] = []
    for place in part.keys.indices {
      if let stale, stale[place] != nil || part.need == .wished {
        answers.append(.stale(stale[place]))
      } else {
        guard part.need == .wished else { throw error }
        answers.append(.silent)
      }
    }
    return answers
  }
}

extension QuartetError {
  fileprivate var stopsRequest: Bool { [.unauthorised, .wrongDataKeys, .clusterReplaced, .cancelled].contains(code) }
}

extension EncounterStore where Store == Keyspace {
  /// Over a connection to a cluster.
  public init(_ client: QuartetClient, secrets: IndexKeys) {
    self.init(secrets: secrets) { client.keyspace($0.description) }
  }

  /// The same with the default keys: see ``init(clock:keyspace:)``.
  public init(_ client: QuartetClient) { self.init(keyspace: { client.keyspace($0.description) }) }
}

extension Request {
  /// How its transactions are sent. Within the client's session they may be sent again; beyond it the request's own
  /// record makes them happen once, so that the store's memory of requests need not hold them. It could not: a request
  /// may take several transactions.
  func options(within left: Interval) -> WriteOptions {
    var options = WriteOptions(
      request: id, keepFor: .zero,
      actor: Actor(
        principal: agent.user, onBehalfOf: agent.organisation, role: agent.role, supplier: agent.software),
      correlation: correlation, timeout: left)
    // Of the transaction; what it means for the request is told where that ends.
    options.isNew = true
    return options
  }
}
