import QuartetBase
import QuartetWire

/// A call that has not ended.
struct PendingCall: Sendable {
  enum Place: Sendable {
    /// New, or on its way: ``live`` requests may be out.
    case out
    /// For a place in its keyspace's session.
    case queued
    /// For a leader that can be reached.
    case stalled
    /// For a node that can be reached.
    case parked
    /// Until a moment set in the agenda.
    case backingOff
  }

  /// How a write may be repeated.
  enum Naming: Sendable {
    /// By session and sequence: a copy is known as one.
    case session
    /// By a request id that is remembered, or a copy does no harm (opening a session, renewing a lease).
    case named
    case none
  }

  let body: Call.Body
  let deadline: Moment
  let timeout: Interval
  /// The position of its keyspace among the machine's; nil without one.
  let slot: Int?
  let naming: Naming
  var place = Place.out
  /// Of a write: the encoded command once it has its name. The same bytes in every try.
  var bytes: [UInt8] = []
  var session: UInt64 = 0
  var sequence: UInt64 = 0
  /// The position of its writer in the route, while it is queued or has a sequence.
  var writer = 0
  /// Requests that may still be answered.
  var live = 0
  /// Requests sent of which nobody said that they did nothing. Invariant: at least ``live`` for a write.
  var open = 0
  /// All requests that were sent for it.
  private(set) var attempts = 0
  var hops = 0
  var backOffs = 0
  var overloads = 0
  var renamings = 0
  /// Nodes that failed it since the last back-off, by position; nodes from 64 on are not kept out.
  var tried: UInt64 = 0
  /// For a read: the nodes that have an unanswered copy, in the same form.
  var holders: UInt64 = 0
  /// Copies of a read that went to further nodes because those before were silent.
  var hedges = 0
  /// A stale answer to it was too old by the time it was here.
  var wasTooOld = false
  /// The number of the request that was sent last.
  var newest: UInt64 = 0
  /// Of a write: the numbers of earlier requests that were unanswered when another was sent.
  private(set) var earlier: [UInt64] = []
  var lastSent = Moment.zero
  /// Bytes that it holds while it is not encoded, about.
  let weight: Int
  let isWrite: Bool
  /// The machine copies a call at each of its steps, so the refusal, which is large and rare, is kept in a box.
  private var boxedRefusal: [CallFailure] = []

  init(body: Call.Body, deadline: Moment, timeout: Interval, slot: Int?, naming: Naming) {
    self.body = body
    self.deadline = deadline
    self.timeout = timeout
    self.slot = slot
    self.naming = naming
    if case .write(_, let write) = body {
      weight = write.weight
      isWrite = true
    } else {
      weight = 0
      isWrite = false
    }
  }

  /// The last refusal, for the message at the deadline.
  var lastRefusal: CallFailure? {
    get { boxedRefusal.first }
    set { boxedRefusal = newValue.map { [$0] } ?? [] }
  }

  /// How long a node may hold it.
  var wait: Interval { if case .ask(let question, _) = body { question.wait } else { .zero } }

  mutating func noteSent(to node: Int, as number: UInt64, at now: Moment) {
    if isWrite, live > 0 { earlier.append(newest) }
    attempts += 1
    live += 1
    open += 1
    holders |= 1 << node
    newest = number
    lastSent = now
  }

  /// Records that the request at `node` was answered or lost.
  mutating func noteEnded(at node: Int) {
    live -= 1
    holders &= ~(1 << node)
  }

  mutating func noteTried(_ node: Int) { if node < 64 { tried |= 1 << UInt64(node) } }
  func hasTried(_ node: Int) -> Bool { node < 64 && tried & (1 << UInt64(node)) != 0 }

  /// What may be said of it when it ends without an answer.
  var outcome: Outcome {
    switch body {
    case .read: .notApplied
    case .write: open == 0 ? .notApplied : .unknown
    case .ask(.genesis, _), .ask(.transfer, _): open == 0 ? .notApplied : .unknown
    case .ask: .notApplied
    }
  }
}
