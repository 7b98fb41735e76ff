public import QuartetBase

/// Something that the store's rules do not allow. It names resources and rows, never what is in them.
public struct CheckFault: Hashable, Sendable, CustomStringConvertible {
  /// Of the rules listed at ``rules``.
  public var rule: Int
  public var nation: Nation
  public var message: String
  /// Resources concerned, as `Type/id`, and requests, as `request/…`.
  public var about: [String]
  /// Whether it may be the trace of something under way, or of a process that died: worth a look, no harm yet.
  public var isNote: Bool

  public init(rule: Int, nation: Nation, _ message: String, about: [String], isNote: Bool = false) {
    self.rule = rule
    self.nation = nation
    self.message = message
    self.about = about.map { $0.shortened(to: TextLimit.name) }
    self.isNote = isNote
  }

  public var description: String {
    "\(isNote ? "note" : "fault") of rule \(rule) in \(nation): \(message)"
      + (about.isEmpty ? "" : " [\(about.joined(separator: ", "))]")
  }

  /// What each rule asks.
  public static let rules: [(rule: Int, says: String)] = [
    (1, "a unit is on one task at most, and a task has one leading unit at most"),
    (2, "a slot has one booked appointment at most, and is busy exactly when it has one"),
    (3, "a prescription's number is used once"),
    (4, "an encounter has one open task for each need, and a task is in its queue exactly while it is waiting"),
    (5, "versions are 1, 2, 3 without gaps, history never shrinks, and every version is as it was written"),
    (6, "every status change is a valid transition, and each resource meets the requirements of its status"),
    (7, "a queue item has one claim at a time, and claim numbers increase"),
    (
      8,
      "only a downgrade lowers a task's priority, waiting times are never reset, and a repeat caller reaches a clinician"
    ),
    (9, "every version was written by a request that has a record, and each record lists what its request wrote"),
    (10, "a verified number has one active patient"),
    (11, "every reference points to a stored resource or to an external system"),
    (12, "every organisation that must be informed has a message"),
    (15, "every index row matches the stored resources"),
  ]
}

/// What a check found.
public struct CheckReport: Hashable, Sendable {
  /// In order of rule and nation. At most ``limit``; ``faultCount`` and ``noteCount`` count all.
  public var faults: [CheckFault] = []
  public var faultCount = 0
  public var noteCount = 0
  public var resources = 0
  public var versions = 0
  public var requests = 0
  public var rows = 0
  /// Requests over a border that are under way, or whose callers died half way: ``EncounterStore/settle(_:by:at:timeout:)``
  /// ends those that are due. Each may be found in two resources.
  public var unfinished: [Unfinished] = []
  /// Of requests over a border that were broken off: those that the check completed, and those that it took back.
  public var completed = 0
  public var takenBack = 0
  /// At which the check of each keyspace began. Every row was checked as of this revision or a later one.
  public var revisions: [PatientsFound.KeyspaceRevision] = []

  public static let limit = 1_000

  public var isClean: Bool { faultCount == 0 }

  mutating func add(_ fault: CheckFault) {
    if fault.isNote { noteCount += 1 } else { faultCount += 1 }
    if faults.count < Self.limit { faults.append(fault) }
  }
}
