import QuartetBackup
import QuartetBase
import QuartetEncounters

/// What a run found when it compared the archive's directories with the inventory.
package struct ComparisonReport: Sendable {
  package var files: Int = 0
  /// The number of files that were read whole and have an intact copy.
  package var read: Int = 0
  /// The number of files that the inventory lacked, or listed with an earlier generation.
  package var adopted: Int = 0
  /// The files that the inventory listed with an earlier generation.
  package var superseded: [String] = []
  /// The number of lost files that an administrator has acknowledged.
  package var acknowledged: Int = 0
  /// The fault of each copy that was replaced from the other directory, or that would be in a dry run.
  package var repairs: [String] = []
  package var problems: [String] = []
  /// True if calls in the cluster may lack resources. Archiving them would hide that for good.
  package var blocksArchiving: Bool = false
}

/// Chooses the files that one run reads back. Files fall into 90 groups by their random names, and runs take the groups
/// in turn, so that new files cannot delay old ones.
struct ReadBackShare {
  static let groups: Int = 90
  /// A run takes several groups if that amounts to no more than about this many files.
  private static let filesMin: Int = 100

  let turns: Range<Int>

  init(turn: Int, files: Int) {
    turns = turn..<turn + max(1, Self.groups * Self.filesMin / max(files, Self.filesMin))
  }

  func contains(_ name: String) -> Bool {
    let group: Int = (Int(name.suffix(6), radix: 16) ?? 0) % Self.groups
    return turns.contains { $0 % Self.groups == group }
  }
}

/// The first step of an archive run. It compares both directories with the inventory, and repairs what it can.
///
/// A file is opened only if it is in the run's share, or if its listing differs from the inventory. After a restore,
/// the files since the earliest recovery point are also checked against the cluster.
struct InventoryComparison {
  private let cluster: RetentionClient
  /// Nil in a dry run.
  private let job: RetentionJob?
  private let storage: ArchiveStorage
  private var report: ComparisonReport = ComparisonReport()

  init(_ cluster: RetentionClient, _ job: RetentionJob?, _ storage: ArchiveStorage) {
    self.cluster = cluster
    self.job = job
    self.storage = storage
  }

  mutating func run(at now: Instant, progress: (ComparisonReport) -> Void) async throws -> ComparisonReport {
    let id: String = try await cluster.clusterID()
    var checkpoint: ComparisonCheckpoint = try await cluster.checkpoint()
    let isRestored: Bool = checkpoint.cluster != id
    let recalled: Set<String> = isRestored ? try await cluster.filesRecalled(since: checkpoint.day) : []
    var inventory: [String: InventoryEntry] = try await cluster.inventory()
    if checkpoint.day.isEmpty, !inventory.isEmpty { try await addFilesOfStubs(to: &inventory) }
    let share: ReadBackShare = ReadBackShare(turn: checkpoint.turn, files: inventory.count)

    try await storage.forEachName(including: inventory.keys) { name, copies in
      let day: String = ArchiveFile.day(of: name)
      if isRestored, day > checkpoint.day, !report.blocksArchiving {
        // Save the progress, because verifying many files may take longer than one run is allowed.
        checkpoint = ComparisonCheckpoint(day: day, turn: checkpoint.turn)
        try await job?.save(checkpoint)
      }
      let isUnverified: Bool = isRestored && (day >= checkpoint.day || recalled.contains(name))
      let listed: InventoryEntry? = inventory[name]
      let looksIntact: Bool =
        listed.map { !$0.needsCheck && $0.acknowledgement == nil && storage.matches(copies, $0) } ?? false
      report.files += 1
      guard isUnverified || !looksIntact || share.contains(name) else { return }
      try await examine(name, FileInspection(copies, listed: listed, in: storage), listed, isUnverified: isUnverified)
      progress(report)
    }
    if !report.blocksArchiving { checkpoint = ComparisonCheckpoint(cluster: id, day: ArchiveFile.day(of: "\(now)")) }
    checkpoint.turn = share.turns.upperBound
    try await job?.save(checkpoint)
    return report
  }

