import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetClient
import Synchronization

extension StoreContext {
  @discardableResult
  package func perform<Work: EncounterOperation>(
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
  ///
  /// The attribute keeps the optimiser from copying the engine for each operation, which adds megabytes of code.
  @_semantics("optimize.sil.specialize.generic.never")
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
      await within(clock).copyDetails(after: &performed, request)
      performed.warnings.append(gaps: reader.gaps)
      performed.pendingSteps = []
      return performed
    } catch {
      if let claim = error.takenClaim, await allowingEachRead(clock.rest / 4).releaseIfCorrected(claim) {
        return try await performUnreported(operation, as: request.within(clock))
      }
      var next = steps?.fallback(after: error, of: request.within(clock)).map { ($0.operation as? Work, $0.request) }
      if next == nil, let retry = await steps?.recover(from: error, of: request.within(clock), reader) { next = (operation, retry) }
      if case (let lesser?, var retry)? = next {
        if error.outcome != .notApplied { retry.isNew = false }
        return try await performUnreported(lesser, as: retry)
      }
      let error = await within(clock.rest / 4).mentioningArchive(in: error)
      guard let patient = steps?.recorded else { throw error.told(of: request) }
      throw await within(clock).explaining(error, of: patient).told(of: request)
    }
  }

  /// Returns an error if the nation is bound to other keys. A fingerprint that matches is read only once.
  private func fingerprintMismatch(in nation: Nation?, _ clock: Deadline) async throws(EncounterError) -> EncounterError? {
    guard let nation, !store(of: nation).cipher.hasOwnFingerprint else { return nil }
    // A client's first question for the time reads the fingerprint too.
    _ = try await within(clock).clusterTime(of: nation)
    return store(of: nation).cipher.hasOwnFingerprint ? nil : try await within(clock).sealMismatch(in: nation)
  }

  /// - Parameter refusal: if set, the request gets this error, unless it is a repeat.
  private func carryOut<Work: EncounterOperation>(
    _ operation: Work, _ steps: (any StagedOperation)?, as request: Request, refusing refusal: EncounterError?,
    _ before: CheckReader, _ reader: CheckReader
  ) async throws(EncounterError) -> Performed<Work.Result> {
    let clock = reader.clock
    guard let home = operation.home else {
      throw .invalid("id", "the id does not say which nation stores the resource: look it up with 'EncounterStore.locate' first")
    }
    guard !request.id.isZero else { throw .invalid("request.id", "the request id is missing or invalid") }
    async let advice = steps?.advice(before)
    var request = request
    request.clusterTime = try await within(clock).clusterTime(of: home)
    try requireHappened(request)
    var unrecorded = try await reader.checkNumbers(steps, request)
    var performance = Performance(operation, as: request, home: home, secrets: secrets, recent: recent)
    var demand = if let refusal { performance.refuseUnlessRepeat(refusal) } else { performance.start() }
    var isAdvised = steps == nil
    var hasTriedToCommit = false
    while true {
      if case .done(let result) = demand {
        var performed = try result.get().noting(request)
        await advice?.complete(&performed, about: performance.decided.patient)
        unrecorded += await steps?.accompany(performance.decided, isCommitted: true, reader) ?? []
        return performed.warning(performed.warnings + unrecorded)
      }
      if performance.isAboutToCommit, !isAdvised {
        isAdvised = true
        demand = performance.advised(await advice, gaps: before.gaps)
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
    let ahead = request.at.seconds(since: request.clusterTime ?? localTime())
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
      let read = { (store: EncryptedKeyspace) async throws(QuartetError) in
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
        let stale = await unlessFailed { try await store(of: part.nation).stale(maxAge: AbsenceWatch.staleAgeMax).get(part.keys, options: options) }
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
