import QuartetBase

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
    let isPlain = whole.writeOut() && rank != nil && task.clockStart != nil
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

extension EncounterStore {
  func queue(
    _ range: KeyRange, of nation: Nation, _ limit: Int, _ timeout: Interval
  ) async throws(EncounterError) -> [QueueItem] {
    try await list(R4.Task.type, range, of: nation, timeout, limit: limit).compactMap {
      QueueItem(listed: $0, at: nation)
    }
  }
}

extension QueueItem {
  init?(listed row: ListedRow, at nation: Nation) {
    if let task = row.resource.flatMap({ R4.Task(json: $0) }) {
      self.init(task, row.id)
    } else {
      guard let json = row.json else { return nil }
      self.init(json, home: nation)
    }
  }
}
