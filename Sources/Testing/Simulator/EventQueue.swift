import QuartetBase

/// What happens when, in virtual time: a binary heap by (moment, order of scheduling), so that equal moments keep their
/// order and a seed repeats itself.
struct EventQueue<Happening> {
  private typealias Item = (at: Moment, order: UInt64, place: Int)
  private var heap: [Item] = []
  /// What happens, by place, so that the heap moves numbers alone.
  private var happenings: [Happening?] = []
  private var freePlaces: [Int] = []
  private var next: UInt64 = 0
  /// Moments in the heap are so much earlier than they mean.
  private var postponed = Interval.zero

  var count: Int { heap.count }

  mutating func schedule(_ what: Happening, at moment: Moment) {
    let place: Int
    if let free = freePlaces.popLast() {
      place = free
      happenings[free] = what
    } else {
      place = happenings.count
      happenings.append(what)
    }
    let item = (at: moment - postponed, order: next, place: place)
    next += 1
    heap.append(item)
    heap.withUnsafeMutableBufferPointer { heap in
      var child = heap.count - 1
      while child > 0 {
        let parent = (child - 1) / 2
        guard Self.precedes(item, heap[parent]) else { break }
        heap[child] = heap[parent]
        child = parent
      }
      heap[child] = item
    }
  }

  mutating func pop() -> (at: Moment, what: Happening)? {
    guard let first = heap.first, let last = heap.popLast() else { return nil }
    if !heap.isEmpty { heap.withUnsafeMutableBufferPointer { Self.sink(last, in: $0) } }
    guard let what = happenings[first.place].take() else { preconditionFailure("nothing stands at \(first.place)") }
    freePlaces.append(first.place)
    return (first.at + postponed, what)
  }

  /// Puts `item` where it belongs, from the top, which is free.
  private static func sink(_ item: Item, in heap: UnsafeMutableBufferPointer<Item>) {
    var parent = 0
    while true {
      let left = 2 * parent + 1
      guard left < heap.count else { break }
      let right = left + 1
      let child = right < heap.count && precedes(heap[right], heap[left]) ? right : left
      guard precedes(heap[child], item) else { break }
      heap[parent] = heap[child]
      parent = child
    }
    heap[parent] = item
  }

  /// Everything happens so much later.
  mutating func postpone(by interval: Interval) { postponed = postponed + interval }

  private static func precedes(_ left: Item, _ right: Item) -> Bool {
    left.at != right.at ? left.at < right.at : left.order < right.order
  }
}
