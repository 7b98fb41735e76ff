import QuartetBase
import QuartetJSON

/// A pending change to a task in another nation, which the requesting transaction cannot write directly.
///
/// The transaction instead stores the change on a task in its own nation, called the holder, so that the change
/// survives a crash of the caller. The holder is usually the original task, which ended when it was handed over.
///
/// ``SyncTask`` later applies the change to the target task, and records the change's sequence number there, so that it
/// is applied only once. Otherwise an old request for a higher priority could be applied again after somebody had
/// lowered the priority.
struct PendingTaskChange: Hashable, Sendable {
  /// The task to change. If that task has since been handed over, the change applies to its successor.
  var target: ResourceID
  /// Orders the changes that are stored on one task. This is a timestamp rather than a counter, so that it keeps
  /// increasing after that task's nation is restored from a backup.
  var sequence: Instant
  var request: Identifier
  /// The requested priority. Nil if the change is an amendment, whose details are read from the call.
  var priority: Priority?
  var reason: String?

  fileprivate static let url: String = Vocabulary.extensionBase + "requested-change"
  fileprivate static let appliedURL: String = Vocabulary.extensionBase + "applied-changes"

  fileprivate func supersedes(_ earlier: PendingTaskChange) -> Bool {
    guard target == earlier.target else { return false }
    guard let priority, let other = earlier.priority else { return priority == earlier.priority }
    return priority.rank <= other.rank
  }

  fileprivate var json: JSONValue {
    var parts: [JSONValue] = [
      ["url": "task", "valueId": .string(target.text)],
      ["url": "sequence", "valueInstant": .instant(sequence)],
      ["url": "request", "valueString": .string(request.hex)],
    ]
    if let priority {
      parts.append(["url": "priority", "valueCodeableConcept": .concept(priority.system, priority.code)])
    }
    if let reason { parts.append(["url": "reason", "valueString": .string(reason)]) }
    return ["url": .string(Self.url), "extension": .array(parts)]
  }
}

extension PendingTaskChange {
  fileprivate init?(_ json: JSONValue) {
    guard let target = json.extension("task")?["valueId"]?.string.flatMap({ ResourceID($0) }),
      let sequence = json.extension("sequence")?["valueInstant"]?.instant,
      let request = json.extension("request")?["valueString"]?.string.flatMap({ Identifier($0) })
    else { return nil }
    self.init(
      target: target, sequence: sequence, request: request,
      priority: json.extension("priority")?["valueCodeableConcept"]?.statedPriority,
      reason: json.extension("reason")?["valueString"]?.string)
  }
}

extension R4.Task {
  /// The changes that this task stores on behalf of other tasks, oldest first.
  var requestedChanges: [PendingTaskChange] {
    json.extensions(PendingTaskChange.url).compactMap { PendingTaskChange($0) }
  }

  /// Records which ``PendingTaskChange``s this task has already received. The key is the task on which the changes are
  /// stored, and the value is the sequence number of the last one applied.
  var appliedChanges: [ResourceID: Instant] {
    get {
      json.extensions(PendingTaskChange.appliedURL).reduce(into: [:]) { applied, entry in
        guard let holder = entry.extension("task")?["valueId"]?.string.flatMap({ ResourceID($0) }) else { return }
        applied[holder] = entry.extension("sequence")?["valueInstant"]?.instant
      }
    }
    set {
      let entries: [JSONValue] = newValue.sorted { $0.key < $1.key }.map { holder, sequence in
        let parts: JSONValue = [
          ["url": "task", "valueId": .string(holder.text)], ["url": "sequence", "valueInstant": .instant(sequence)],
        ]
        return ["url": .string(PendingTaskChange.appliedURL), "extension": parts]
      }
      json.setExtensions(PendingTaskChange.appliedURL, to: entries)
    }
  }
}

extension DecisionView {
  /// Records a change that the task `target` must receive. A transaction cannot write to `target`'s nation, so the
  /// change is stored on `holder`, a task of this nation, from which ``SyncTask`` later copies it.
  mutating func requestChange(of target: ResourceID, to priority: Priority?, reason: String?, on holder: ResourceID)
    throws(DecisionStop)
  {
    guard let loaded = try loadUnlessDamaged(R4.Task.self, holder) else { return }
    var task: R4.Task = loaded.resource
    let earlier: [PendingTaskChange] = task.requestedChanges
    let change = PendingTaskChange(
      target: target, sequence: max(now, earlier.last?.sequence.adding(milliseconds: 1) ?? now), request: request.id,
      priority: priority, reason: reason?.unlessBlank)
    let kept: [PendingTaskChange] = earlier.filter { !change.supersedes($0) }
    task.json.setExtensions(PendingTaskChange.url, to: (kept + [change]).map(\.json))
    try update(loaded, task)
  }
}

extension JSONValue {
  fileprivate func extensions(_ url: String) -> [JSONValue] {
    elements("extension").filter { $0["url"]?.string == url }
  }

  fileprivate mutating func setExtensions(_ url: String, to entries: [JSONValue]) {
    setMember("extension", to: .array(elements("extension").filter { $0["url"]?.string != url } + entries))
  }
}
