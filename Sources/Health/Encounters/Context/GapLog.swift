package import QuartetBase
package import QuartetClient
import QuartetWire
import Synchronization

/// What the reads of a request could not get, or got only from an old copy.
///
/// A step that must know its own gaps has a log within the request's, and whatever that notes reaches both.
package final class GapLog: Sendable {
  private struct State {
    var refusal: QuartetError?
    var denial: QuartetError?
    var failure: (nation: Nation, error: QuartetError)?
    var away: Set<Nation> = []
    var hasOmission: Bool = false
    var damaged: [DamagedRow] = []
    var checks: [CheckGap] = []
    /// The latest stale answer of each nation.
    var origins: [Nation: Origin] = [:]
    var nodes: Set<String> = []
    var oldest: ContinuousClock.Instant?
    var isAgeLeast: Bool = false
  }

  private static let damagedMax: Int = 20

  private let outer: GapLog?
  private let state: Mutex<State> = Mutex(State())

  package init(within outer: GapLog? = nil) { self.outer = outer }

  /// The first read or write that the caller's permissions did not allow.
  package var refusal: QuartetError? { state.withLock { $0.refusal } }
  /// The first read that a node refused to this program.
  package var denial: QuartetError? { state.withLock { $0.denial } }
  /// The first read that failed for another reason.
  package var failure: (nation: Nation, error: QuartetError)? { state.withLock { $0.failure } }
  /// The first 20 corrupt rows.
  package var damaged: [DamagedRow] { state.withLock { $0.damaged } }
  /// True if a query went on without something that it could not read.
  package var hasOmission: Bool { state.withLock { $0.hasOmission || !$0.damaged.isEmpty } }
  /// The nations that were found to be partitioned.
  var away: Set<Nation> { state.withLock { $0.away } }
  var checks: [CheckGap] { state.withLock { $0.checks } }

  func isAway(_ nation: Nation) -> Bool { state.withLock { $0.away.contains(nation) } }

  func latest(of nation: Nation) -> Origin? { state.withLock { $0.origins[nation] } }

  /// Returns the value with the nodes and the age of the stale reads that gave it.
  func dating<Value>(_ value: Value) -> LastKnown<Value> {
    let state = state.withLock { $0 }
    let (seconds, attoseconds) = state.oldest.map { (ContinuousClock.now - $0).components } ?? (0, 0)
    return LastKnown(
      staleValue: value, age: .seconds(seconds) + Interval(nanoseconds: attoseconds / 1_000_000_000),
      isAgeLeast: state.isAgeLeast, nodes: state.nodes.sorted())
  }

  // MARK: Noting

  func note(refusal: QuartetError) { update { $0.refusal = $0.refusal ?? refusal } }

  /// Call this once the answer names what the caller may not read.
  package func forgetRefusal() { state.withLock { $0.refusal = nil } }

  func note(_ error: QuartetError, of nation: Nation) {
    switch error.code {
    case .cancelled: break
    case .unauthorised: update { $0.denial = $0.denial ?? error }
    default: update { $0.failure = $0.failure ?? (nation, error) }
    }
  }

  func noteAbsence(of nation: Nation) { update { $0.away.insert(nation) } }

  package func noteOmission() { update { $0.hasOmission = true } }

  /// Returns false if the log has the row already, or is full.
  @discardableResult
  package func note(_ row: DamagedRow) -> Bool {
    outer?.note(row)
    return state.withLock { state in
      let isKnown = state.damaged.contains { $0.key == row.key && $0.nation == row.nation }
      guard !isKnown, state.damaged.count < Self.damagedMax else { return false }
      state.damaged.append(row)
      return true
    }
  }

  /// Notes an incomplete check in this log only, because each belongs to one operation's answer.
  func note(_ gap: CheckGap) { state.withLock { $0.checks.append(gap) } }

  func note(_ reply: StaleReply<ReadResult.Value>, of nation: Nation) {
    let asOf = ContinuousClock.now - .nanoseconds(reply.age.nanoseconds)
    update { state in
      let seen: Revision = state.origins[nation]?.revision ?? .zero
      if reply.revision >= seen { state.origins[nation] = reply.origin }
      state.nodes.insert(reply.node)
      state.oldest = min(state.oldest ?? asOf, asOf)
      state.isAgeLeast = state.isAgeLeast || reply.isAgeLeast
    }
  }

  private func update(_ change: (inout State) -> Void) {
    state.withLock { change(&$0) }
    outer?.update(change)
  }
}
