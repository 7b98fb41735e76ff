import QuartetClient
import QuartetModel

/// Publishes free slots in a new or existing schedule. Fails with `duplicate` if a slot overlaps one that the schedule
/// already has.
public struct PublishSlots: EncounterOperation, Decodable {
  public static let name = "publishSlots"
  public static let traits: OperationTraits<Self> = OperationTraits(
    creates: [R4.Schedule.type, R4.Slot.type], readsAllergies: false, lifts: nil)
  /// The maximum number of slots in one request.
  public static let slotsMax = 24
  public var nation: Nation
  public var schedule: Plan
  public var times: [SlotTimes]

  /// The schedule to which the slots are added.
  public enum Plan: Hashable, Sendable, Codable {
    /// A schedule that is already stored.
    case existing(ResourceID)
    /// A schedule to create together with the slots.
    case new(R4.Schedule)
  }

  public init(at nation: Nation, of schedule: Plan, _ times: [SlotTimes]) {
    self.nation = nation
    self.schedule = schedule
    self.times = times
  }

  public var home: Nation? { nation }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    try view.require(
      (1...Self.slotsMax).contains(times.count), "times", "one request can publish 1 to \(Self.slotsMax) slots")
    for slot in times { try view.require(slot.start < slot.end, "times", "a slot must end after it begins") }
    let ordered = times.sorted { $0.start < $1.start }
    try view.require(
      zip(ordered, ordered.dropFirst()).allSatisfy { $0.end <= $1.start }, "times", "slots must not overlap")
    if let first = ordered.first, first.end < view.at {
      view.warnings.append(EncounterWarning(.slotOver, "one of the slots is in the past: check its date"))
    }
    var written: [VersionedID] = []
    let id: ResourceID
    let plan: R4.Schedule
    switch schedule {
    case .existing(let existing):
      id = existing
      plan = try view.require(R4.Schedule.self, existing).resource
    case .new(let new):
      try view.requireNew(new, R4.Schedule.type)
      let made = try view.create(new, role: "schedule")
      written.append(made)
      id = made.id
      plan = new
    }
    guard let service = keyPart(plan.dosService) else {
      throw .refused(
        .invalid("Schedule.actor", "the schedule must name its healthcare service by its Directory of Services id"))
    }
    for (place, times) in times.enumerated() {
      let slot = try view.create(R4.Slot(of: id, dosService: service, times), role: "slot-\(place)")
      written.append(slot)
      if case .existing = schedule { try reserve(times.start, of: id, for: slot.id, &view) }
    }
    return Written(written)
  }

  /// Reserves a start time in the schedule by writing a row for it. Two concurrent requests can both pass
  /// ``check(in:_:_:)``. If their slots start at the same time, this row makes the second one fail.
  private func reserve(
    _ start: Instant, of schedule: ResourceID, for slot: ResourceID, _ view: inout DecisionView
  ) throws(DecisionStop) {
    let key = Keys.slotStart(schedule, start)
    if let other = try view.fresh(key).flatMap({ ResourceID(String(decoding: $0, as: UTF8.self)) }),
      try view.load(R4.Slot.self, other)?.resource.isOffered == true
    {
      throw .refused(Self.overlap(other))
    }
    view.put(key, Array(slot.text.utf8))
  }

  fileprivate static func overlap(_ slot: ResourceID) -> EncounterError {
    EncounterError(
      .duplicate, "the schedule already has a slot at this time: withdraw that slot first, or use another schedule",
      about: ["\(R4.Slot.type)/\(slot)"])
  }
}

extension PublishSlots: StagedOperation {
  func check(_ reader: CheckReader, _ request: Request) async throws(EncounterError) {
    let other = await reader.read(.overlappingSlots) { try await overlappingSlot(in: $0, request) }
    if let slot = try other.get() { throw Self.overlap(slot) }
  }

