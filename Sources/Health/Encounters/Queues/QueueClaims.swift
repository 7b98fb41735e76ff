/// The result of claiming an item of a queue.
public struct Claimed: RecordedResult {
  public var item: VersionedID
  /// The claim number, a fencing token. The claimant must pass it to each later operation on the item.
  public var lease: UInt64
  public var until: Instant

  public init(item: VersionedID, lease: UInt64, until: Instant) {
    self.item = item
    self.lease = lease
    self.until = until
  }

  public var recorded: JSONValue {
    ["item": item.recorded, "lease": .integer(lease), "until": .integer(until.milliseconds)]
  }

  public init?(recorded: JSONValue, home: Nation) {
    guard let item = recorded["item"].flatMap({ VersionedID(recorded: $0, home: home) }),
      let lease = recorded["lease"]?.uint64,
      let until = recorded["until"]?.int64.flatMap({ Instant(milliseconds: $0) })
    else { return nil }
    self.init(item: item, lease: lease, until: until)
  }
}

extension DecisionView {
  /// Loads the task that the operation acts on, and refuses a task of another kind.
  mutating func task(_ id: ResourceID, _ kind: R4.Task.Kind) throws(DecisionStop) -> Loaded<R4.Task> {
    let loaded = try subject(R4.Task.self, id)
    try require(
      loaded.resource.kind == kind, "task",
      "the task is not a \(kind.rawValue) task: use an id from the \(kind.rawValue) list")
    note(encounter: loaded.resource.encounter, patient: loaded.resource.patient)
    return loaded
  }

  /// Writes a new version of a dispatch or callback task, with the status `item.status` and any edits made by `change`.
  mutating func advance(
    _ item: (loaded: Loaded<R4.Task>, status: TaskStatus), because reason: String? = nil,
    _ change: (inout R4.Task) -> Void = { _ in }
  ) throws(DecisionStop) -> VersionedID {
    var changed = item.loaded.resource
    change(&changed)
    if let reason { changed.setReason(reason) }
    changed.setStatus(item.status, at: at)
    return try update(item.loaded, changed)
  }

  /// Claims a task for `holder`, and writes the task's new version.
  mutating func claim(
    _ item: (loaded: Loaded<R4.Task>, status: TaskStatus), holder: String, seconds: Int64
  ) throws(DecisionStop) -> Claimed {
    let lease = try claim(
      after: item.loaded.resource.lease, holder: holder, seconds: seconds, of: item.loaded.reference)
    return Claimed(item: try advance(item) { $0.setLease(lease) }, lease: lease.number, until: lease.until)
  }

  /// Returns the claim that follows `lease`, with the next claim number. Refuses while another holder's claim or a
  /// handover is active.
  func claim(after lease: Lease?, holder: String, seconds: Int64, of about: String) throws(DecisionStop) -> Lease {
    try require(!holder.isEmpty && holder.utf8.count <= 255, "holder", "the holder's name must be 1 to 255 bytes long")
    try require((1...86_400).contains(seconds), "seconds", "a claim must last between 1 second and 1 day")
    if let lease, let intent = lease.intent, lease.isRunning(at: now) {
      throw .refused(
        EncounterError(
          .conflict, "the task is being handed over to '\(intent.nation)', and cannot be claimed until \(lease.until)",
          about: [about]
        ))
    }
    if let lease, lease.holder != holder, lease.isRunning(at: now) {
      throw .refused(
        EncounterError(
          .conflict, "somebody else has claimed this item until \(lease.until): take the next item in the queue",
          about: [about]))
    }
    return Lease(number: Lease.number(after: lease), holder: holder, until: now.adding(seconds: seconds), isHeld: true)
  }

  /// Refuses with `lease-lost` unless `number` is the number of the active claim.
  func requireLease(_ number: UInt64?, on lease: Lease?, of about: String) throws(DecisionStop) {
    guard let lease, lease.number == number, lease.isRunning(at: now), lease.intent == nil else {
      throw .refused(
        EncounterError(
          .leaseLost, "the claim has ended or belongs to somebody else: claim the item again", about: [about]))
    }
  }
}
