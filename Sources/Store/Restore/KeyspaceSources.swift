import QuartetArchive
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica

/// Chooses what one keyspace is restored from.
struct KeyspaceSources {
  let keyspace: String
  private let series: [Series]
  private let survivors: (any RowSource)?
  private let keys: [PrivateKey]
  /// The furthest first.
  private(set) var all: [any RowSource] = []

  init(_ keyspace: String, series: [Series], survivors: (any RowSource)?, keys: [PrivateKey]) {
    (self.keyspace, self.series, self.survivors, self.keys) = (keyspace, series, survivors, keys)
    rank()
  }

  private mutating func rank() {
    let current = series.current
    let usable = series.filter { one in
      // An older series that goes further than its writer's current one holds a history that was given up.
      !current.contains { $0.name.writer == one.name.writer && $0.name > one.name && $0.end < one.end }
    }
    let chains = usable.sorted { $0.name.number > $1.name.number }.map { one in
      FileChain(one, others: current.filter { $0.name.writer != one.name.writer || $0.name == one.name }, keys: keys)
    }
    all = ((survivors.map { [$0] } ?? []) + chains).sorted { $0.outline.reach > $1.outline.reach }
  }

  /// The last revision that anybody is known to have had.
  var known: Revision {
    let headers = series.current.isEmpty ? series.compactMap { $0.files.last?.label.header.revision } : []
    return (series.current.map(\.end) + all.map(\.outline.end) + headers).max() ?? .zero
  }

  /// What the restored rows are checked against: each writer's digests, and the survivors'.
  func witnesses(besides source: any RowSource) -> [(name: String, digest: StateDigest)] {
    let own = (source as? FileChain)?.series.name.writer
    let others = series.current.filter { $0.name.writer != own }.map {
      ($0.name.node, $0.files.flatMap(\.label.digests))
    }
    let outlines = [source.outline] + (own == nil ? [] : survivors.map { [$0.outline] } ?? [])
    return (outlines.map { ($0.name, $0.digests) } + others).flatMap { name, digests in digests.map { (name, $0) } }
      .filter { $0.1.revision >= source.outline.floor }.sorted { $0.1.revision < $1.1.revision }
  }

  /// Every file that will be read is checked first, so that another writer's can stand in for a damaged one.
  mutating func choose(_ point: Restoring.Point) throws -> (source: any RowSource, point: Revision) {
    while true {
      let choice = Result { try self.choice(for: point) }
      // The search for a time reads one file, which may be a damaged one.
      let needed = (try? choice.get()).map { [$0.source] + all.prefix(1) } ?? all
      let damaged = needed.compactMap { $0 as? FileChain }.flatMap(\.links).filter { !$0.series.isIntact($0.file) }
      guard !damaged.isEmpty else { return try choice.get() }
      rank()
    }
  }

  private func choice(for point: Restoring.Point) throws -> (source: any RowSource, point: Revision) {
    guard !all.isEmpty else {
      throw ArchiveError(.notThere, "the sources have nothing of \(keyspace); --keyspace restores the others")
    }
    let known = known
    for source in all {
      let outline = source.outline
      let wanted: Revision?
      switch point {
      case .end: wanted = max(known, outline.reach)
      case .revision(let revision): wanted = revision
      case .time(let time): wanted = try source.revision(at: time).map { $0 == outline.reach ? known : $0 }
      }
      guard let wanted, wanted >= outline.floor, wanted <= outline.reach else { continue }
      guard outline.header?.skipped.contains(where: { $0.contains(wanted) }) != true else {
        throw ArchiveError(.notThere, "\(keyspace) never had revision \(wanted): an earlier restore has skipped it")
      }
      return (source, wanted)
    }
    throw refusal(of: point)
  }

  private func refusal(of point: Restoring.Point) -> ArchiveError {
    let whole = all.map(\.outline).filter { $0.floor <= $0.reach && $0.reach > .zero }
    let (floor, reach) = (whole.map(\.floor).min() ?? .zero, whole.map(\.reach).max() ?? .zero)
    if case .revision(let wanted) = point, wanted > known || (wanted <= reach) {
      return ArchiveError(
        .notThere, "\(keyspace) can be restored to the revisions \(floor) to \(reach), not to \(wanted)")
    }
    if case .time(let time) = point, !whole.isEmpty,
      reach >= known || series.allSatisfy({ $0.earliest?.milliseconds ?? 0 > time.milliseconds })
    {
      return ArchiveError(
        .notThere,
        "the state of \(keyspace) at \(UTCText.time(time)) is not known: it is compacted, or its rows have no times. "
          + "'quartet backup list' shows the earliest time; --at takes the revisions \(floor) to \(reach)")
    }
    let faults = series.flatMap(\.faults).filter { Series.lastRevision(inName: $0.path) > reach }.map(\.error)
    let cause =
      faults.last?.description
      ?? (series.current.isEmpty
        ? "its first full copy is not complete" : "the file with revision \(reach.rawValue + 1) is missing")
    return ArchiveError(
      faults.last?.code ?? .gap,
      "\(keyspace) cannot be restored \(whole.isEmpty ? "at all" : "beyond revision \(reach) of \(known)"): \(cause). "
        + "Add another writer's repository\(whole.isEmpty ? "" : ", or give --at \(keyspace):\(reach)")")
  }
}
