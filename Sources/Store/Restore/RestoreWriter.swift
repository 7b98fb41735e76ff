import QuartetBase
import QuartetModel
import QuartetStorage

/// Adds the restore's own rows to a restored state, and completes its file.
final class RestoreWriter {
  let file: RestoredStateFile
  /// The revision of the last row that was added.
  private(set) var revision: Revision
  /// Compaction had removed rows up to this revision.
  var floor: Revision = .zero
  private let stamp: Stamp

  init(_ file: RestoredStateFile, after revision: Revision, at time: WallTime) {
    self.file = file
    self.revision = revision
    stamp = Stamp(time: time, writer: ProvenWriter(name: StateRow.restoreWriter))
  }

  /// Writes rows in one new revision. A nil value deletes the key.
  func write(_ rows: [(key: Key, value: Value?)]) throws(StorageError) {
    revision = Revision(revision.rawValue + 1)
    for (ordinal, (key, value)) in rows.enumerated() {
      let previous = value == nil ? nil : try file.head(key)
      try file.add(
        StateRow(
          revision: revision, ordinal: .init(ordinal), key: key, value: value,
          createRevision: value == nil ? .zero : previous?.createRevision ?? revision,
          version: value == nil ? 0 : (previous?.version ?? 0) + 1, stamp: stamp))
    }
  }

  /// Writes those of the rows whose keys are not in use.
  func add(_ rows: RestoreJob.Rows) throws {
    let missing: RestoreJob.Rows = try rows.filter { try file.head($0.key) == nil }
    if !missing.isEmpty { try write(missing.map { ($0.key, $0.value) }) }
  }

  func finish() throws(StorageError) {
    file.header.base = revision.rawValue
    try file.finish(floor: floor)
  }
}
