import QuartetBase
import QuartetClientCore
import QuartetWire

/// Gives the client's view of the cluster to tasks that ask for its state, and reports the view's changes to the hook.
struct ViewPublisher {
  private static let waitMax: Interval = .seconds(1)

  private let reporter: EventReporter?
  private var reported: ClientView = ClientView()
  private var mayHaveChanged: Bool = false
  private var waiters: [CheckedContinuation<ClientView, Never>] = []
  /// When the waiters get the view even if some nodes have not answered.
  private(set) var deadline: Moment = .never

  init(reporter: EventReporter?) { self.reporter = reporter }

  var hasWork: Bool { mayHaveChanged || !waiters.isEmpty }

  mutating func noteChange() { mayHaveChanged = reporter != nil }

  /// Ignores the results of reads and writes, so that a busy client does not build a view in each turn.
  mutating func note(_ events: [ClientEvent]) {
    guard reporter != nil else { return }
    for event in events {
      guard case .received(_, let reply) = event else { return noteChange() }
      switch reply.body {
      case .applied, .read, .changes: continue
      default: return noteChange()
      }
    }
  }

  mutating func add(_ waiter: CheckedContinuation<ClientView, Never>, at now: Moment) {
    waiters.append(waiter)
    deadline = min(deadline, now + Self.waitMax)
  }

  mutating func publish(from machine: ClientMachine, at now: Moment) {
    let view: ClientView = machine.view
    reporter?.reportChanges(from: reported, to: view)
    (reported, mayHaveChanged) = (view, false)
    guard machine.isViewCurrent || now >= deadline else { return }
    for waiter in waiters { waiter.resume(returning: view) }
    (waiters, deadline) = ([], .never)
  }
}
