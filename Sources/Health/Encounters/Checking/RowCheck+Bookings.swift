import QuartetBase

// Checks invariant 2 (one booking per slot) against history. A past double booking is a fault even if one of the
// appointments has since been cancelled.
extension RowCheck {
  /// The range of revisions during which an appointment held a slot.
  private struct SlotOccupancy {
    var name: ResourceName
    var from: Revision
    /// The first revision at which the appointment no longer held the slot.
    var until: Revision
  }

  /// Checks the version in which an appointment acquired its slot. All is well if the same request changed the slot to
  /// busy. Otherwise the slot's history is searched for appointments that held it at the same time.
  mutating func checkBooking(
    _ name: ResourceName, _ version: UInt64, _ head: ResourceHead, _ facts: CheckedFields, since before: CheckedFields?
  ) {
    guard name.type == R4.Appointment.type, let slot = Self.slot(facts),
      before.flatMap({ Self.slot($0) }) != slot
    else { return }
    let target = ResourceName(type: R4.Slot.type, id: slot)
    if isTaken(target, by: head.request) { return }
    let own = hold(name, from: version, slot)
    for other in holders(target) where other.name != name && other.from < own.until && own.from < other.until {
      let (earlier, later) = (other.from, other.name) < (own.from, name) ? (other, own) : (own, other)
      report(
        2, "two appointments held the slot at once from revision \(later.from) on",
        ["\(target)", "\(earlier.name)", "\(later.name)"])
    }
  }

  private static func slot(_ facts: CheckedFields) -> ResourceID? {
    facts.status.flatMap { AppointmentStatus(rawValue: $0) }?.holdsSlot == true ? facts.slot : nil
  }

  private mutating func isTaken(_ slot: ResourceName, by request: Identifier) -> Bool {
    guard
      let write = rows.record(request, of: nation)?.writes.first(where: { $0.type == slot.type && $0.id == slot.id }),
      versionHead(slot, write.version)?.request == request
    else { return false }
    return write.version == 1 || rows.oldFacts(slot, write.version - 1, of: nation)?.status != SlotStatus.busy.rawValue
  }

  /// Returns the appointments that have held the slot, found through the requests that changed the slot.
  private mutating func holders(_ slot: ResourceName) -> [SlotOccupancy] {
    var found: [SlotOccupancy] = []
    for request in requests(thatWrote: slot) {
      guard let record = rows.record(request, of: nation) else { continue }
      for write in record.writes where write.type == R4.Appointment.type {
        let name = ResourceName(type: write.type, id: write.id)
        guard versionFacts(name, write.version).flatMap({ Self.slot($0) }) == slot.id else { continue }
        found.append(hold(name, from: write.version, slot.id))
      }
    }
    return found
  }

  private mutating func hold(_ name: ResourceName, from version: UInt64, _ slot: ResourceID) -> SlotOccupancy {
    let row = rows.head(name, of: nation)
    let begin = version == 1 ? row?.created : rows.oldHead(name, version - 1, of: nation)?.created
    var last = version
    let current: UInt64 = row?.head?.version ?? 0
    while let end = rows.oldHead(name, last, of: nation)?.created, last < current {
      last += 1
      guard versionFacts(name, last).flatMap({ Self.slot($0) }) == slot else {
        return SlotOccupancy(name: name, from: begin ?? .zero, until: end)
      }
    }
    return SlotOccupancy(name: name, from: begin ?? .zero, until: Revision(.max))
  }

  // MARK: Version lookups

  /// Returns the requests that wrote the versions of a resource, oldest first.
  ///
  /// A corrupt head row may claim billions of versions, so the loop stops after 64 that are missing or not yet fetched.
  mutating func requests(thatWrote name: ResourceName) -> [Identifier] {
    let missingMax = 64
    var requests: [Identifier] = []
    var missing = 0
    for version in 1...(rows.head(name, of: nation)?.head?.version ?? 1) {
      if let head = versionHead(name, version) { requests.append(head.request) } else { missing += 1 }
      if missing == missingMax { break }
    }
    return requests
  }

  mutating func versionHead(_ name: ResourceName, _ version: UInt64) -> ResourceHead? {
    if let head = rows.head(name, of: nation)?.head, head.version == version { return head }
    return rows.oldHead(name, version, of: nation)?.head
  }

  private mutating func versionFacts(_ name: ResourceName, _ version: UInt64) -> CheckedFields? {
    if rows.head(name, of: nation)?.head?.version == version { return rows.body(name, of: nation)?.facts }
    return rows.oldFacts(name, version, of: nation)
  }
}
