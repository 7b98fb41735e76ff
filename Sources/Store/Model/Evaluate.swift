public import QuartetBase

/// Decides what `command` changes and what its caller is told.
///
/// A pure function of its arguments: no clock, no randomness, no order that differs between processes, so that every
/// replica computes the same bytes (the first digest). Total: a command that was never validated gives an answer
/// too. In this order: what has expired at this log time goes; the session and then the request memory say whether the
/// command runs, was answered before, or is refused; then it runs; then its answer is remembered (TH 6.3).
///
/// An answer whose outcome is `notApplied` is final for the name it was sent under: it is remembered like any other, so
/// that a retry after the state has changed is not executed. The refusals that cannot be remembered
/// (``CommandRefusal/sessionWindowFull``, ``CommandRefusal/requestMemoryFull``) have the outcome `unknown` for that
/// reason: the same name may be sent again and runs when there is room.
///
/// - Throws: what `view` throws, and ``QuartetBase/StorageError/corrupt(what:)`` when a remembered result cannot be read.
public func evaluate(
  _ command: Command, in context: EvaluationContext, view: some StateView
) throws(StorageError) -> Evaluation {
  var evaluator = Evaluator(view: view)
  try evaluator.evaluate(command, in: context)
  return evaluator.evaluation
}

/// Expired requests, and expired sessions, that one command takes away at most: keeps an entry's work bounded.
let expiredPerCommandMax = 8

