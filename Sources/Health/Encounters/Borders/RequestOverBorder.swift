package import QuartetBase
import QuartetJSON
package import QuartetModel

/// A request that spans two nations, for the simulator and tests. It drives a ``BorderCrossing`` one step at a time.
package struct RequestOverBorder: RequestOnItsWay {
  /// The cross-nation operation to carry out.
  package enum Wish: Sendable {
    case mutualAid(MutualAid)
    case rebook(RebookAppointment)
    case merge(MergePatients)

    var plan: BorderPlan {
      switch self {
      case .mutualAid(let aid): .task(aid.task, to: aid.service, reason: aid.reason)
      case .rebook(let move): .booking(move.appointment, to: move.slot, reason: move.reason)
      case .merge(let merge): .record(merge.duplicate, into: merge.survivor)
      }
    }
  }

  /// The point at which the protocol starts: a new request, a resumed one, or a rollback.
  package enum Beginning: Sendable {
    /// The original caller starts the request.
    case new
    /// Another client has found the request unfinished, and resumes it.
    case found
    case takingBack
  }

  private var crossing: BorderCrossing
  /// The step under way; nil when the request is done.
  private var step: (any RequestOnItsWay)?
  package private(set) var isBetweenSteps = false
  private let then: (ResourceID) -> Void

  /// - Parameter then: called on success with the id of the replacement resource in the destination nation.
  package init(
    _ wish: Wish, from beginning: Beginning = .new, as request: Request, then: @escaping (ResourceID) -> Void = { _ in }
  ) {
    let start: BorderCrossing.Beginning =
      switch beginning {
      case .new: .new
      case .found: .marked
      case .takingBack: .takingBack
      }
    crossing = BorderCrossing(wish.plan, as: request, from: start)
    self.then = then
    begin()
  }

  /// Returns every request id under which a step of this request may store a record.
  package static func requests(of wish: Wish, as request: Request) -> [Identifier] {
    let labels = wish.plan.labels
    return [request.id] + ["mark", labels.prepare, "free", labels.undo].map { request.step($0).id }
  }

  /// Returns the id of the replacement resource, whether or not it has been created yet.
  package static func made(by wish: Wish, as request: Request) -> ResourceID {
    wish.plan.made(by: request.step(wish.plan.labels.prepare).id)
  }

  package var demand: RequestDemand {
    if let step { return step.demand }
    guard case .done(let result) = crossing.demand else {
      preconditionFailure("an unfinished request has no current step")
    }
    return .done(result.map { Array("\($0.made.id)".utf8) })
  }

  package mutating func received(_ answers: [RowAnswer]) { go { $0.received(answers) } }
  package mutating func readFailed() { go { $0.readFailed() } }
  package mutating func committed(_ result: TransactionResult, at revision: Revision) {
    go { $0.committed(result, at: revision) }
  }
  package mutating func commitFailed(_ outcome: Outcome) { go { $0.commitFailed(outcome) } }
  package mutating func paused() { go { $0.paused() } }

  private mutating func go(_ event: (inout any RequestOnItsWay) -> Void) {
    guard var step else { return }
    isBetweenSteps = false
    event(&step)
    self.step = step
    guard case .done(let result) = step.demand else { return }
    let home = home
    crossing.learn(result.map { BorderCrossing.Step(recorded: (try? JSONValue(parsing: $0)) ?? .null, at: home) })
    begin()
    isBetweenSteps = self.step != nil
  }

  private var home: Nation {
    guard case .perform(let operation, _) = crossing.demand, let home = operation.home else {
      preconditionFailure("the current step has no home nation")
    }
    return home
  }

  private mutating func begin() {
    step = nil
    switch crossing.demand {
    case .perform(let operation, let request): step = Self.request(operation, home: home, as: request)
    case .done(.success(let decided)): then(decided.made.id)
    case .done(.failure): break
    }
  }

  private static func request(
    _ operation: some EncounterOperation, home: Nation, as request: Request
  ) -> any RequestOnItsWay {
    OneRequest(operation, home: home, as: request) { _ in }
  }
}
