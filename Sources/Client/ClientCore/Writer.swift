/// The large or the small writes of one caller in one keyspace. They are kept apart, so that large ones never take all
/// the room. A gateway or a FHIR server has writers for each authenticated caller.
struct Writer: Sendable {
  /// A write of more bytes is large.
  static let smallBytesMax: Int = 32 << 10

  /// The authenticated caller, or empty for the client's own writes.
  var name: String
  var isLarge: Bool
  /// Whether its queue has waited for room in the ``SendWindow`` since it was last empty.
  var isHeldBack: Bool = false
  /// The writes that wait for a place in a session.
  var queue = CallQueue()
  var queuedBytes: Int = 0
  /// The writes that have a place and have not ended, and their bytes.
  var callsOut: Int = 0
  var bytesOut: Int = 0
  /// The session of its last write. It stays in that session while any of its writes is out.
  var session: UInt64 = 0

  var isIdle: Bool { queue.isEmpty && callsOut == 0 }
}

extension Route {
  /// Returns the position of the caller's writer. An idle one is reused, so that positions stay valid and few.
  mutating func writer(named name: String, isLarge: Bool) -> Int {
    if let place = writers.indices.first(where: { writers[$0].isLarge == isLarge && writers[$0].name == name }) {
      return place
    }
    guard let place = writers.indices.first(where: { writers[$0].isIdle }) else {
      writers.append(Writer(name: name, isLarge: isLarge))
      return writers.count - 1
    }
    writers[place].name = name
    writers[place].isLarge = isLarge
    return place
  }

  func place(ofSession id: UInt64) -> Int? { sessions.indices.first { sessions[$0].id == id } }

  /// Records that a call has left its writer's queue.
  mutating func noteDequeued(from writer: Int, weight: Int) {
    writers[writer].queuedBytes -= weight
    queuedBytes -= weight
    queuedCalls -= 1
    if writers[writer].queue.isEmpty { writers[writer].isHeldBack = false }
  }

  /// Records that a call with a place in a session has ended, or has lost that place.
  mutating func release(_ call: PendingCall) {
    writers[call.writer].callsOut -= 1
    writers[call.writer].bytesOut -= call.bytes.count
    if let place = place(ofSession: call.session) { sessions[place].settle(call.sequence) }
  }
}
