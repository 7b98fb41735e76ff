package import QuartetBase

/// Names a series: one full copy of a keyspace by one writer, and all the files that go on from it.
///
/// ```
/// REPO/CLUSTER/england/wales-1.4f1c2a9b.0002/0007/0007041.412345-412388.rows
/// REPO/CLUSTER/marks/wales-1.4f1c2a9b/2026-12-21/02-31-07.250.mark
/// REPO/CLUSTER/proofs/2026-12-21/04-00-12.007.mark
/// ```
/// A writer is a node's name with the beginning of its store's id. Every attempt to write a file takes a new number.
package struct SeriesName: Hashable, Comparable, Sendable, CustomStringConvertible {
  package let writer: String
  package let number: Int

  package init(writer: String, number: Int) {
    self.writer = writer
    self.number = number
  }

  package init?(_ text: String) {
    guard let dot = text.lastIndex(of: "."), let number = UInt32(text[dot...].dropFirst()) else { return nil }
    self.init(writer: String(text[..<dot]), number: Int(number))
    guard description == text else { return nil }
  }

  package static func writer(_ node: String, store: Identifier) -> String { "\(node).\(store.hex.prefix(8))" }

  package var node: String { String(writer.prefix { $0 != "." }) }
  package var description: String { "\(writer).\(padded(Int64(number), 4))" }
  package static func < (left: Self, right: Self) -> Bool { (left.writer, left.number) < (right.writer, right.number) }

  static func path(ofFile number: Int, after: Revision, through: Revision) -> String {
    "\(padded(Int64(number / 1_000), 4))/\(padded(Int64(number), 7)).\(after)-\(through).rows"
  }

  static func number(ofFile path: String) -> Int? {
    path.split(separator: "/").last.flatMap { UInt32($0.prefix { $0 != "." }) }.map { Int($0) }
  }
}

extension Files {
  func require(repository: String) throws {
    guard try exists(repository) else {
      throw ArchiveError(.notThere, "the directory '\(repository)' is missing: mount its storage, or make it")
    }
  }

  /// Lists a directory that may be missing.
  package func names(in directory: String) throws(StorageError) -> [String] {
    do { return try list(directory) } catch {
      guard error.isMissing else { throw error }
      return []
    }
  }

  /// Hands the files in the folders of `directory` to `visit`, the newest first, until it returns false.
  package func visitNewestFirst(in directory: String, suffix: String, _ visit: (LabelledFile) throws -> Bool) throws {
    for folder in try names(in: directory).reversed() {
      for name in try names(in: "\(directory)/\(folder)").reversed() where name.hasSuffix(suffix) {
        guard try visit(LabelledFile("\(directory)/\(folder)/\(name)", self)) else { return }
      }
    }
  }
}

/// Says how far some series were at one time. A writer's mark shows the loss of a series' last files. A proof is a
/// mark that names the series which a trial has restored.
package struct BackupMark: Hashable, Sendable {
  package struct Entry: Hashable, Sendable {
    package var keyspace: String
    package var series: SeriesName
    package var revision: Revision
    /// The series holds everything that was committed before this time. It is zero if that is not known.
    package var asOf: WallTime

    package init(keyspace: String, series: SeriesName, revision: Revision, asOf: WallTime) {
      self.keyspace = keyspace
      self.series = series
      self.revision = revision
      self.asOf = asOf
    }
  }

  package var written: WallTime
  package var entries: [Entry]

  package init(written: WallTime, entries: [Entry]) {
    self.written = written
    self.entries = entries
  }

  package init(_ file: LabelledFile) throws(ArchiveError) {
    self = try file.label { reader in
      var mark = BackupMark(written: try reader.time(), entries: [])
      for _ in 0..<(try reader.count("mark's entries", limit: 1 << 10, each: 24)) {
        let keyspace = try reader.text("keyspace")
        guard let series = SeriesName(try reader.text("series")) else { throw file.damaged }
        let revision = Revision(try reader.u64("revision"))
        guard revision.rawValue < 1 << 47 else { throw file.damaged }
        mark.entries.append(Entry(keyspace: keyspace, series: series, revision: revision, asOf: try reader.time()))
      }
      return mark
    }.0
  }

  package func write(in directory: String, of repository: String, _ files: any Files) throws {
    let (day, clock, fraction) = UTCText.parts(milliseconds: written.milliseconds)
    let name = "\(clock.split(separator: ":").joined(separator: "-")).\(padded(fraction, 3)).mark"
    try LabelledFile("\(directory)/\(day)/\(name)", files).write(in: repository) { writer in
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