/// Evaluates the commands of a batch one after the other, as ``evaluate(_:in:view:)`` describes, and reuses its arrays
/// from each to the next.
package struct Evaluator {
  /// The fields of an envelope that decide whether its command runs. Unlike the actor, they are free to copy.
  private struct RequestName {
    var request: Identifier = .zero
    var keepFor: Interval = .zero
    var session: UInt64 = 0
    var sequence: UInt64 = 0
    var lowestUnacknowledged: UInt64 = 0
  }

  private enum Decision {
    case run
    case answerAgain(Remembered)
    case refuse(CommandRefusal)
  }

  /// The outcome of the last command. Its arrays are reused for the next command, unless the caller still holds a copy.
  package private(set) var evaluation = Evaluation(effects: [], result: .compacted, revision: .zero, logTime: .zero)

  private let view: any StateView
  private var envelope = RequestName()
  /// The command's session as it will stand after the command; nil for none, or none that is alive.
  private var session: SessionHead?
  /// What is remembered under the command's request id, if it has not expired.
  private var earlierRequest: Remembered?
  private var sessionCount: UInt64 = 0
  private var rememberedCount: UInt64 = 0
  private var responses: [OperationResult] = []
  private var scratch = ByteWriter(reserving: 512)
  /// The bytes of the last result that was remembered. Most commands of a batch have the same, and share this array.
  private var resultBytes: [UInt8] = []

  package init(view: any StateView) {
    self.view = view
    evaluation.effects.reserveCapacity(5)
  }

  private var isNamed: Bool { envelope.session != 0 || !envelope.request.isZero }
  private var logTime: LogTime { evaluation.logTime }

  /// Returns the chain's head after the last command.
  package mutating func chainHead(after head: Digest, entryHash: Digest) -> Digest {
    Chain.next(head: head, entryHash: entryHash, checksum: Chain.checksum(of: evaluation, scratch: &scratch))
  }

  private mutating func begin(_ given: Envelope, in context: EvaluationContext) {
    evaluation.result = .compacted
    evaluation.effects.removeAll(keepingCapacity: true)
    evaluation.revision = context.revision
    evaluation.logTime = context.logTime
    evaluation.cost = Evaluation.Cost()
    responses.removeAll(keepingCapacity: true)
    envelope = RequestName(
      request: given.request, keepFor: given.keepFor, session: given.session, sequence: given.sequence,
      lowestUnacknowledged: given.lowestUnacknowledged)
    session = nil
    earlierRequest = nil
    sessionCount = context.header.sessions
    rememberedCount = context.header.remembered
  }

  package mutating func evaluate(_ command: Command, in context: EvaluationContext) throws(StorageError) {
    begin(command.envelope, in: context)
    try expireSessions(in: context)
    try expireRequests()
    let body = isNamed ? context.encodedBody.map { Command.bodyChecksum($0) } ?? command.bodyChecksum : 0

    switch try decideBySession(body) {
    case .refuse(let refusal):
      return finish(.refused(refusal))
    case .answerAgain(let earlier):
      return try finish(again: earlier)
    case .run:
      break
    }
    switch decideByRequest(body) {
    case .refuse(let refusal):
      if refusal.outcome == .notApplied { rememberInSession(remembered(.refused(refusal), body)) }
      return finish(.refused(refusal))
    case .answerAgain(let earlier):
      rememberInSession(earlier)
      return try finish(again: earlier)
    case .run:
      break
    }
    let result = try run(command.body, in: context)
    if isNamed { remember(remembered(result, body)) }
    finish(result)
  }

  // MARK: Expiry

  /// A session at the end of its time is gone before its command is looked at, even when more sessions than one command
  /// takes away have expired before it.
  private mutating func expireSessions(in context: EvaluationContext) throws(StorageError) {
    var expired = try view.expiredSessions(before: logTime, limit: expiredPerCommandMax)
    if envelope.session != 0, !expired.contains(envelope.session), let head = try view.session(envelope.session), !head.isLease {
      if head.expires < logTime {
        expired.append(envelope.session)
      } else if head.owner.isEmpty || head.owner == context.stamp?.writer.sender {
        session = head
      }
    }
    for id in expired {
      evaluation.effects.append(.removeSession(id: id))
      sessionCount -= 1
    }
  }

  private mutating func expireRequests() throws(StorageError) {
    var expired = try view.expiredRequests(before: logTime, limit: expiredPerCommandMax)
    let request = envelope.request
    if !request.isZero, !expired.contains(request), let earlier = try view.remembered(request) {
      if earlier.keepUntil < logTime { expired.append(request) } else { earlierRequest = earlier }
    }
    for request in expired {
      evaluation.effects.append(.forget(request: request))
      rememberedCount -= 1
    }
  }

  // MARK: Whether it runs

  private mutating func decideBySession(_ body: UInt64) throws(StorageError) -> Decision {
    guard envelope.session != 0 else { return .run }
    guard var head = session else { return .refuse(.unknownSession) }
    head.lastActive = max(head.lastActive, logTime)
    let before = head.lowestUnacknowledged
    // A command cannot acknowledge itself: its own answer is still to be given.
    head.lowestUnacknowledged = max(before, min(envelope.lowestUnacknowledged, envelope.sequence))
    session = head
    if head.lowestUnacknowledged > before {
      evaluation.effects.append(.forgetInSession(id: envelope.session, below: head.lowestUnacknowledged))
    }

    guard envelope.sequence >= head.lowestUnacknowledged else { return .refuse(.acknowledgedBefore) }
    if envelope.sequence <= head.highest,
      let earlier = try view.sessionResult(envelope.session, sequence: envelope.sequence)
    {
      return earlier.body == body ? .answerAgain(earlier) : .refuse(.requestReused)
    }
    guard envelope.sequence - head.lowestUnacknowledged < UInt64(Limits.sessionWindowMax) else {
      return .refuse(.sessionWindowFull)
    }
    return .run
  }

  private func decideByRequest(_ body: UInt64) -> Decision {
    guard !envelope.request.isZero else { return .run }
    if let earlierRequest {
      return earlierRequest.body == body ? .answerAgain(earlierRequest) : .refuse(.requestReused)
    }
    guard envelope.keepFor <= .zero || rememberedCount < UInt64(Limits.rememberedRequestsMax) else {
      return .refuse(.requestMemoryFull)
    }
    return .run
  }

  // MARK: Running

  private mutating func run(_ body: CommandBody, in context: EvaluationContext) throws(StorageError) -> CommandResult {
    switch body {
    case .transaction(let transaction):
      guard transaction.usesLeases else { return try run(transaction, in: context) }
      var run = LeaseRun(context: context, view: view, sessionCount: sessionCount)
      let result = try run.run(transaction)
      evaluation.effects.append(contentsOf: run.effects)
      evaluation.cost = run.cost
      return result
    case .compact(let revision):
      guard revision < context.revision else { return .refused(.futureRevision(context.newestReadable)) }
      guard revision > context.header.compacted else { return .refused(.compacted(context.header.compacted)) }
      if let stamp = context.stamp { evaluation.effects.append(.stamp(stamp)) }
      evaluation.effects.append(.compact(revision))
      return .compacted
    case .openSession(let timeToLive):
      guard sessionCount < UInt64(Limits.sessionsMax) + context.uncountedLeases else { return .refused(.tooManySessions) }
      var head = SessionHead(
        timeToLive: max(timeToLive, .zero), lastActive: context.logTime, lowestUnacknowledged: 1, highest: 0)
      head.owner = context.stamp?.writer.sender ?? ""
      evaluation.effects.append(.putSession(id: context.revision.rawValue, head))
      return .session(context.revision.rawValue)
    case .closeSession:
      guard session != nil else { return .refused(.unknownSession) }
      evaluation.effects.append(.removeSession(id: envelope.session))
      session = nil
      return .sessionClosed
    }
  }

  private mutating func run(_ transaction: Transaction, in context: EvaluationContext) throws(StorageError) -> CommandResult {
    let unstamped = evaluation.effects.count
    if let stamp = context.stamp { evaluation.effects.append(.stamp(stamp)) }
    let unchanged = evaluation.effects.count
    var run = TransactionRun(context: context, view: view)
    swap(&run.effects, &evaluation.effects)
    swap(&run.responses, &responses)
    let result = try run.run(transaction, in: context)
    swap(&run.effects, &evaluation.effects)
    swap(&run.responses, &responses)
    // Only a transaction that changes rows has a stamp.
    if evaluation.effects.count == unchanged { evaluation.effects.removeSubrange(unstamped...) }
    evaluation.cost = run.cost
    return result
  }

  // MARK: Remembering

  private mutating func remembered(_ result: CommandResult, _ body: UInt64) -> Remembered {
    Remembered(
      body: body, revision: evaluation.revision, logTime: logTime, keepUntil: logTime.saturating(adding: envelope.keepFor),
      result: bytesToRemember(of: result), succeeded: result.succeeded)
  }

  private mutating func bytesToRemember(of result: CommandResult) -> [UInt8] {
    // An open answer is stored like one that is too long, so that a retry is completed from the history too.
    if case .appliedBefore = result { return [] }
    scratch.removeAll()
    result.write(to: &scratch)
    guard scratch.count <= Limits.rememberedResultBytesMax else { return [] }
    if !resultBytes.elementsEqual(scratch.written) { resultBytes = Array(scratch.written) }
    return resultBytes
  }

  private mutating func remember(_ remembered: Remembered) {
    rememberInSession(remembered)
    guard !envelope.request.isZero, envelope.keepFor > .zero else { return }
    evaluation.effects.append(.remember(request: envelope.request, remembered))
  }

  /// Does nothing without a session, or when the command has closed it.
  private mutating func rememberInSession(_ remembered: Remembered) {
    guard var head = session else { return }
    head.highest = max(head.highest, envelope.sequence)
    session = head
    evaluation.effects.append(.rememberInSession(id: envelope.session, sequence: envelope.sequence, remembered))
  }

  private mutating func finish(_ result: CommandResult) {
    if let session { evaluation.effects.append(.putSession(id: envelope.session, session)) }
    evaluation.result = result
  }

  private mutating func finish(again earlier: Remembered) throws(StorageError) {
    finish(try earlier.answer())
    evaluation.revision = earlier.revision
    evaluation.logTime = earlier.logTime
  }
}

