import QuartetBase
import QuartetClient
import Synchronization

/// A lookup that a step makes around a decision.
struct Check: Hashable, Sendable {
  /// What is looked for, in words that follow "the check for".
  let subject: String
  /// What to do if the check is incomplete.
  let advice: String
  /// True for a hint, which must not hold up the answer.
  var isBrief: Bool = false
  /// The warnings by which the step itself says what it could not read. One of them in the answer replaces `unchecked`.
  /// Such a step also judges whether a lack of permission matters, because most roles may read only some types.
  var ownCodes: [EncounterWarning.Code] = []
}

enum CheckResult<Value: Sendable>: Sendable {
  case found(Value)
  /// The value rests on a nation's last known copy, or lacks a part that could not be read.
  case stale(Value, because: EncounterError)
  case unread(EncounterError)

  var value: Value? {
    switch self {
    case .found(let value), .stale(let value, _): value
    case .unread: nil
    }
  }

  func get() throws(EncounterError) -> Value {
    switch self {
    case .found(let value), .stale(let value, _): return value
    case .unread(let error): throw error
    }
  }
}

/// The only way in which the steps of an operation read. Every check follows one policy:
///
/// - A read of another nation waits for a second at most. If that nation is partitioned, its last known copy answers.
/// - A corrupt row or a refused read does not stop the operation.
/// - The checks end with ``clock``, and a brief one takes two seconds at most.
///
/// The reader itself records each check that was stale or unread, so a step cannot drop that.
struct CheckReader: Sendable {
  private let store: StoreContext
  private let home: Nation?
  private let log: GapLog

  /// - Parameter home: the nation that the operation writes to.
  init(_ store: StoreContext, home: Nation?, _ clock: Deadline) {
    log = GapLog(within: store.gaps)
    self.store = store.within(clock).logging(to: log)
    self.home = home
  }

  var clock: Deadline { store.clock }
  var gaps: [CheckGap] { log.checks }

  /// - Parameters:
  ///   - about: the resources that the warning `unchecked` would name.
  ///   - body: reads from the context that it is given, which logs a failure even if `body` does not throw.
  func read<Value: Sendable>(_ check: Check, about: [String] = [], _ body: (StoreContext) async throws -> Value) async
    -> CheckResult<Value>
  {
    var (labelled, gaps) = store.observed()
    labelled.label = CheckLabel(home: home)
    do {
      let value = try await body(check.isBrief ? labelled.within(min(clock.rest / 2, .seconds(2))) : labelled)
      guard let cause = gaps.causes.first(where: check.isAffected) else { return .found(value) }
      log.note(CheckGap(check: check, cause: cause, about: about))
      return .stale(value, because: cause)
    } catch {
      let cause: EncounterError =
        error as? EncounterError ?? (error as? QuartetError).map(EncounterError.init(reading:))
        ?? EncounterError(.unavailable, "the read failed")
      if check.isAffected(by: cause) { log.note(CheckGap(check: check, cause: cause, about: about)) }
      return .unread(cause)
    }
  }

  /// Sends a further request, such as the second half of a change that spans two nations.
  func write<Value, Failure>(_ body: (StoreContext) async throws(Failure) -> Value) async throws(Failure)
    -> Value
  {
    try await body(store)
  }

  @discardableResult
  func perform<Work: EncounterOperation>(_ operation: Work, as request: Request) async throws(EncounterError)
    -> Performed<Work.Result>
  {
    try await store.perform(operation, as: request)
  }

  /// See ``StoreContext/unlessFailed(_:)``.
  @discardableResult
  func unlessFailed<Value>(_ work: () async throws -> Value?) async -> Value? {
    await store.unlessFailed(work)
  }

  /// See ``StoreContext/isAway(_:before:)``.
  func isAway(_ nation: Nation, before deadline: Interval? = nil) async -> Bool {
    await store.isAway(nation, before: deadline ?? clock.rest)
  }
}

extension Check {
  fileprivate func isAffected(by failure: EncounterError) -> Bool { failure.code != .unauthorised || ownCodes.isEmpty }
}

/// Marks a context as that of a check. It may not write, and ``StoreContext/send(_:to:within:isWatched:_:)`` applies the
/// policy of ``CheckReader`` to its reads.
struct CheckLabel: Sendable {
  static let patience: Interval = .seconds(1)

  /// The nation that the operation writes to.
  let home: Nation?
}

extension GapLog {
  /// Why the logged reads are incomplete.
  fileprivate var causes: [EncounterError] {
    let silent = away.union([failure?.nation].compactMap(\.self))
    return Nation.allCases.filter(silent.contains).map {
      EncounterError(.unavailable, "'\($0)' did not answer in time")
    }
      + damaged.prefix(1).map { EncounterError(.damaged, $0.warning) }
      + [refusal, denial].compactMap(\.self).map(EncounterError.init(reading:))
  }
}
