package import QuartetBase
import QuartetJSON

/// A task as a queue shows it: no word about the patient.
public struct QueueItem: Hashable, Sendable, Encodable {
  public var task: ResourceID
  public var encounter: ResourceID?
  public var status: TaskStatus
  /// The nation's own code.
  public var priorityCode: String
  /// The common rank; 9 if the urgency is not known.
  public var rank: Int
  /// Since when it waits. If that is not known: the beginning of the day, month or year that is, or of 1970.
  public var clockStart: Instant
  public var deadline: Instant?
  /// See ``R4/Task/originalDeadline``.
  public var originalDeadline: Instant?
  /// Whether a callback that was put back had reached its ``deadline`` when the queue was read.
  public var isDueAgain = false
  /// Who has claimed it, under which number, until when.
  public var lease: Lease?
  /// Where the patient is now, if another place was told since the task was made.
  public var movedTo: ResourceID?
  /// Whether ``rank`` is what the task says.
  public var isRankKnown = true
  /// Whether ``clockStart`` is the exact time.
  public var isStartKnown = true
  /// Whether the task cannot be read. The item then has only what the key of its row tells. Somebody may still wait.
  public var isDamaged = false
  /// See ``R4/Task/label``.
  public var label: String?
  /// How often a callback was put back unanswered.
  package var failedAttempts = 0
  /// When its row was last written.
  package var written = Uncompared<Revision>()

  /// Whether the task has changed since, also in what an item does not show, such as the call's notes.
  package func hasChanged(since earlier: QueueItem) -> Bool { self != earlier || written.value != earlier.written.value }

  /// Stands in for a task that cannot be read.
  init(damaged id: ResourceID, rank: Int?, clockStart: Instant?, deadline: Instant?) {
    task = id
    status = .requested
    priorityCode = ""
    self.rank = rank ?? 9
    self.clockStart = clockStart ?? SharedRow.epoch
    self.deadline = deadline
    isRankKnown = rank != nil
    isStartKnown = clockStart != nil
    isDamaged = true
  }

  init(_ task: R4.Task, _ id: ResourceID) {
    self.task = id
    encounter = task.encounter
    status = task.status ?? .requested
    priorityCode = task.priorityCode ?? ""
    rank = task.rank ?? 9
    clockStart = task.clockStart ?? task.toldStart.earliest ?? SharedRow.epoch
    deadline = task.deadline
    originalDeadline = task.originalDeadline
    failedAttempts = task.failedAttempts
    label = task.label
    lease = task.lease
    movedTo = task.movedTo
    isRankKnown = task.rank != nil
    isStartKnown = task.clockStart != nil
  }

  var row: JSONValue {
    .object(present: [
      "task": .string(task.text), "encounter": encounter.map { .string($0.text) }, "status": .string(status.rawValue),
      "priority": .string(priorityCode), "rank": .integer(rank), "start": .integer(clockStart.milliseconds),
      "deadline": deadline.map { .integer($0.milliseconds) },
      "lease": lease.map {
        [.integer($0.number), .string($0.holder), .integer($0.until.milliseconds), .bool($0.isHeld)]
      },
      "moved": movedTo.map { .string($0.text) },
    ])
  }

  init?(_ row: JSONValue, home: Nation) {
    func instant(_ json: JSONValue?) -> Instant? { json?.int64.flatMap { Instant(milliseconds: $0) } }
    guard let task = row["task"]?.string.flatMap({ ResourceID($0, at: home) }),
      let status = row["status"]?.string.flatMap({ TaskStatus(rawValue: $0) }),
      let priorityCode = row["priority"]?.string, let rank = row["rank"]?.int64, let clockStart = instant(row["start"])
    else { return nil }
    self.task = task
    encounter = row["encounter"]?.string.flatMap { ResourceID($0, at: home) }
    self.status = status
    self.priorityCode = priorityCode
    self.rank = Int(rank)
    self.clockStart = clockStart
    deadline = instant(row["deadline"])
    movedTo = row["moved"]?.string.flatMap { ResourceID($0, at: home) }
    if let lease = row["lease"], let number = lease[0]?.uint64, let holder = lease[1]?.string,
      let until = instant(lease[2])
    {
      self.lease = Lease(number: number, holder: holder, until: until, isHeld: lease[3]?.bool ?? false)
    }
  }

  /// Whether a desk may claim it at `at`.
  public func isFree(at: Instant) -> Bool { !(lease?.isRunning(at: at) ?? false) }
  /// Whether it goes over a border: until that has ended, or for a minute, no desk may claim it.
  public var isBeingHandedOver: Bool { lease?.isHeld == true && lease?.intent != nil }
  /// Seconds until it should have been answered; negative when it is late.
  public func secondsToBreach(at: Instant) -> Int64? { deadline.map { $0.seconds(since: at) } }

  private enum CodingKeys: CodingKey {
    case task, encounter, status, priorityCode, rank, clockStart, deadline, originalDeadline, isDueAgain, lease
    case movedTo, isRankKnown, isStartKnown, isDamaged, label
  }
}
