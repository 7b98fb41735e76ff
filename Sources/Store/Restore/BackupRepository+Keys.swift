import QuartetBackup
import QuartetBase
package import QuartetNetwork

/// Finds writers that have missed a rotation of the backup key. The labels name each file's keys, so no key is needed.
extension BackupRepository {
  /// The keys to which one writer encrypted its newest file of one keyspace.
  private struct KeysInUse {
    let writer: SeriesName
    let keyspace: String
    let keys: Set<Digest>
    /// When the writer last wrote a file or a mark (progress file).
    let written: WallTime

    var text: String { keys.map(\.short).sorted().joined(separator: " and ") }
  }

  /// Returns a warning for each writer whose newest backups are encrypted to another key than those of another writer,
  /// or than `newestKey`. A writer that had stopped before the other key came into use is not to blame, and is skipped.
  package func keyWarnings(newestKey: PrivateKey? = nil) -> [String] {
    let all: [KeysInUse] = keyspaces.flatMap(keysInUse)
    let advice: String = "See 'Rotate the backup key' in BACKUP.md"
    var warnings: [String] = []

    if let newest = newestKey?.keyHash {
      // A nation may have a key of its own, so it is enough that the key decrypts one of the writer's keyspaces.
      let since: WallTime = firstUse(of: [newest])
      let byWriter: [String: [KeysInUse]] = Dictionary(grouping: all, by: \.writer.writer)
      for uses in byWriter.values where !uses.contains(where: { $0.keys.contains(newest) }) {
        guard let use = uses.last, uses.contains(where: { $0.written.milliseconds >= since.milliseconds }) else {
          continue
        }
        warnings.append(
          "the newest backups of \(use.writer.node) are encrypted to the key \(use.text), and not to "
            + "\(newest.short), which --key gives first as the newest. \(advice)")
      }
      if !warnings.isEmpty { return warnings.sorted() }
    }

    var reported: Set<Set<String>> = []
    for (index, one) in all.enumerated() {
      for other in all[..<index] where other.keyspace == one.keyspace && other.keys.isDisjoint(with: one.keys) {
        let since: Int64 = max(firstUse(of: one.keys).milliseconds, firstUse(of: other.keys).milliseconds)
        let pair: Set<String> = [one.writer.writer, other.writer.writer]
        guard min(one.written.milliseconds, other.written.milliseconds) >= since, !reported.contains(pair) else {
          continue
        }
        reported.insert(pair)
        warnings.append(
          "the newest backups of \(one.keyspace) are encrypted to different keys: those of \(other.writer.node) to "
            + "\(other.text), and those of \(one.writer.node) to \(one.text). \(advice)")
      }
    }
    return warnings
  }

  /// Like ``keyWarnings(newestKey:)``, but returns nothing if a cluster beside this one's directory has written later.
  /// A former cluster's writers cannot follow a rotation.
  package func keyWarningsUnlessFormer(newestKey: PrivateKey? = nil) -> [String] {
    let warnings: [String] = keyWarnings(newestKey: newestKey)
    guard !warnings.isEmpty else { return [] }
    return neighbours().contains { $0.written.milliseconds > written.milliseconds } ? [] : warnings
  }

  private func keysInUse(in keyspace: String) -> [KeysInUse] {
    let byWriter: [String: [BackupSeries]] = Dictionary(grouping: series[keyspace] ?? [], by: \.name.writer)
    return byWriter.sorted { $0.key < $1.key }.compactMap { _, own in
      let newest: BackupSeries? = own.filter { !$0.files.isEmpty }.max { ($0.end, $0.name) < ($1.end, $1.name) }
      guard let newest, let label = newest.files.last?.label else { return nil }
      let written: WallTime = ([label.written] + own.compactMap(\.mark?.mark.written)).latest ?? .zero
      return KeysInUse(writer: newest.name, keyspace: keyspace, keys: Set(label.recipients), written: written)
    }
  }

  /// Returns when the first file that one of `keys` decrypts was written, or zero if there is none.
  private func firstUse(of keys: Set<Digest>) -> WallTime {
    let firsts: [RowFile] = series.values.joined().compactMap { one in
      one.files.first { !keys.isDisjoint(with: $0.label.recipients) }
    }
    return firsts.map(\.label.written).earliest ?? .zero
  }
}
