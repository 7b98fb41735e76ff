import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica

/// Chooses the source and the revision that one keyspace is restored from.
///
/// The sources are ranked by how far they reach without a gap. Each in turn translates the point
/// into a revision, and the first that can restore its revision is chosen. If none can, the restore
/// is refused with the reason. Neither the number of a series nor a writer's clock decides.
struct KeyspaceSources {
  struct Choice {
    let source: any RowSource
    let revision: Revision
  }

  /// A digest that a writer or a survivor noted. The restored rows must give the same one.
  struct Witness {
    let name: String
    let digest: StateDigest
    /// It is nil for the survivors.
    let series: Series?
  }

  private static let unprovenGrowthMax: UInt64 = 1 << 32
  private static let unprovenRevisionMax: UInt64 = 1 << 40
  /// An idle writer makes a mark every minute.
  private static let markIntervalMax = Interval.seconds(90)

  let keyspace: String
  let series: [Series]
  let survivors: (any RowSource)?
  private let keys: [PrivateKey]
  /// It is false for a plan that needs only the rows from the point on.
  private let readsAllRows: Bool
  /// The sources in the order in which they are tried.
  private(set) var ranked: [any RowSource] = []

  init(_ keyspace: String, series: [Series], survivors: (any RowSource)?, keys: [PrivateKey], readsAllRows: Bool) {
    self.readsAllRows = readsAllRows
    self.keyspace = keyspace
    self.series = series
    self.survivors = survivors
    self.keys = keys
    rank()
  }

  /// The last revision that any source has had, even if the file with its rows is lost.
  var known: Revision {
    let complete = series.filter(\.hasCaughtUp)
    var revisions = complete.map(\.end) + ranked.map(\.outline.end)
    if complete.isEmpty {
      // No full copy is complete, but the labels still show how far the writers' states were.
      revisions += series.compactMap { $0.files.last?.label.header.revision }
    }
    return revisions.max() ?? .zero
  }

  /// The last revision that the old cluster is seen to have reached. It is above `known` if a writer
  /// had begun to back up more.
  var seen: Revision {
    let ofStates = series.compactMap { $0.files.last?.label.header.revision }
    let ofNames = series.flatMap(\.faults).map { Series.lastRevision(inName: $0.path) }
    return ([known] + series.map(\.end) + ofStates + ofNames).max() ?? .zero
  }

  /// The same as `known`, but a name or a mark counts only so far as a cluster could have got.
  /// Anybody who can write to the storage can put any number there.
  var believed: Revision {
    let proven = ranked.map(\.outline.end) + series.compactMap { $0.files.last?.label.header.revision }
    guard let last = proven.max() else { return min(known, Revision(Self.unprovenRevisionMax)) }
    return min(known, Revision(last.rawValue + Self.unprovenGrowthMax))
  }

  // MARK: Ranking the sources

  /// Puts the source that reaches furthest first, and among equals the survivors.
  private mutating func rank() {
    let usable = series.filter { !$0.files.isEmpty }
    let chains = usable.map { candidate in
      FileChain(candidate, standIns: usable.filter { $0 !== candidate }, keys: keys)
    }
    let ordered = chains.map { (chain: $0, merit: Self.merit(of: $0)) }.sorted { $0.merit > $1.merit }

    var sources: [any RowSource] = ordered.map(\.chain)
    if let survivors { sources.insert(survivors, at: 0) }
    ranked = sources.sorted { $0.outline.reach > $1.outline.reach }
  }

  /// Chains that reach equally far hold the same state. The better one opens with the keys, needs
  /// fewer stand-ins, and has less compacted history. The name only makes the choice repeatable.
  private static func merit(of chain: FileChain) -> (Int, Revision, Revision, SeriesName) {
    (chain.hasKeys ? 1 : 0, chain.series.reach, chain.outline.floor, chain.series.name)
  }

  // MARK: Choosing

