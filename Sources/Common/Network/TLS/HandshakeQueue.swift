/// The priority queue of TLS handshake steps that are waiting to be computed.
///
/// In FIFO order, an overloaded node would start every handshake and finish none in time, and all clients would retry.
/// So after urgent steps, handshakes that have already started go first. New ones follow newest first, because that
/// client has the most time left. A client that has waited beyond the usual timeout evidently has a longer one, and
/// goes before the newest so that it does not starve.
struct HandshakeQueue<Step> {
  private var urgent: [Step] = []
  private var begun: [Step] = []
  private var new: [Step] = []

  mutating func add(_ step: Step, isUrgent: Bool, isBegun: Bool) {
    if isUrgent {
      urgent.append(step)
    } else if isBegun {
      begun.append(step)
    } else {
      new.append(step)
    }
  }

  /// Removes and returns the next step. First drops all steps of closed connections, since some would never reach the
  /// front of the queue.
  mutating func next(dropping isGone: (Step) -> Bool, isStarving: (Step) -> Bool) -> Step? {
    urgent.removeAll(where: isGone)
    begun.removeAll(where: isGone)
    new.removeAll(where: isGone)
    if let step = urgent.popLast() { return step }
    if !begun.isEmpty { return begun.removeFirst() }
    return new.first.map(isStarving) == true ? new.removeFirst() : new.popLast()
  }
}
