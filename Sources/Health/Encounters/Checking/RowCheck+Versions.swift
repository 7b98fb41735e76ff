import QuartetBase
import QuartetJSON

// Checks each version of a resource, and its changes from the previous version (invariants 5 to 9).
extension RowCheck {
  /// The version of a resource that is being checked.
  private struct CheckedVersion {
    var number: UInt64
    var head: ResourceHead
    var facts: CheckedFields
    /// The head of the resource's current version.
    var current: ResourceHead
  }

  // MARK: By row

  mutating func checkHead(_ name: ResourceName, _ bytes: [UInt8]) {
    if ResourceHead(bytes) == nil { report(5, "the resource's version row cannot be read", name) }
    guard !rows.isThere(Keys.body(name.type, name.id), of: nation) else { return }
    found.resources += 1
    found.versions += 1
    report(5, "the resource's content is missing", name)
  }

  mutating func checkOldBody(_ name: ResourceName, _ version: UInt64, _ bytes: [UInt8]) {
    found.versions += 1
    if (try? JSONValue(parsing: bytes)) == nil { report(5, "the body of version \(version) is not JSON", name) }
    checkHistoryPosition(name, version)
  }

  mutating func checkOldHead(_ name: ResourceName, _ version: UInt64, _ bytes: [UInt8]) {
    let head = ResourceHead(bytes)
    if head?.version != version {
      report(5, "the metadata of version \(version) names another version, or cannot be read", name)
    }
    guard rows.isThere(Keys.oldBody(name.type, name.id, version), of: nation) else {
      found.versions += 1
      return checkHistoryPosition(name, version)
    }
    guard let head, head.version == version, let facts = rows.oldFacts(name, version, of: nation),
      let current = rows.head(name, of: nation)?.head
    else { return }
    check(name, CheckedVersion(number: version, head: head, facts: facts, current: current))
  }

  /// Checks that a version in the history belongs to an existing resource, and is older than its current version.
  private mutating func checkHistoryPosition(_ name: ResourceName, _ version: UInt64) {
    guard let row = rows.head(name, of: nation) else {
      // If the resource's body exists, `checkResource` reports the missing head.
      if !rows.isThere(Keys.body(name.type, name.id), of: nation) {
        report(5, "the resource's version row is missing", name)
      }
      return
    }
    guard let head = row.head, version >= head.version else { return }
    report(5, "version \(version) is stored as an earlier version, but the current version is \(head.version)", name)
  }

  /// Checks the current version of a resource.
  mutating func checkVersion(_ name: ResourceName, _ head: ResourceHead, _ facts: CheckedFields) {
    check(name, CheckedVersion(number: head.version, head: head, facts: facts, current: head))
  }

  // MARK: By version

  private mutating func check(_ name: ResourceName, _ version: CheckedVersion) {
    checkRecord(name, version.head)
    var before: CheckedFields?
    var chain = Digest.zero
    if version.number > 1 {
      before = rows.oldFacts(name, version.number - 1, of: nation)
      let head = rows.oldHead(name, version.number - 1, of: nation)?.head
      guard before != nil, let head, head.version == version.number - 1 else {
        return report(5, "version \(version.number - 1) is missing", name)
      }
      chain = head.chain
    }
    chain = ResourceHead.chain(after: chain, version: version.number, digest: version.facts.digest)
    if version.head.chain != chain {
      report(5, "version \(version.number) has been altered since it was written", name)
    }
    guard !version.current.isImported else { return }
    if let before { checkChange(name, version, since: before) }
    checkBooking(name, version.number, version.head, version.facts, since: before)
  }

  private mutating func checkChange(_ name: ResourceName, _ version: CheckedVersion, since before: CheckedFields) {
    let (number, now) = (version.number, version.facts)
    if !Self.allows(name.type, before, now) {
      report(6, "version \(number) makes an invalid status transition", name)
    }
    if let lease = now.lease, let earlier = before.lease, lease.number < earlier.number {
      report(7, "version \(number) has a claim with a lower number than the one before", name)
    }
    if before.lease != nil, now.lease == nil {
      report(7, "version \(number) has lost its claim number", name)
    }
    guard before.kind != nil else { return }
    // A join or a paper form may move the start earlier. Only a correction of the call's start may move it later.
    if now.clockStart.orLatest > before.clockStart.orLatest,
      rows.record(version.head.request, of: nation)?.operation != AmendEncounter.Correction.name
    {
      report(8, "version \(number) postpones the start of the task's waiting time", name)
    }
    // Only `DowngradePriority` may make a task less urgent, which means a higher rank.
    if before.rank.orLeastUrgent < now.rank.orLeastUrgent,
      rows.record(version.head.request, of: nation)?.operation != DowngradePriority.name
    {
      report(8, "version \(number) is less urgent than the one before, without a downgrade", name)
    }
  }

  private static func allows(_ type: String, _ before: CheckedFields, _ now: CheckedFields) -> Bool {
    func allows<State: RawRepresentable<String> & Hashable, Event>(_ cycle: LifeCycle<State, Event>) -> Bool {
      guard let from = before.status.flatMap({ State(rawValue: $0) }),
        let to = now.status.flatMap({ State(rawValue: $0) })
      else { return false }
      return cycle.allows(from, to: to)
    }
    switch type {
    case R4.Encounter.type: return allows(LifeCycles.encounter)
    case R4.Task.type:
      switch before.kind {
      case .dispatch: return allows(LifeCycles.dispatch)
      case .callback: return allows(LifeCycles.callback)
      case nil: return true
      }
    case R4.MedicationRequest.type:
      // Allow stopping a partly dispensed item, a transition that the life cycle table does not list.
      let isStopped =
        before.status == PrescriptionStatus.active.rawValue && now.status == PrescriptionStatus.stopped.rawValue
      return isStopped || allows(LifeCycles.prescription)
    case R4.Appointment.type: return allows(LifeCycles.appointment)
    case R4.Slot.type:
      // Allow withdrawing a slot. The life cycle table omits it, because adding a case to the public event enum would
      // break clients.
      let isWithdrawn = before.status == SlotStatus.free.rawValue && now.status == SlotStatus.busyUnavailable.rawValue
      return isWithdrawn || allows(LifeCycles.slot)
    case R4.Communication.type: return allows(LifeCycles.message)
    default: return true
    }
  }

  // MARK: The request that wrote a version (invariant 9)

  private mutating func checkRecord(_ name: ResourceName, _ head: ResourceHead) {
    guard let record = rows.record(head.request, of: nation) else {
      return report(9, "version \(head.version) was written by a request without a record", name)
    }
    let isNamed = record.writes.contains { $0.type == name.type && $0.id == name.id && $0.version == head.version }
    guard !isNamed else { return }
    report(
      9, "version \(head.version) is not listed in the record of the request that wrote it", name,
      ["request/\(head.request.hex)"])
  }
}
