import QuartetBase
import QuartetJSON

/// The state machine of a request that needs transactions in two nations (a saga), such as the handover of a task.
/// It uses no clock, randomness or I/O, so that tests and the simulator can stop it after each step.
///
/// `O` is the original resource, in the origin nation. `C` is its replacement, in the destination nation. Each step's
/// request id is derived from the overall request's, so any client may run any step at any time, and it takes effect
/// only once.
///
/// | step | runs in | action | the task is then listed in | and can be claimed in |
/// |---|---|---|---|---|
/// | - | | | origin | origin |
/// | mark | origin | stores the intent in `O` | origin, as being handed over | origin, after a minute |
/// | prepare | destination | creates `C`, locked | both, as being handed over | origin, after a minute |
/// | end | origin | ends `O` in favour of `C`: the commit point | destination | destination |
/// | free | destination | unlocks `C`, also for clients that predate handovers | destination | destination |
///
/// Invariant: `O` and `C` are never both claimable. `C` can be claimed exactly when `O` names it as its successor. The
/// successor is written once, in the transaction that ends `O`, and only while `O` holds this request's intent. A claim
/// on `O` removes the intent.
///
/// To roll back, "give up" runs in the origin nation, and then "undo" in the destination. Give up uses the same request
/// id as end, so only one of the two can succeed.
///
/// Failures and races are handled as follows:
///
/// - The caller crashes: after a minute, a client that sees `O` or `C` resumes from the intent in it, or gives up.
/// - Two clients complete the request at once: the second finds the first's request record for each step.
/// - One client completes while another rolls back: the second finds the first's record, and follows its decision.
/// - `O` is claimed, stood down or ended meanwhile: end is refused, the request is given up, and `C` is undone.
/// - `O` becomes more urgent, or the patient moves: `C` copies that from the ended `O` when it is freed or claimed.
/// - The destination does not answer: `O` stays listed. After a minute it can be claimed, and listing the queue rolls
///   the handover back. If the destination is known to be partitioned, a claim rolls it back at once.
/// - A partition hides the end step from the destination: neither can be claimed until it heals. The caller is warned.
/// - The origin does not answer: `C` stays listed and locked until it does, because `O` may have been claimed.
/// - `C` is stood down before it is freed: the destination sends no ambulance. `O` stays queued unless it has ended.
/// - A delayed mark arrives: it finds its record, or it marks `O` for a minute and is settled like any other handover.
/// - A delayed prepare arrives: it finds a record, because a rollback writes one too, and so creates nothing.
/// - A delayed end arrives: it has no effect, because its record exists or the intent is gone.
/// - A client that predates intents sends the same request: it finds the records of prepare and end under the same
///   ids, and omits only the free step.
///
/// Bookings and patient merges use the same steps without free. The old slot is held until the new one is booked, and
/// a duplicate patient record stays active until the surviving record refers to it.
struct BorderCrossing: Sendable {
  /// The next action that the driver of this state machine must take.
  enum NextAction: Sendable {
    /// Run this operation, and pass its result to ``BorderCrossing/learn(_:)``.
    case perform(any EncounterOperation, as: Request)
    case done(Swift.Result<Decided, EncounterError>)
  }

  /// The result of one step.
  struct Step: Sendable {
    /// The resource version that the step returned, or nil if it wrote no resource.
    var version: VersionedID?
    var revision: Revision?
    var isRepeat: Bool
    var warnings: [EncounterWarning] = []

    init(recorded: JSONValue, at home: Nation, revision: Revision? = nil, isRepeat: Bool = false) {
      version = VersionedID(recorded: recorded, home: home)
      self.revision = revision
      self.isRepeat = isRepeat
    }
  }

  /// The result of a request that has committed.
  struct Decided: Sendable {
    var made: VersionedID
    var ended: VersionedID
    /// The revision of the last step in the destination nation.
    var revision: Revision?
    var isRepeat: Bool
    /// The warnings of the prepare and end steps.
    var warnings: [EncounterWarning]
  }

  /// The point at which the protocol starts: a new request, a resumed one, or a rollback.
  enum Beginning: Sendable {
    /// The original caller starts the request, with the mark step.
    case new
    /// A client has found an unfinished request (its stored ``BorderIntent``), and resumes it at the prepare step.
    case marked
    /// A client has found an unfinished request (its stored ``BorderIntent``), and rolls it back.
    case takingBack
  }

  private enum Phase {
    case marking, preparing, ending, freeing(Decided)
    /// Aborting the request in the origin nation, because of this error.
    case givingUp(EncounterError)
    /// Retrying the end step, because the abort found the request id already used. Either the request has committed in
    /// the meantime, or the id belongs to a different request.
    case endingAgain(EncounterError)
    /// During a rollback: running a no-op under the prepare step's request id. If a delayed prepare step arrives later,
    /// it finds its id already used, and creates nothing in the destination nation.
    case forgoing(EncounterError)
    case undoing(EncounterError)
  }

  private let plan: BorderPlan
  private let request: Request
  private var phase: Phase
  private(set) var demand: NextAction
  /// The result of the prepare step, or nil while it is unknown whether that step has run.
  private var made: Step?

  /// The nation to which the task, booking or record is moving.
  var destination: Nation { plan.nation }

  /// True if the next step should not be attempted while the destination nation is unreachable. The first step
  /// (`marking`) is included although it runs in the origin nation, because it would lock the original resource for a
  /// request that cannot proceed.
  var needsDestination: Bool {
    switch phase {
    case .marking, .preparing, .freeing, .forgoing, .undoing: true
    case .ending, .endingAgain, .givingUp: false
    }
  }

