/// The order in which steps of handshakes are computed.
///
/// In the order of arrival an overloaded node would begin every handshake and finish none in time, and all would come
/// again. So those that are begun go first, and then the newest, whose client will still wait longest.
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
  mutating func next(dropping isGone: (Step) -> Bool) -> Step? {
    urgent.removeAll(where: isGone)
    begun.removeAll(where: isGone)
    new.removeAll(where: isGone)
    return urgent.popLast() ?? (begun.isEmpty ? new.popLast() : begun.removeFirst())
  }
}
