import QuartetModel

/// Opens times for booking: a schedule, and its slots, which are free.
public struct PublishSlots: EncounterOperation {
  public static let name = "publishSlots"
  /// Slots in one request at most.
  public static let slotsMax = 24
  public var nation: Nation
  public var schedule: Plan
  public var times: [SlotTimes]

  public enum Plan: Hashable, Sendable, Encodable {
    /// One that is on record.
    case existing(ResourceID)
    /// One made with the slots.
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
      (1...Self.slotsMax).contains(times.count), "times", "one request opens 1 to \(Self.slotsMax) slots")
    for slot in times { try view.require(slot.start < slot.end, "times", "a slot ends after it begins") }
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
        .invalid("Schedule.actor", "it names its healthcare service by the id in the directory of services"))
    }
    for (place, times) in times.enumerated() {
      written.append(try view.create(R4.Slot(of: id, dosService: service, times), role: "slot-\(place)"))
    }
    return Written(written)
  }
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

/// A slot as a search shows it.
public struct SlotFound: Hashable, Sendable {
  public var slot: ResourceID
  public var start: Instant
  public var end: Instant?
  public var status: SlotStatus
}

extension EncounterStore {
  /// Slots of a healthcare service that begin in `from` up to, not including, `before`, in order.
  public func slots(
    ofService dosService: String, at nation: Nation, from: Instant, before: Instant, status: SlotStatus? = .free,
    limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [SlotFound] {
    guard let dosService = keyPart(dosService) else { throw .invalid("service", "it is an id of the directory") }
    var found: [SlotFound] = []
    try await scan(Keys.slots(dosService, from: from, before: before), of: nation, timeout) { row in
      guard found.count < limit, let slot = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }),
        let start = row.key.part(fromEnd: 1).flatMap({ Instant(sortText: $0) }), let json = row.json,
        let state = json["status"]?.string.flatMap({ SlotStatus(rawValue: $0) }), status == nil || status == state
      else { return }
      let end = json["end"]?.int64.flatMap { Instant(milliseconds: $0) }
      found.append(SlotFound(slot: slot, start: start, end: end, status: state))
    }
    return found
  }
}