  /// Chooses a source, and checks its files before any is restored. If one is damaged, it chooses
  /// again without that file, so that another writer's can stand in.
  mutating func choose(_ point: Restoring.Point) throws -> Choice {
    while true {
      let faultsBefore = faultCount
      let outcome = Result { try self.firstChoice(for: point) }

      switch outcome {
      case .success(let choice):
        // The furthest source is read too, for the time after the point.
        discardDamagedFiles(of: [choice.source] + ranked.prefix(1), readAfter: start(of: choice))
        // The comparison of sources reads earlier files. Its verdict is asked for later.
        if !readsAllRows { _ = try? disagreement(with: choice.source, through: choice.source.outline.reach) }
      case .failure:
        // The refusal must not offer a revision that damage has taken.
        discardDamagedFiles(of: ranked, readAfter: readsAllRows ? .zero : known)
      }

      guard faultCount > faultsBefore else { return try outcome.get() }
      rank()
    }
  }

  private var faultCount: Int { series.reduce(0) { $0 + $1.faults.count + $1.misindexed.count } }

  /// Returns the revision after which the sources must be read.
  func start(of choice: Choice) -> Revision {
    guard !readsAllRows, let chain = choice.source as? FileChain else { return .zero }
    return chain.start(beforeLastRowThrough: choice.revision)
  }

  /// Returns the first of the ranked sources that can restore `point`.
  private func firstChoice(for point: Restoring.Point) throws -> Choice {
    guard !ranked.isEmpty || !series.isEmpty else {
      throw ArchiveError(
        .notThere, "the sources have nothing of \(keyspace); --keyspace restores the others")
    }

    let known = known
    for source in ranked where source.outline.canRestoreAnything || point == .revision(.zero) {
      guard let revision = try revision(for: point, in: source, known: known) else { continue }
      guard source.outline.canRestore(revision) else { continue }

      if source.outline.hasSkipped(revision) {
        throw ArchiveError(
          .notThere,
          "\(keyspace) never had revision \(revision): an earlier restore has skipped it")
      }
      return Choice(source: source, revision: revision)
    }
    throw refusal(of: point)
  }

  /// Translates `point` into a revision, which `source` may or may not reach. Returns nil if the
  /// point is a time that the source cannot place.
  private func revision(
    for point: Restoring.Point, in source: any RowSource, known: Revision
  ) throws -> Revision? {
    switch point {
    case .end:
      // A source that stops before the known end is passed over. To accept a loss, the operator
      // must name a revision.
      return max(known, source.outline.reach)

    case .revision(let revision):
      return revision

    case .time(let time):
      guard let revision = try source.revision(at: time) else { return nil }
      // If the source ends before the time, the revisions that it lacks may be before the time
      // too. It must then reach the known end, unless its writer was still at work at that time.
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

  /// Checks the backup files of `sources`. For those that will not be read, it takes an index's word.
  private func discardDamagedFiles(of sources: [any RowSource], readAfter start: Revision) {
    for case let chain as FileChain in sources {
      for link in chain.links where link.file.label.through > start || !link.file.isIndexed {
        link.series.discardIfDamaged(link.file)
      }
    }
  }

  // MARK: Witnesses

  /// Returns the digests of all sources that the rows of `source` can be checked against, ascending
  /// by revision.
  func witnesses(for source: any RowSource) -> [Witness] {
    var witnesses = series.flatMap { one in
      one.digests.map { Witness(name: one.name.node, digest: $0, series: one) }
    }
    if let outline = survivors?.outline {
      witnesses += outline.digests.map { Witness(name: outline.name, digest: $0, series: nil) }
    }

    // Below the floor compaction has removed rows, so no digest can match there.
    let floor = source.outline.floor
    let comparable = witnesses.filter { $0.digest.revision >= floor }
    return comparable.sorted { $0.digest.revision < $1.digest.revision }
  }
}
