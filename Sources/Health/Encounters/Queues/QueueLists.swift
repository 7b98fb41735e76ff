import QuartetBase
import QuartetClient
import QuartetJSON

extension IndexEntries {
  func task(_ task: R4.Task, _ id: ResourceID) -> [IndexEntry] {
    var entries = ofEncounter(task.encounter, R4.Task.type, id)
    guard let kind = task.kind, let status = task.status else { return entries }
    if let encounter = task.encounter, let successor = task.successor {
      let entry = SharedRow.Entry(
        id: id.text, at: task.clockStart ?? SharedRow.epoch, value: HandedOver(to: successor, need: task.need).json)
      entries.append(IndexEntry(key: Keys.openWork(encounter), place: .shared(entry, .whole)))
    }
    guard status.isOpen else { return entries }
    if let encounter = task.encounter {
      let entry = SharedRow.Entry(id: id.text, at: task.clockStart ?? SharedRow.epoch, value: .string(kind.rawValue))
      entries.append(IndexEntry(key: Keys.openWork(encounter), place: .shared(entry, .whole)))
      if kind == .dispatch, let need = keyPart(task.need) {
        entries.append(
          IndexEntry(key: Keys.task(ofNeed: need, encounter: encounter), place: .exclusive(rule: 4)))
      }
    }
    guard let service = keyPart(task.service) else { return entries }
    for callsign in [task.lead].compactMap({ $0 }) + task.support {
      guard let callsign = keyPart(callsign) else { continue }
      let key = Keys.task(ofUnit: callsign, service: service)
      guard !entries.contains(where: { $0.key == key }) else { continue }
      entries.append(IndexEntry(key: key, place: .exclusive(rule: 1)))
    }
    guard status.isQueued else { return entries }
    let (rank, start) = (task.rank, task.clockStart ?? task.toldStart.latest)
    var whole = task
    // The row has no field for a label. An empty row makes a list read the Task, also in earlier releases.
    let isPlain = whole.writeOut() && rank != nil && task.clockStart != nil && task.label == nil
    let row = isPlain ? QueueItem(task, id).row : IndexEntry.untold
    switch kind {
    case .dispatch:
      entries.append(IndexEntry(key: Keys.dispatch(home, service, rank, start, id), place: .own(row)))
      if let deadline = task.deadline {
        entries.append(IndexEntry(key: Keys.breach(home, service, deadline, id), place: .own(row)))
      }
    case .callback:
      let due = task.deadline ?? start
      entries.append(IndexEntry(key: Keys.callback(home, service, rank, due, id), place: .own(row)))
    }
    return entries
  }
}

extension StoreContext {
  func queue(_ range: KeyRange, of nation: Nation, _ limit: Int) async throws(EncounterError) -> [QueueItem] {
    try await reading { () async throws(QuartetError) in
      try await listReader(of: nation).list(QueueItem.self, range, limit: limit).map(\.queued)
    }
  }
}

extension ListEntry<QueueItem> {
  var queued: QueueItem {
    var item = item
    item.written.value = row.revision
    return item
  }
}

/// The parts of the key of a row in a queue.
struct QueueKey {
  enum Order: String {
    case dispatch = "disp"
    case deadline = "due"
    case callback = "cas"
  }

  let order: Order
  let service: String
  let rank: Int?
  /// For the `dispatch` order, the time when the response clock started. For other orders, the time when the task is
  /// due.
  let time: Instant?

  init?(_ row: ListIndexRow) {
    let parts = row.key.parts
    guard parts.count > 3, let order = Order(rawValue: parts[1]), let service = keyPart(parts[3]),
      parts.count == (order == .deadline ? 6 : 7)
    else { return nil }
    self.order = order
    self.service = service
    rank = order == .deadline ? nil : Int(parts[4]).flatMap { (0...9).contains($0) ? $0 : nil }
    time = Instant(sortText: row.place)
  }

  var kind: R4.Task.Kind { order == .callback ? .callback : .dispatch }

  /// Returns true if the item's rank and time are consistent with this key.
  func fits(_ item: QueueItem) -> Bool {
    switch order {
    case .dispatch: rank == item.rank && time == item.clockStart
    case .deadline: (0...9).contains(item.rank) && time != nil && time == item.deadline
    case .callback: rank == item.rank && (item.deadline == nil ? time == item.clockStart : time == item.deadline)
    }
  }
}

extension QueueItem: ListItem {
  static var resourceType: String { R4.Task.type }

  init?(told row: ListIndexRow) {
    guard let item = row.json.flatMap({ QueueItem($0, home: row.nation) }), item.task == row.id, item.status.isQueued,
      QueueKey(row)?.fits(item) == true
    else { return nil }
    self = item.shortened
  }

  init?(_ id: ResourceID, resource: JSONValue) {
    guard let task = R4.Task(json: resource), task.kind != nil, task.status != nil, keyPart(task.service) != nil else {
      return nil
    }
    self = QueueItem(task, id).shortened
  }

  /// Returns true if the index row is not enough to show this item, so that the Task must be read too.
  ///
  /// The row lacks two details: a pending handover, and a callback's original deadline. They cannot be added, because
  /// the invariant checker of earlier releases rejects unknown fields. Both arise only after a task has been claimed,
  /// so a task that was never claimed needs no read.
  func needsResource(for row: ListIndexRow) -> Bool {
    guard let lease else { return false }
    return QueueKey(row)?.kind == .callback || lease.isHeld && BorderIntent.mayBeHolder(lease.holder)
  }

  /// Returns the item to show for a queue row that does not match its Task. The task stays in the list, even if it is
  /// corrupt, unless the Task shows that it has left this queue.
  static func stray(_ row: ListIndexRow, resource: JSONValue) -> QueueItem? {
    guard let key = QueueKey(row) else { return nil }
    guard let item = QueueItem(row.id, resource: resource), let task = R4.Task(json: resource) else {
      let isStart = key.order == .dispatch
      return QueueItem(
        damaged: row.id, rank: key.rank, clockStart: isStart ? key.time : nil, deadline: isStart ? nil : key.time)
    }
    return item.status.isQueued && task.kind == key.kind && task.service == key.service ? item : nil
  }

  private var shortened: QueueItem {
    var item = self
    item.priorityCode = priorityCode.shortened(to: TextLimit.code)
    item.label = label?.shortened(to: TextLimit.code)
    if let holder = lease?.holder { item.lease?.holder = holder.shortened(to: TextLimit.name) }
    return item
  }
}
