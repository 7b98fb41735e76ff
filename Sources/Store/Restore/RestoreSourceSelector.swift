import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica

/// Chooses the source and the revision that one keyspace is restored from.
///
/// The sources are ranked by the last revision that they hold without a gap. Each in turn translates the recovery point
/// into a revision, and the first that can restore that revision is chosen. If none can, the restore fails with the
/// reason. Series numbers and writers' clocks do not decide which source is the most recent.
struct RestoreSourceSelector {
  struct SelectedSource {
    let source: any RestoreSource
    let revision: Revision
  }

  /// A state digest that a backup writer or a surviving node recorded. The restored rows must produce the same digest.
  struct RecordedDigest {
    let name: String
    let digest: StateDigest
    /// The series that recorded the digest, or nil if it comes from a surviving node.
    let series: BackupSeries?
  }

  private static let unprovenGrowthMax: UInt64 = 1 << 32
  private static let unprovenRevisionMax: UInt64 = 1 << 40
  /// The longest expected gap between a running writer's marks (progress files). An idle writer writes one every
  /// minute.
  private static let markIntervalMax = Interval.seconds(90)

  let keyspace: String
  let series: [BackupSeries]
  let survivors: (any RestoreSource)?
  private let keys: [PrivateKey]
  /// False for a dry run that needs only the rows from the recovery point onwards.
  private let readsAllRows: Bool
  /// The sources in the order in which they are tried.
  private(set) var ranked: [any RestoreSource] = []

  init(
    _ keyspace: String, series: [BackupSeries], survivors: (any RestoreSource)?, keys: [PrivateKey], readsAllRows: Bool
  ) {
    self.readsAllRows = readsAllRows
    self.keyspace = keyspace
    self.series = series
    self.survivors = survivors
    self.keys = keys
    rank()
  }

  /// The last revision that any source is known to have held, even if the file with its rows has since been lost.
  var known: Revision {
    let complete = series.filter(\.hasCaughtUp)
    var revisions = complete.map(\.end) + ranked.map(\.outline.end)
    if complete.isEmpty {
      // No full copy is complete, so use the revisions that the writers' nodes had reached, as recorded in the file
      // labels.
      revisions += series.compactMap { $0.files.last?.label.header.revision }
    }
    return revisions.max() ?? .zero
  }

  /// The highest revision that the old cluster is known to have reached. It exceeds `known` if a writer had started,
  /// but not finished, backing up later revisions.
  var seen: Revision {
    let ofStates = series.compactMap { $0.files.last?.label.header.revision }
    let ofNames = series.flatMap(\.faults).map { BackupSeries.lastRevision(inName: $0.path) }
    return ([known] + series.map(\.end) + ofStates + ofNames).max() ?? .zero
  }

  /// The last revision that any source claims (`known`), capped at a value that the cluster could plausibly have
  /// reached. The cap is needed because `known` comes partly from file names and progress files, which anybody who can
  /// write to the storage can forge.
  var plausibleLastRevision: Revision {
    let proven = ranked.map(\.outline.end) + series.compactMap { $0.files.last?.label.header.revision }
    guard let last = proven.max() else { return min(known, Revision(Self.unprovenRevisionMax)) }
    return min(known, Revision(last.rawValue + Self.unprovenGrowthMax))
  }

  // MARK: Ranking the sources

  /// Sorts the sources by their last restorable revision, highest first. In a tie, the surviving nodes come first.
  private mutating func rank() {
    let usable = series.filter { !$0.files.isEmpty }
    let chains = usable.map { candidate in
      BackupFileChain(candidate, standIns: usable.filter { $0 !== candidate }, keys: keys)
    }
    let ordered = chains.map { (chain: $0, merit: Self.merit(of: $0)) }.sorted { $0.merit > $1.merit }

    var sources: [any RestoreSource] = ordered.map(\.chain)
    if let survivors { sources.insert(survivors, at: 0) }
    ranked = sources.sorted { $0.outline.reach > $1.outline.reach }
  }

  /// The tie-breaker for chains of backup files that end at the same revision, and so hold the same state. It prefers a
  /// chain that the given private keys can decrypt, then one that borrows fewer revisions from other series, then one
  /// that is compacted further. The series name only makes the choice deterministic.
  private static func merit(of chain: BackupFileChain) -> (Int, Revision, Revision, SeriesName) {
    (chain.hasKeys ? 1 : 0, chain.series.reach, chain.outline.floor, chain.series.name)
  }

  // MARK: Choosing

