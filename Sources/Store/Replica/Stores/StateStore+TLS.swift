import QuartetBase
import QuartetModel
import QuartetWire

extension StateStore {
  /// Whether the rows come from a cluster with TLS. Only such a cluster records who wrote a row, and backups keep that.
  ///
  /// It reads the first rows, the last, and those before each restore, so its time does not grow with the data.
  package var hasHadTLS: Bool {
    let sampleSize: UInt64 = 64
    guard let reader = try? makeReader() else { return false }
    let ends: [Revision] = [.zero, header.revision] + header.skipped.map(\.lowerBound)
    return ends.contains { end in
      var query = ChangeQuery(after: Revision(end.rawValue - min(end.rawValue, sampleSize)))
      (query.keysOnly, query.takesCompacted) = (true, true)
      let rows = (try? reader.changes(query).page.rows) ?? []
      return rows.contains { Principal($0.stamp?.writer.name ?? "") != nil }
    }
  }
}
