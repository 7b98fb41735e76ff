/// The order in which steps of handshakes are computed.
///
/// In the order of arrival an overloaded node would begin every handshake and finish none in time, and all would come
/// again. So those that are begun go first, and then the newest, whose client will still wait longest. A client that has
/// outwaited the usual timeout is a patient one, and goes before the newest so that it does not starve.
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

  /// Takes the next step. Steps of closed connections are dropped, also those whose turn would never come.
  mutating func next(dropping isGone: (Step) -> Bool, isStarving: (Step) -> Bool) -> Step? {
    urgent.removeAll(where: isGone)
    begun.removeAll(where: isGone)
    new.removeAll(where: isGone)
    if let step = urgent.popLast() { return step }
    if !begun.isEmpty { return begun.removeFirst() }
    return new.first.map(isStarving) == true ? new.removeFirst() : new.popLast()
  }
}