extension EvaluationContext {
  /// The newest revision that a command at this place can name: it cannot name its own.
  var newestReadable: Revision { Revision(revision.rawValue - min(revision.rawValue, 1)) }
}

extension SessionHead {
  /// The session is gone once the group's log time has passed this.
  public var expires: LogTime { lastActive.saturating(adding: timeToLive) }
}

extension Remembered {
  /// What a retry is told: the answer of the first time, or of one too long to be kept that it was applied.
  ///
  /// - Throws: ``QuartetBase/StorageError/corrupt(what:)`` when the remembered bytes are not a result.
  public func answer() throws(StorageError) -> CommandResult {
    guard !result.isEmpty else { return .appliedBefore(revision: revision, succeeded: succeeded) }
    do {
      return try CommandResult(bytes: result)
    } catch {
      throw .corrupt(what: "remembered result")
    }
  }
}

extension CommandResult {
  /// Whether it did what was asked: of a transaction, whether its compares held.
  public var succeeded: Bool {
    switch self {
    case .transaction(let result): result.succeeded
    case .compacted, .session, .sessionClosed: true
    case .refused: false
    case .appliedBefore(_, let succeeded): succeeded
    }
  }
}

extension LogTime {
  /// The later time, or the latest there is: a command that was never validated may ask for any length.
  func saturating(adding interval: Interval) -> LogTime {
    let (sum, overflow) = nanoseconds.addingReportingOverflow(max(interval.nanoseconds, 0))
    return LogTime(nanoseconds: overflow ? .max : sum)
  }
}

extension Remembered {
  /// What a restore leaves of a request that was applied after its point.
  ///
  /// Programs of every release know this refusal. No other request is remembered with it under its id.
  package var undone: Remembered {
    Remembered(
      body: body, revision: revision, logTime: logTime, keepUntil: keepUntil,
      result: CommandResult.refused(.requestReused).bytes, succeeded: false)
  }
}