  /// Chooses a source, and verifies its files before restoring any. If one is corrupt, it chooses again without that
  /// file, so that another writer's file can replace it.
  mutating func choose(_ point: RestoreJob.RequestedRecoveryPoint) throws -> SelectedSource {
    while true {
      let faultsBefore = faultCount
      let outcome = Result { try self.firstChoice(for: point) }

      switch outcome {
      case .success(let choice):
        // Also verify the top-ranked source, which is read for the changes after the recovery point.
        discardDamagedFiles(of: [choice.source] + ranked.prefix(1), readAfter: start(of: choice))
        // `disagreement` reads some early files that the check above skipped. Call it here so that a corrupt one is
        // found while another source can still be chosen. Ignore the result, because the caller repeats the comparison
        // later.
        if !readsAllRows { _ = try? disagreement(with: choice.source, through: choice.source.outline.reach) }
      case .failure:
        // Verify the files before failing, so that the error does not suggest a revision that is in a corrupt file.
        discardDamagedFiles(of: ranked, readAfter: readsAllRows ? .zero : known)
      }

      guard faultCount > faultsBefore else { return try outcome.get() }
      rank()
    }
  }

  private var faultCount: Int { series.reduce(0) { $0 + $1.faults.count + $1.misindexed.count } }

  /// Returns the revision after which reading starts. It is zero, except in a dry run from backups, which can skip
  /// ahead to just before the recovery point.
  func start(of choice: SelectedSource) -> Revision {
    guard !readsAllRows, let chain = choice.source as? BackupFileChain else { return .zero }
    return chain.start(beforeLastRowThrough: choice.revision)
  }

  /// Returns the first of the ranked sources that can restore `point`.
  private func firstChoice(for point: RestoreJob.RequestedRecoveryPoint) throws -> SelectedSource {
    guard !ranked.isEmpty || !series.isEmpty else {
      throw ArchiveError(
        .notThere, "the sources have no data for \(keyspace); use --keyspace to restore the others")
    }

    let known = known
    for source in ranked where source.outline.canRestoreAnything || point == .revision(.zero) {
      guard let revision = try revision(for: point, in: source, known: known) else { continue }
      guard source.outline.canRestore(revision) else { continue }

      if source.outline.hasSkipped(revision) {
        throw ArchiveError(
          .notThere,
          "\(keyspace) never had revision \(revision): an earlier restore left a gap in the revision numbers")
      }
      return SelectedSource(source: source, revision: revision)
    }
    throw refusal(of: point)
  }

  /// Translates `point` into a revision, which `source` may not be able to restore. Returns nil if `point` is a time
  /// that the source cannot map to a revision.
  private func revision(
    for point: RestoreJob.RequestedRecoveryPoint, in source: any RestoreSource, known: Revision
  ) throws -> Revision? {
    switch point {
    case .end:
      // Return the last revision known from any source, even if this source ends earlier. The caller then rejects this
      // source instead of silently losing data. To accept data loss, the operator must name a revision with `--at`.
      return max(known, source.outline.reach)

    case .revision(let revision):
      return revision

    case .time(let time):
      guard let revision = try source.revision(at: time) else { return nil }
      // A source that has no row after `time` is ambiguous: either the keyspace was idle, or the source stops too
      // early. Accept its last revision only if its backup writer was still up to date around `time` and no later files
      // are lost. Otherwise return the last revision known from any source, so that the caller rejects a source that
      // ends earlier.
      let endsBeforeTime = revision == source.outline.reach
      let watchedUntil = source.outline.claimedAsOf.milliseconds + Self.markIntervalMax.milliseconds
      let coversTime = time.milliseconds <= watchedUntil && !hasLostFiles(after: revision)
      return endsBeforeTime && !coversTime ? known : revision
    }
  }

  /// Returns true if the next revision was in a file that is gone, and not merely compacted.
  private func hasLostFiles(after revision: Revision) -> Bool {
    series.contains { one in one.gaps.contains { $0.upperBound > revision && one.floor <= revision } }
  }

  /// Verifies the backup files of `sources`, and drops the corrupt ones. It skips indexed files that end at or before
  /// `start`, which will not be read.
  private func discardDamagedFiles(of sources: [any RestoreSource], readAfter start: Revision) {
    for case let chain as BackupFileChain in sources {
      for link in chain.links where link.file.label.through > start || !link.file.isIndexed {
        link.series.discardIfDamaged(link.file)
      }
    }
  }

  // MARK: Recorded digests

  /// Returns the digests of all sources that the rows of `source` can be checked against, ascending
  /// by revision.
  func witnesses(for source: any RestoreSource) -> [RecordedDigest] {
    var witnesses = series.flatMap { one in
      one.digests.map { RecordedDigest(name: one.name.node, digest: $0, series: one) }
    }
    if let outline = survivors?.outline {
      witnesses += outline.digests.map { RecordedDigest(name: outline.name, digest: $0, series: nil) }
    }

    // Skip digests from before the oldest restorable revision. Compaction has removed rows there, so they cannot be
    // checked.
    let floor = source.outline.floor
    let comparable = witnesses.filter { $0.digest.revision >= floor }
    return comparable.sorted { $0.digest.revision < $1.digest.revision }
  }
}