  private func overlappingSlot(in store: StoreContext, _ request: Request)
    async throws -> ResourceID?
  {
    guard case .existing(let given) = schedule, let id = ResourceID(given.text, at: nation),
      let first = times.map(\.start).min(), let last = times.map(\.end).max(), first < last,
      let plan = try await store.bodies(R4.Schedule.type, [id], near: nation)[id],
      let service = keyPart(R4.Schedule(json: plan)?.dosService)
    else { return nil }
    // Slots are indexed by start time, so search from a day earlier. This assumes that no slot lasts longer than a day.
    let near = try await store.slots(
      ofService: service, at: nation, from: first.adding(seconds: -86_400), before: last, status: nil, limit: .max)
    let overlapping = near.filter { slot in
      let end: Instant = slot.end ?? slot.start
      return times.contains { $0.start < end && slot.start < $0.end }
    }
    let slots = try await store.bodies(R4.Slot.type, overlapping.map(\.slot), near: nation)
    let other = overlapping.map(\.slot).first { other in
      slots[other].flatMap { R4.Slot(json: $0) }.map { $0.schedule == id && $0.isOffered } ?? false
    }
    guard let other else { return nil }
    // A retry overlaps the slots that its first attempt created, so only a request without a record is refused.
    return try await store.store(of: nation).get(Keys.request(request.id), options: store.clock.reading).value == nil
      ? other : nil
  }
}

/// Takes a free slot off offer: it becomes `busy-unavailable`. Cancel or move its booking first.
public struct WithdrawSlot: EncounterOperation, Decodable {
  public static let name = "withdrawSlot"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var slot: ResourceID
  public var reason: String

  public init(_ slot: ResourceID, reason: String) {
    self.slot = slot
    self.reason = reason
  }

  public var home: Nation? { slot.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let loaded = try view.subject(R4.Slot.self, slot)
    let booking = try view.row(Keys.holder(ofSlot: slot)).map { String(decoding: $0, as: UTF8.self) }
    guard loaded.resource.status == .free, booking == nil else {
      throw .refused(
        EncounterError(
          .invalidTransition,
          booking == nil ? "the slot is not free" : "the slot is booked: cancel or move the booking first",
          about: [booking ?? loaded.reference]))
    }
    var changed = loaded.resource
    changed.setStatus(.busyUnavailable)
    changed.json.setMember("comment", to: .string(reason))
    return try view.update(loaded, changed)
  }
}

extension R4.Slot {
  /// True unless the slot was withdrawn or entered in error.
  var isOffered: Bool { status != .busyUnavailable && status != .enteredInError }
}

extension IndexEntries {
  func slot(_ slot: R4.Slot, _ id: ResourceID) -> [IndexEntry] {
    guard let service = keyPart(slot.dosService), let start = slot.start, let status = slot.status,
      status != .enteredInError
    else { return [] }
    let row: JSONValue = .object(present: [
      "status": .string(status.rawValue), "end": slot.end.map { .integer($0.milliseconds) },
    ])
    return [IndexEntry(key: Keys.slot(service, start, id), place: .own(row))]
  }
}

/// One result of a slot search.
public struct SlotFound: Hashable, Sendable, Encodable {
  public var slot: ResourceID
  public var start: Instant
  public var end: Instant?
  public var status: SlotStatus
}

extension StoreContext {
  package func slots(
    ofService dosService: String, at nation: Nation, from: Instant, before: Instant, status: SlotStatus? = .free,
    limit: Int = .max
  ) async throws(EncounterError) -> [SlotFound] {
    guard let dosService = keyPart(dosService) else { throw .invalid("service", "expected a Directory of Services id") }
    let slots = try await list(SlotFound.self, Keys.slots(dosService, from: from, before: before), of: nation)
    return Array(slots.lazy.map(\.item).filter { status == nil || $0.status == status }.prefix(max(limit, 0)))
  }
}

extension SlotFound: ListItem {
  static var resourceType: String { R4.Slot.type }

  init?(_ id: ResourceID, resource: JSONValue) {
    guard let slot = R4.Slot(json: resource), let start = slot.start, let status = slot.status else { return nil }
    self.init(slot: id, start: start, end: slot.end, status: status)
  }

  init?(told row: ListIndexRow) {
    guard let start = Instant(sortText: row.place),
      let status = row.json?["status"]?.string.flatMap({ SlotStatus(rawValue: $0) })
    else { return nil }
    let end = row.json?["end"]?.int64.flatMap { Instant(milliseconds: $0) }
    self.init(slot: row.id, start: start, end: end, status: status)
  }
}

extension Check {
  static let overlappingSlots: Check = Check(
    subject: "overlapping slots", advice: "compare the schedule's slots")
}
