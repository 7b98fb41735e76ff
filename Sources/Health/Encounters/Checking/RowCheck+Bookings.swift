import QuartetBase

// Rule 2 over time: a slot that two patients had at once is a fault, also when one of them was sent away since.
extension RowCheck {
  /// From when to when an appointment had a slot.
  private struct Hold {
    var name: ResourceName
    var from: Revision
    /// The first revision at which it had the slot no more.
    var until: Revision
  }

  /// Looks at the version by which an appointment got its slot. The same request has made the slot busy, which was not so
  /// before. Otherwise the slot's own history tells who else had it.
  mutating func checkBooking(
    _ name: ResourceName, _ version: UInt64, _ head: ResourceHead, _ facts: Facts, since before: Facts?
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
        2, "two appointments had it at once from revision \(later.from) on",
        ["\(target)", "\(earlier.name)", "\(later.name)"])
    }
  }

  private static func slot(_ facts: Facts) -> ResourceID? {
    facts.status.flatMap { AppointmentStatus(rawValue: $0) }?.holdsSlot == true ? facts.slot : nil
  }

  private mutating func isTaken(_ slot: ResourceName, by request: Identifier) -> Bool {
    guard
      let write = rows.record(request, of: nation)?.writes.first(where: { $0.type == slot.type && $0.id == slot.id }),
      versionHead(slot, write.version)?.request == request
    else { return false }
    return write.version == 1 || rows.oldFacts(slot, write.version - 1, of: nation)?.status != SlotStatus.busy.rawValue
  }

  /// Appointments that had the slot, by the requests that changed it.
  private mutating func holders(_ slot: ResourceName) -> [Hold] {
    var found: [Hold] = []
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

  private mutating func hold(_ name: ResourceName, from version: UInt64, _ slot: ResourceID) -> Hold {
    let row = rows.head(name, of: nation)
    let begin = version == 1 ? row?.created : rows.oldHead(name, version - 1, of: nation)?.created
    var last = version
    while let end = rows.oldHead(name, last, of: nation)?.created, last < row?.head?.version ?? 0 {
      last += 1
      guard versionFacts(name, last).flatMap({ Self.slot($0) }) == slot else {
        return Hold(name: name, from: begin ?? .zero, until: end)
      }
    }
    return Hold(name: name, from: begin ?? .zero, until: Revision(.max))
  }

  // MARK: Any version

  /// Returns the requests that wrote the versions of a resource, oldest first.
  ///
  /// A damaged head may claim billions of versions, so the walk ends after some that are missing or not read yet.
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

  private mutating func versionFacts(_ name: ResourceName, _ version: UInt64) -> Facts? {
    if rows.head(name, of: nation)?.head?.version == version { return rows.body(name, of: nation)?.facts }
    return rows.oldFacts(name, version, of: nation)
  }
}
