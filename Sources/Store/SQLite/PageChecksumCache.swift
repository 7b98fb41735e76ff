/// Remembers the checksums of a database's pages in at most 4 MiB, to detect a disk that returns an older version.
///
/// In a file over 2 GiB, pages share slots. A written page takes its slot, because only a write can be lost, and a page
/// that was merely read takes only a free one.
struct PageChecksumCache {
  private struct Slot {
    /// Zero if the slot is free.
    var page: UInt32 = 0
    var checksum: UInt32 = 0
  }

  static let capacity: Int = 1 << 19

  private var slots: [Slot] = []

  var slotCount: Int { slots.count }

  mutating func recordWrite(of page: UInt32, checksum: UInt64) {
    slots[index(of: page)] = Slot(page: page, checksum: UInt32(truncatingIfNeeded: checksum))
  }

  /// Returns false if the page is known to have another checksum.
  mutating func acceptsRead(of page: UInt32, checksum: UInt64) -> Bool {
    let index: Int = index(of: page)
    let slot: Slot = slots[index]
    if slot.page == 0 { recordWrite(of: page, checksum: checksum) }
    return slot.page != page || slot.checksum == UInt32(truncatingIfNeeded: checksum)
  }

  mutating func forget(_ page: UInt32) { slots[index(of: page)] = Slot() }

  mutating func truncate(toPages count: Int) {
    for index in slots.indices where slots[index].page > count { slots[index] = Slot() }
  }

  private mutating func index(of page: UInt32) -> Int {
    let index: Int = Int(page) % Self.capacity
    if index >= slots.count { slots += repeatElement(Slot(), count: index + 1 - slots.count) }
    return index
  }
}