  /// Adds the files that stubs name. Only the stubs know of a file that was lost before the cluster had an inventory.
  private func addFilesOfStubs(to inventory: inout [String: InventoryEntry]) async throws {
    var names: Set<String> = []
    try await cluster.scanStubs { names.formUnion($0.map(\.file)) }
    let unlisted: [String] = names.filter { inventory[$0] == nil && ArchiveFile.isName($0) }
    for name in unlisted { inventory[name] = .unknown }
    try await job?.apply(
      unlisted.map { [.set(RetentionJobKeys.inventory($0, in: .england), InventoryEntry.unknown.value)] })
  }

  private mutating func examine(_ name: String, _ found: FileInspection, _ listed: InventoryEntry?, isUnverified: Bool)
    async throws
  {
    report.problems += found.outdatedProblems
    guard let source = found.intact.first else {
      return try await noteLoss(of: name, found, listed, isUnverified: isUnverified)
    }
    report.read += 1
    var entry: InventoryEntry = source.entry
    guard isUnverified || entry != listed || !found.faults.isEmpty || !storage.hasKey(for: source) else { return }

    var problems: [String] = []
    var nations: Set<Nation> = []
    do {
      let contents: ArchiveContents = try storage.decrypt(source)
      let check: ContentCheck = try await ContentCheck(contents, named: name, in: cluster)
      nations = contents.nations
      problems = check.problems(in: source.file)
      if !check.incomplete.isEmpty { report.blocksArchiving = true }
      if check.erased.isEmpty { problems += try await repair(found, from: source) }
    } catch let error as ArchiveError {
      problems = ["\(error)"]
      if isUnverified { report.blocksArchiving = true }
    }
    report.problems += problems
    entry.needsCheck = !problems.isEmpty
    if entry.generation != listed?.generation { report.adopted += 1 }
    if let listed, listed.generation > 0, listed.generation < entry.generation { report.superseded.append(name) }
    try await job?.record(entry, of: name, alsoIn: nations)
  }

  /// Handles a file that has no intact copy.
  private mutating func noteLoss(
    of name: String, _ found: FileInspection, _ listed: InventoryEntry?, isUnverified: Bool
  )
    async throws
  {
    guard var entry = listed else {
      report.problems += found.faults.map {
        "\($0.error). The inventory does not list it: see 'Verify and repair' in ARCHIVE.md"
      }
      return
    }
    guard entry.acknowledgement == nil else { return report.acknowledged += 1 }
    let causes: String =
      found.faults.isEmpty ? "it is missing" : found.faults.map { "\($0.error)" }.joined(separator: "; ")
    report.problems.append(
      "neither directory has an intact copy of the file '\(name)' (\(causes)): "
        + "follow 'A file is lost' in ARCHIVE.md today, while the history may still hold its calls")
    if isUnverified { report.blocksArchiving = true }
    entry.needsCheck = true
    try await job?.record(entry, of: name)
  }

  /// Replaces the missing and corrupt copies. Returns a message for each fault that remains.
  private mutating func repair(_ found: FileInspection, from source: ArchiveStorage.AuthenticCopy) async throws
    -> [String]
  {
    guard !found.hasUnreadableSuccessor else {
      return found.faults.map {
        "\($0.error). Nothing was copied, because the file's latest generation cannot be read: see 'Verify and repair' in ARCHIVE.md"
      }
    }
    var problems: [String] = []
    for (file, fault) in found.faults {
      guard !fault.isReadFailure else {
        problems.append("\(fault). Check that supplier's storage")
        continue
      }
      do {
        // Stop if an erasure has taken over, because it may just have deleted this generation.
        try await job?.requireFence()
        if job != nil { try storage.repair(file, from: source) }
        report.repairs.append("\(fault)")
      } catch let error as ArchiveError {
        problems.append("\(fault), and the repair failed (\(error)): replace it with '\(source.file.path)'")
      }
    }
    return problems
  }
}
