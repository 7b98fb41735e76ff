import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetStorage

extension BackupSeries {
  /// Reads the labels in one directory, and returns at least one series.
  ///
  /// A writer that finds its storage empty may begin again under a name that it has used before. If
  /// the two storages are then copied together, one directory holds two series.
  static func all(
    named name: SeriesName, of keyspace: String, in repository: BackupRepository,
    mark: LatestProgressMarkers.MarkerEntry?,
    _ walk: inout RepositoryScanner
  ) -> [BackupSeries] {
    let directory = "\(repository.directory)/\(keyspace)/\(name)"
    var filesByBeginning: [Int64: [RowFile]] = [:]
    var faults: [UnusableFile] = []

    func read(_ file: LabelledFile) throws(ArchiveError) -> RowFile {
      let rowFile = try RowFile(file)
      let belongsHere = rowFile.label.cluster == repository.cluster && rowFile.label.keyspace == keyspace
      guard belongsHere else {
        throw ArchiveError(.damaged, "'\(file.path)' belongs to another cluster or keyspace")
      }
      return rowFile
    }

    walk.visitLabels(below: directory, suffix: fileSuffix) { file in
      do throws(ArchiveError) {
        // Indexes are untrusted, because anybody who can add a file can add one. If the indexed label is invalid or
        // does not match the file's name, read the file's own label instead.
        let trusted = (try? read(file)).flatMap { $0.matchesFileName ? $0 : nil }
        let rowFile = if let trusted { trusted } else { try read(file.withoutIndex) }
        filesByBeginning[rowFile.label.began.milliseconds, default: []].append(rowFile)
      } catch {
        faults.append(UnusableFile(path: file.path, error: error))
      }
    }

    var all = filesByBeginning.map { began, files in
      BackupSeries(name, of: keyspace, began: began, in: directory, files: files.reversed())
    }
    if all.isEmpty { all = [BackupSeries(name, of: keyspace, began: 0, in: directory, files: [])] }
    all.sort { ($0.end, $0.began) < ($1.end, $1.began) }

    // If the directory holds several series, nothing shows which of them the mark (progress file) and the unreadable
    // files belong to. Assign them to the series with the highest revision.
    all.last?.take(mark, faults.reversed())
    if all.count > 1 {
      let everyFile = all.flatMap(\.files)
      for series in all { series.add(series.replacements(among: everyFile)) }
    }
    return all
  }

  /// Returns the files among `others` that fill this series' gaps with the same rows. Such gaps arise when two series
  /// are copied into one directory, and files with the same name overwrite each other.
  private func replacements(among others: [RowFile]) -> [RowFile] {
    let gaps = gaps
    let ownCompaction = files.first?.label.swept

    return others.filter { file in
      let label = file.label
      let isInGap = gaps.contains { $0.contains(Revision(label.after.rawValue + 1)) && $0.contains(label.through) }
      let hasAllRows = label.swept <= RowID(lastOf: label.after)
      return isInGap && (hasAllRows || label.swept == ownCompaction)
    }
  }
}
