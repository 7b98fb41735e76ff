/// Calls that wait for the same thing, first come first served. Calls that end meanwhile stay until they are met, or
/// until they are by far the most.
struct CallQueue: Sendable {
  private var ids: [CallID] = []
  private var head = 0
  /// Calls that still wait; kept by whoever ends one.
  private(set) var waiting = 0

  var isEmpty: Bool { waiting == 0 }

  /// - Parameter waits: Says of a call whether it is still here.
  mutating func append(_ id: CallID, where waits: (CallID) -> Bool) {
    ids.append(id)
    waiting += 1
    // A keyspace may be without a leader for hours. Calls come and end all the while, and nobody takes any out.
    guard ids.count > 4 * waiting + 1_024 else { return }
    ids = ids[head...].filter(waits)
    head = 0
  }

  /// A call that waits here has ended.
  mutating func noteEnded() {
    precondition(waiting > 0, "no call is waiting in the queue")
    waiting -= 1
    if waiting == 0 { removeAll() }
  }

  /// The next one that `waits` says is still here. Those before it are dropped.
  mutating func first(where waits: (CallID) -> Bool) -> CallID? {
    while head < ids.count, !waits(ids[head]) { head += 1 }
    return head < ids.count ? ids[head] : nil
  }

  /// Takes out the one that ``first(where:)`` has returned.
  mutating func removeFirst() {
    head += 1
    waiting -= 1
    if waiting == 0 {
      removeAll()
    } else if head > 1_024, head > ids.count / 2 {
      ids.removeFirst(head)
      head = 0
    }
  }

  /// Everything, also what has ended.
  mutating func takeAll() -> [CallID] {
    defer { removeAll() }
    return Array(ids[head...])
  }

  private mutating func removeAll() {
    ids.removeAll(keepingCapacity: true)
    head = 0
    waiting = 0
  }
}
