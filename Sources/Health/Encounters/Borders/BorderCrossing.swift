import QuartetBase
import QuartetJSON

/// A request that takes transactions in two nations, step by step: what is to be done next, until it is decided. A value
/// without clock, randomness, input or output, so that tests and the simulator stop it after each step.
///
/// `O` is what the request begins with, at home here; `C` is what takes its place, at home elsewhere. All steps have ids that
/// follow from the request's, so that any client may carry out any of them at any time, with one effect.
///
/// | step | where | what it does | a task is then in the list of | and can be claimed |
/// |---|---|---|---|---|
/// | - | | | here | here |
/// | mark | here | writes the intent into `O` | here, as being handed over | here, after a minute |
/// | prepare | there | makes `C`, which the hand-over holds | both, as being handed over | here, after a minute |
/// | end | here | ends `O` in favour of `C`: the request is decided | there | there |
/// | free | there | frees `C` also for clients that do not know of hand-overs | there | there |
///
/// `C` can be claimed exactly when `O` names it as its successor. That is written once, in the same transaction that ends `O`
/// and only while `O` holds this request's intent. A claim on `O` takes the intent out. So never both can be claimed.
///
/// The way back is "give up" here, in place of the end and under the same id, and then "undo" there. Only one of end and
/// give up ever happens.
///
/// | what comes between | what becomes of it |
/// |---|---|
/// | The caller dies, at any step | A client that meets `O` or `C` after a minute goes on from the intent in it, or gives up. |
/// | Two complete it at once | Each step has one record: the second finds what the first did. |
/// | One completes it, another takes it back | End and give up use the same id: the second finds the first's record, and goes that way. |
/// | `O` is claimed, stood down or ended meanwhile | The end is refused, the request is given up, `C` is undone. |
/// | `O` becomes more urgent, or the patient moves | `C` learns it from the ended `O` when it is freed or claimed. |
/// | The other nation does not answer | `O` stays in its list; after a minute it can be claimed, and a list takes it back. If that nation is away, a claim takes it back at once. |
/// | A cut keeps the end from the other nation | Neither can be claimed until the cut ends. The caller is warned. |
/// | This nation does not answer | `C` is listed and held until it does: `O` may have been claimed. |
/// | `C` is stood down before it is free | No ambulance is needed there; unless `O` has ended by then it waits here. |
/// | A late copy of mark | Its record is there, or it marks `O` for a minute, and that is settled like any other. |
/// | A late copy of prepare | Its record is there; give up leaves one, so that nothing is made for a request that has ended. |
/// | A late copy of end | Refused: its record is there, or the intent is not. |
/// | The version before sends the same request | It finds the records of prepare and end, under the same ids. What it leaves out is the last step. |
///
/// Bookings and records of patients go the same way without the last step: the old slot is held until the new one is booked,
/// and the duplicate is active until the record that stays names it.
struct BorderCrossing: Sendable {
  enum Demand: Sendable {
    /// Answer with ``BorderCrossing/learn(_:)``.
    case perform(any EncounterOperation, as: Request)
    case done(Swift.Result<Decided, EncounterError>)
  }

  /// What a step gave.
  struct Step: Sendable {
    /// Nil of a step that wrote no resource.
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

  /// The request was carried out.
  struct Decided: Sendable {
    var made: VersionedID
    var ended: VersionedID
    /// Of the last step elsewhere.
    var revision: Revision?
    var isRepeat: Bool
    /// Those of the steps that made the one and ended the other.
    var warnings: [EncounterWarning]
  }

  enum Beginning: Sendable {
    /// By its caller: with the mark.
    case new
    /// The intent was found.
    case marked
    /// The intent was found, and is to be given up.
    case takingBack
  }

  private enum Phase {
    case marking, preparing, ending, freeing(Decided)
    /// Because of this.
    case givingUp(EncounterError)
    /// The request was decided meanwhile, or its id stands for something else.
    case endingAgain(EncounterError)
    /// What is made elsewhere must not come to be, if it has not.
    case forgoing(EncounterError)
    case undoing(EncounterError)
  }

  private let plan: BorderPlan
  private let request: Request
  private var phase: Phase
  private(set) var demand: Demand
  /// What was made elsewhere; nil while it is not known whether it was.
  private var made: Step?

  /// The nation that the request leads to.
  var destination: Nation { plan.nation }

  /// Whether the demand is in vain without that nation. A mark would hold the origin, and be carried out much later.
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
      let reason = EncounterError(.conflict, "it was taken back, and nothing was changed: ask anew")
      phase = .givingUp(reason)
      var whole = Self.whole(request)
      whole.replacesUndone = true
      demand = .perform(plan.giveUp, as: whole)
    }
  }

  /// The step under the request's own id. The version that the caller expects was that before the mark.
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
    // It is decided all the same, and who claims it frees it.
    case (.freeing(var decided), .failure(let error)):
      if error.mayPass { decided.warnings.append(.notConfirmed(decided.made.id, by: destination)) }
      demand = .done(.success(decided))

    case (.givingUp(let refusal), .success):
      let reason = refusal.code == .requestReused ? Self.givenUp(refusal) : refusal
      if made == nil {
        go(.forgoing(reason), ForgoStep(nation: plan.nation), as: request.step(plan.labels.prepare))
      } else {
        undo(reason)
      }
    case (.givingUp(let refusal), .failure(let error)):
      guard error.code == .requestReused else { return stop(error) }
      go(.endingAgain(refusal), plan.end(inFavourOf: successor), as: Self.whole(request))
    // The request was carried out in other words: what was made stands.
    case (.endingAgain, .failure(let error)): stop(error)

    case (.forgoing(let reason), .success): demand = .done(.failure(reason))
    case (.forgoing(let reason), .failure(let error)):
      if error.code == .requestReused { undo(reason) } else { stop(error) }
    case (.undoing(let reason), .success): demand = .done(.failure(reason))
    case (.undoing(let reason), .failure(let error)):
      // It has ended already, or gone on: the refusal is what the caller has to know.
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
    // A restore may have cut the request in two. Its resources would stay held for ever if these steps were refused.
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

  /// Nothing that may pass leaves the request as it was: "not applied" would be untrue.
  private mutating func stop(_ error: EncounterError) {
    guard error.mayPass else {
      demand = .done(.failure(error))
      return
    }
    var halfWay = error
    halfWay.outcome = .unknown
    halfWay.message = "it is half done (\(error.message)): send the same request again"
    demand = .done(.failure(halfWay))
  }

  private static func givenUp(_ refusal: EncounterError) -> EncounterError {
    EncounterError(.conflict, "this request was given up, and nothing was changed: ask anew", about: refusal.about)
  }
}

extension EncounterError {
  /// Whether the same request may come to another end when it is sent again, though nothing else has changed.
  var mayPass: Bool { code == .unavailable || code == .deadline }

  /// Whether it was decided against, so that the same request sent again comes to the same end unless something changes.
  var isFinal: Bool { outcome == .notApplied && !mayPass }
}
