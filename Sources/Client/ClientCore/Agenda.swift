import QuartetBase

/// What is due when: a queue in which entries whose reason has gone are not searched for, but met and ignored, or given
/// up together by ``removeAll(where:)``.
///
/// Calls outlive their answers here, often until their deadline would have come: ten seconds of them. So what is
/// further away waits unsorted in slots of ``grain``, and only what comes near is sorted.
struct Agenda<Item: Sendable>: Sendable {
  private struct Entry {
    var at: Moment
    /// Keeps entries of the same moment in the order in which they were added.
    var order: UInt64
    var item: Item
    func precedes(_ other: Entry) -> Bool { at != other.at ? at < other.at : order < other.order }
  }

  private static var grain: Int64 { 16_000_000 }

  /// A binary heap.
  private var near: [Entry] = []
  private var far: [Int64: [Entry]] = [:]
  /// Slots of `far`, ascending.
  private var slots: [Int64] = []
  private var order: UInt64 = 0
  /// Of what is in `far`. Known, so that nobody has to come at the beginning of a slot and once more when its first entry is due.
  private var earliestFar = Moment.never
  /// Slots up to this one are in `near`.
  private var opened = Int64.min
  /// Entries, also those whose reason has gone.
  private(set) var count = 0

  /// When ``pop(_:)`` has something at the earliest.
  var next: Moment { min(near.first?.at ?? .never, earliestFar) }

  mutating func add(_ item: Item, at moment: Moment) {
    guard moment != .never else { return }
    order += 1
    count += 1
    let entry = Entry(at: moment, order: order, item: item)
    let slot = moment.nanoseconds / Self.grain
    guard slot > opened else { return push(entry) }
    earliestFar = min(earliestFar, moment)
    if let index = far.index(forKey: slot) { return far.values[index].append(entry) }
    let place = slots.lastIndex { $0 < slot }.map { $0 + 1 } ?? 0
    slots.insert(slot, at: place)
    far[slot] = [entry]
  }

  /// The first item whose moment has come.
  mutating func pop(_ now: Moment) -> Item? {
    if earliestFar <= now {
      while let slot = slots.first, slot * Self.grain <= now.nanoseconds {
        slots.removeFirst()
        opened = slot
        for entry in far.removeValue(forKey: slot) ?? [] { push(entry) }
      }
      findEarliestFar()
    }
    guard let first = near.first, first.at <= now else { return nil }
    removeFirst()
    count -= 1
    return first.item
  }

  /// Gives up every entry whose reason has gone. What stays keeps its order.
  mutating func removeAll(where isOver: (Item) -> Bool) {
    let nearest = near.filter { !isOver($0.item) }
    near = []
    for entry in nearest { push(entry) }
    count = near.count
    var kept: [Int64] = []
    for slot in slots {
      let entries = far[slot]!.filter { !isOver($0.item) }
      far[slot] = entries.isEmpty ? nil : entries
      if !entries.isEmpty { kept.append(slot) }
      count += entries.count
    }
    slots = kept
    findEarliestFar()
  }

  private mutating func findEarliestFar() {
    earliestFar = slots.first.flatMap { far[$0]?.lazy.map { $0.at }.min() } ?? .never
  }

  private mutating func push(_ entry: Entry) {
    near.append(entry)
    var child = near.count - 1
    while child > 0 {
      let parent = (child - 1) / 2
      guard near[child].precedes(near[parent]) else { return }
      near.swapAt(child, parent)
      child = parent
    }
  }

  private mutating func removeFirst() {
    near.swapAt(0, near.count - 1)
    near.removeLast()
    var parent = 0
    while true {
      var least = parent
      for child in 2 * parent + 1...2 * parent + 2 where child < near.count && near[child].precedes(near[least]) {
        least = child
      }
      guard least != parent else { return }
      near.swapAt(parent, least)
      parent = least
    }
  }
}
