/// The writes of one caller in one keyspace. A gateway or a FHIR server has a writer for each authenticated caller, and
/// any other client has only one.
struct Writer: Sendable {
  /// The authenticated caller, or empty for the client's own writes.
  var name: String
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
  mutating func writer(named name: String) -> Int {
    if let place = writers.indices.first(where: { writers[$0].name == name }) { return place }
    guard let place = writers.indices.first(where: { writers[$0].isIdle }) else {
      writers.append(Writer(name: name))
      return writers.count - 1
    }
    writers[place].name = name
    return place
  }

  func place(ofSession id: UInt64) -> Int? { sessions.indices.first { sessions[$0].id == id } }

  /// Records that a call has left its writer's queue.
  mutating func noteDequeued(from writer: Int, weight: Int) {
    writers[writer].queuedBytes -= weight
    queuedBytes -= weight
    queuedCalls -= 1
  }

  /// Records that a call with a place in a session has ended, or has lost that place.
  mutating func release(_ call: PendingCall) {
    writers[call.writer].callsOut -= 1
    writers[call.writer].bytesOut -= call.bytes.count
    if let place = place(ofSession: call.session) { sessions[place].settle(call.sequence) }
  }
}
