import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Tracks an import's progress, so that an interrupted run can resume from a checkpoint.
///
/// Batches finish out of order. A checkpoint is only released once every resource up to its position has been stored or
/// rejected. A position is a resource's sequence number in the order of writing, which depends only on the inputs.
struct ImportCheckpointTracker {
  /// A checkpoint from which an import can resume.
  struct ResumeCheckpoint: Hashable {
    /// The number of resources processed up to this checkpoint.
    var order = 0
    /// How many of those resources were sent to the cluster, and how many were rejected.
    var accepted = 0
    var refused = 0
    /// The last resource written in each nation. If one is missing on resuming, the cluster was rolled back, and the
    /// checkpoint is ignored.
    var witnesses: [Nation: String] = [:]
  }

  private(set) var now = ResumeCheckpoint()
  private var marks: [ResumeCheckpoint] = []
  /// Maps each batch that is being filled or is in flight to the position of its first item.
  private var open: [Int: Int] = [:]
  private var refusedByStore: [(order: Int, reference: String)] = []
  /// The number of rejections by the cluster that checkpoints have accounted for so far.
  private var settledRefusals = 0
  private static let spacing = 512

  init(from mark: ResumeCheckpoint = ResumeCheckpoint()) { now = mark }

  /// True if a checkpoint can be taken at the current position, which is the case every `spacing` resources.
  ///
  /// Batches must end here, so that a run that resumes from here builds the same batches with the same request ids. The
  /// cluster then recognises a batch that it has already stored and skips it. Storing it again could overwrite changes
  /// that others have made since.
  var isAtMark: Bool { now.order > 0 && now.order % Self.spacing == 0 }

  mutating func step() {
    if isAtMark { marks.append(now) }
    now.order += 1
  }

  mutating func accept(_ item: ImportItem, batch: Int) {
    now.accepted += 1
    if let nation = item.record.home { now.witnesses[nation] = item.reference }
    if open[batch] == nil { open[batch] = item.position }
  }

  mutating func refuse() { now.refused += 1 }

  mutating func close(batch: Int, refused: [(order: Int, reference: String)]) {
    open[batch] = nil
    refusedByStore += refused
  }

  /// Returns the latest checkpoint before which all batches have finished, or nil if there is no new one.
  mutating func settled() -> ResumeCheckpoint? {
    let first = open.values.min() ?? .max
    guard let place = marks.lastIndex(where: { $0.order < first }) else { return nil }
    var mark = marks[place]
    marks.removeSubrange(...place)
    let refused = refusedByStore.filter { $0.order <= mark.order }
    refusedByStore.removeAll { $0.order <= mark.order }
    settledRefusals += refused.count
    mark.accepted -= settledRefusals
    mark.refused += settledRefusals
    let lost = Set(refused.map(\.reference))
    mark.witnesses = mark.witnesses.filter { !lost.contains($0.value) }
    return mark
  }
}

extension ImportCheckpointTracker.ResumeCheckpoint {
  /// Serialises the checkpoint.
  /// - Parameter run: the run's id, from which request ids are derived under `--replace`.
  func bytes(run: Identifier) -> [UInt8] {
    let seen = Nation.allCases.compactMap { nation in
      witnesses[nation].map { JSONMember(nation.description, .string($0)) }
    }
    let json: JSONValue = [
      "stored_up_to": .integer(order), "accepted": .integer(accepted), "refused": .integer(refused),
      "witnesses": .object(seen), "run": .string(run.description),
    ]
    return json.serialized()
  }

  /// The valid range of a stored counter. A resumed import keeps adding to it, so it must be far from overflow.
  private static let counts: Range<Int64> = 0..<1 << 48

  static func read(_ bytes: [UInt8]) -> (mark: ImportCheckpointTracker.ResumeCheckpoint, run: Identifier)? {
    guard let json = try? JSONValue(parsing: bytes), let order = json["stored_up_to"]?.int64,
      let accepted = json["accepted"]?.int64, let refused = json["refused"]?.int64,
      [order, accepted, refused].allSatisfy(counts.contains),
      let run = json["run"]?.string.flatMap({ Identifier($0) })
    else { return nil }
    var mark = ImportCheckpointTracker.ResumeCheckpoint(
      order: Int(order), accepted: Int(accepted), refused: Int(refused))
    for member in json["witnesses"]?.members ?? [] {
      guard let nation = Nation(member.name), let reference = member.value.string else { return nil }
      mark.witnesses[nation] = reference
    }
    return (mark, run)
  }
}
