package import QuartetBase

/// A small file that records which revision each backup series had reached at one time.
///
/// Backup writers write marks so that the loss of a series' last files can be detected. A trial restore writes one too,
/// called a proof, which lists the series that it restored.
package struct BackupProgressMarker: Hashable, Sendable {
  package struct Entry: Hashable, Sendable {
    package var keyspace: String
    package var series: SeriesName
    package var revision: Revision
    /// The series holds everything that was committed before this time, by the writer's clock. It
    /// is zero if that is not known.
    package var asOf: WallTime

    package init(keyspace: String, series: SeriesName, revision: Revision, asOf: WallTime) {
      self.keyspace = keyspace
      self.series = series
      self.revision = revision
      self.asOf = asOf
    }
  }

  /// Limits for validating a mark when it is read. Backup files are not signed, so their contents are untrusted.
  private static let entriesMax = 1 << 10
  private static let entryBytesMin = 24
  private static let revisionLimit: UInt64 = 1 << 47

  package var written: WallTime
  package var entries: [Entry]

  package init(written: WallTime, entries: [Entry]) {
    self.written = written
    self.entries = entries
  }

  package init(_ file: LabelledFile) throws(ArchiveError) {
    let found = try file.label { reader in
      var mark = BackupProgressMarker(written: try reader.time(), entries: [])
      let count = try reader.count(
        "mark's entries", limit: Self.entriesMax, each: Self.entryBytesMin)
      for _ in 0..<count { mark.entries.append(try Self.entry(from: &reader, of: file)) }
      return mark
    }
    self = found.label
  }

  private static func entry(from reader: inout ByteReader, of file: LabelledFile) throws -> Entry {
    let keyspace = try reader.text("keyspace")
    let seriesText = try reader.text("series")
    guard let series = SeriesName(seriesText) else { throw file.damaged }

    let revision = Revision(try reader.u64("revision"))
    guard revision.rawValue < revisionLimit else { throw file.damaged }

    let asOf = try reader.time()
    return Entry(keyspace: keyspace, series: series, revision: revision, asOf: asOf)
  }

  /// Writes the mark to a path like `2026-12-21/02-31-07.250.mark` in `directory`.
  @discardableResult
  package func write(in directory: String, of repository: String, _ files: any Files) throws
    -> LabelledFile.FileWriteResult
  {
    let (day, clock, fraction) = UTCText.parts(milliseconds: written.milliseconds)
    let time = clock.split(separator: ":").joined(separator: "-")
    let file = LabelledFile("\(directory)/\(day)/\(time).\(padded(fraction, 3)).mark", files)

    return try file.write(in: repository) { writer in
      writer.i64(written.milliseconds)
      writer.u32(UInt32(entries.count))
      for entry in entries {
        writer.text(entry.keyspace)
        writer.text(entry.series.description)
        writer.u64(entry.revision.rawValue)
        writer.i64(entry.asOf.milliseconds)
      }
    }
  }
}