  init(_ plan: BorderPlan, as request: Request, from beginning: Beginning = .new) {
    self.plan = plan
    self.request = request
    switch beginning {
    case .new:
      phase = .marking
      var mark = request.step("mark")
      mark.expectedVersion = request.expectedVersion
      demand = .perform(plan.mark(request.id), as: mark)
    case .marked:
      phase = .preparing
      demand = .perform(plan.prepare(request.id), as: request.step(plan.labels.prepare))
    case .takingBack:
      let reason = EncounterError(.conflict, "the request was rolled back, and nothing was changed: send a new request")
      phase = .givingUp(reason)
      var whole = Self.whole(request)
      whole.replacesUndone = true
      demand = .perform(plan.giveUp, as: whole)
    }
  }

  /// Returns the caller's request without its expected version, for use in the step that commits or aborts it. The
  /// version check would fail there, because the first step has already written a new version of the resource.
  private static func whole(_ request: Request) -> Request {
    var whole = request
    whole.expectedVersion = nil
    return whole
  }

  mutating func learn(_ result: Swift.Result<Step, EncounterError>) {
    switch (phase, result) {
    case (.marking, .success): go(.preparing, plan.prepare(request.id), as: request.step(plan.labels.prepare))
    case (.marking, .failure(let error)): demand = .done(.failure(error))

    case (.preparing, .success(let step)):
      made = step
      go(.ending, plan.end(inFavourOf: successor), as: Self.whole(request))
    case (.ending, .success(let step)), (.endingAgain, .success(let step)): free(step)
    case (.preparing, .failure(let error)), (.ending, .failure(let error)):
      guard error.isFinal else { return stop(error) }
      go(.givingUp(error), plan.giveUp, as: Self.whole(request))

    case (.freeing(var decided), .success(let step)):
      decided.made = step.version ?? decided.made
      decided.revision = step.revision
      demand = .done(.success(decided))
    // The request has committed even though this step failed. Whoever claims the new task will unlock it.
    case (.freeing(var decided), .failure(let error)):
      if error.isUnanswered { decided.warnings.append(.notConfirmed(decided.made.id, by: destination)) }
      demand = .done(.success(decided))

    case (.givingUp(let refusal), .success):
      let reason = refusal.code == .requestReused ? Self.givenUp(refusal) : refusal
      if made == nil {
        go(.forgoing(reason), BlockDelayedStep(nation: plan.nation), as: request.step(plan.labels.prepare))
      } else {
        undo(reason)
      }
    case (.givingUp(let refusal), .failure(let error)):
      guard error.code == .requestReused else { return stop(error) }
      go(.endingAgain(refusal), plan.end(inFavourOf: successor), as: Self.whole(request))
    // Report the error, but do not undo the prepare step. A request with this id but different arguments may have
    // committed, and would then rely on the resource that the prepare step created.
    case (.endingAgain, .failure(let error)): stop(error)

    case (.forgoing(let reason), .success): demand = .done(.failure(reason))
    case (.forgoing(let reason), .failure(let error)):
      if error.code == .requestReused { undo(reason) } else { stop(error) }
    case (.undoing(let reason), .success): demand = .done(.failure(reason))
    case (.undoing(let reason), .failure(let error)):
      // A definite refusal of the undo step means that the new resource has already ended or progressed. In that case
      // report the error that caused the rollback (`reason`), and not the refusal.
      if error.isFinal { demand = .done(.failure(reason)) } else { stop(error) }
    }
  }

  private var successor: ResourceID {
    made?.version?.id ?? plan.made(by: request.step(plan.labels.prepare).id)
  }

  private mutating func go(_ next: Phase, _ operation: any EncounterOperation, as request: Request) {
    phase = next
    var request = request
    switch next {
    // A request that a restore from backup has undone is normally refused. Allow the rollback and unlock steps to run
    // again anyway: the restore may have kept only half of the request, whose resources would otherwise stay locked for
    // ever.
    case .givingUp, .forgoing, .undoing, .freeing: request.replacesUndone = true
    case .marking, .preparing, .ending, .endingAgain: break
    }
    demand = .perform(operation, as: request)
  }

  private mutating func free(_ ended: Step) {
    let type = ended.version?.type ?? ""
    let decided = Decided(
      made: made?.version ?? VersionedID(type: type, id: successor, version: 1),
      ended: ended.version ?? VersionedID(type: type, id: successor, version: 1), revision: made?.revision,
      isRepeat: ended.isRepeat, warnings: (made?.warnings ?? []) + ended.warnings)
    guard let free = plan.free(successor) else {
      demand = .done(.success(decided))
      return
    }
    go(.freeing(decided), free, as: request.step("free"))
  }

  private mutating func undo(_ reason: EncounterError) {
    go(.undoing(reason), plan.undo(successor), as: request.step(plan.labels.undo))
  }

  /// Ends the request with an error. A transient error is reported with an unknown outcome instead of "not applied",
  /// because earlier steps have already changed something.
  private mutating func stop(_ error: EncounterError) {
    guard error.isUnanswered else {
      demand = .done(.failure(error))
      return
    }
    var halfWay = error
    halfWay.outcome = .unknown
    halfWay.message = "the request was only partly completed (\(error.message)): send the same request again"
    demand = .done(.failure(halfWay))
  }

  private static func givenUp(_ refusal: EncounterError) -> EncounterError {
    EncounterError(
      .conflict, "this request was aborted, and nothing was changed: send a new request", about: refusal.about)
  }
}

extension EncounterError {
  /// True if the cluster gave no verdict on the request, so that an earlier attempt may have been applied.
  package var isUnanswered: Bool { isRetryable || code == .clusterReplaced }

  /// True if the request was definitely refused, so that a retry fails the same way unless the data changes.
  var isFinal: Bool { outcome == .notApplied && !isUnanswered }
}
