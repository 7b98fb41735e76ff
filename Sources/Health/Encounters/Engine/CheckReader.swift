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
struct CheckReader<Store: KeyValueStore>: Sendable {
  let clock: Deadline
  private let store: EncounterStore<Store>
  private let home: Nation?
  private let log: CheckGapLog = CheckGapLog()

  /// - Parameter home: the nation that the operation writes to.
  init(_ store: EncounterStore<Store>, home: Nation?, _ clock: Deadline) {
    self.store = store
    self.home = home
    self.clock = clock
  }

  var gaps: [CheckGap] { log.gaps.withLock { $0 } }

  /// - Parameters:
  ///   - about: the resources that the warning `unchecked` would name.
  ///   - body: reads from the store that it is given, which notices a failure even if `body` does not throw.
  func read<Value: Sendable>(
    _ check: Check, about: [String] = [], _ body: (EncounterStore<Store>, Deadline) async throws -> Value
  ) async -> CheckResult<Value> {
    let running: RunningCheck = RunningCheck(check, home: home)
    var observed: EncounterStore<Store> = store.reportingDamage { [report = store.damageReport] row in
      running.note(EncounterError(.damaged, row.warning))
      report?(row)
    }
    observed.runningCheck = running
    func record(_ cause: EncounterError) {
      log.gaps.withLock { $0.append(CheckGap(check: check, cause: cause, about: about)) }
    }
    do {
      let value: Value = try await body(observed, check.isBrief ? Deadline(min(clock.rest / 2, .seconds(2))) : clock)
      guard let cause = running.firstFailure else { return .found(value) }
      record(cause)
      return .stale(value, because: cause)
    } catch {
      let cause: EncounterError =
        error as? EncounterError ?? (error as? QuartetError).map(EncounterError.init(reading:))
        ?? EncounterError(.unavailable, "the read failed")
      if check.isAffected(by: cause) { record(cause) }
      return .unread(cause)
    }
  }

  /// Sends a further request, such as the second half of a change that spans two nations.
  func write<Value, Failure>(_ body: (EncounterStore<Store>) async throws(Failure) -> Value) async throws(Failure)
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

  /// See ``EncounterStore/isAway(_:before:)``.
  func isAway(_ nation: Nation, before deadline: Interval? = nil) async -> Bool {
    await store.isAway(nation, before: deadline ?? clock.rest)
  }
}

extension Check {
  fileprivate func isAffected(by failure: EncounterError) -> Bool { failure.code != .unauthorised || ownCodes.isEmpty }
}

private final class CheckGapLog: Sendable {
  let gaps: Mutex<[CheckGap]> = Mutex([])
}

/// Applies the policy of ``CheckReader`` to each read of one check. ``EncryptedKeyspace`` calls it.
final class RunningCheck: Sendable {
  private let check: Check
  private let home: Nation?
  private let failure: Mutex<EncounterError?> = Mutex(nil)

  fileprivate init(_ check: Check, home: Nation?) {
    self.check = check
    self.home = home
  }

  fileprivate var firstFailure: EncounterError? { failure.withLock { $0 } }

  func isAbroad(_ nation: Nation) -> Bool { nation != home }

  func limit(_ options: ReadOptions, for nation: Nation) -> ReadOptions {
    guard isAbroad(nation) else { return options }
    var limited: ReadOptions = options
    limited.timeout = min(options.timeout ?? .seconds(1), .seconds(1))
    return limited
  }

  func note(_ error: QuartetError, of nation: Nation) {
    guard error.code != .cancelled else { return }
    if error.code == .unauthorised { note(EncounterError(reading: error)) } else { noteAbsence(of: nation) }
  }

  func noteAbsence(of nation: Nation) {
    note(EncounterError(.unavailable, "'\(nation)' did not answer in time"))
  }

  fileprivate func note(_ error: EncounterError) {
    if check.isAffected(by: error) { failure.withLock { $0 = $0 ?? error } }
  }
}
