package import QuartetBackup
package import QuartetBase
package import QuartetNetwork
import QuartetReplica
import QuartetStorage

extension BackupRepository {
  /// The result of verifying a repository's files.
  package struct FileVerificationResult {
    package var fileCount = 0
    package var faults: [ArchiveError] = []
    /// Findings that are not faults, but are good to know.
    package var notes: [String] = []

    package init() {}
  }

  /// Verifies the checksum of every backup file of `keyspaces`, and compares the digests of different writers. If
  /// private keys are given, it also checks that each file is encrypted to one of them.
  package func verify(
    _ keyspaces: [String], keys: [PrivateKey], progress: (Int) -> Void
  ) throws -> FileVerificationResult {
    var verdict = FileVerificationResult()
    verdict.faults = unreadable.map(\.error)
    verdict.notes =
      nestedWarnings + indexFaults.map { "\($0); no data is lost, because index files only speed up reading" }

    for keyspace in keyspaces {
      let all = series[keyspace] ?? []
      if !all.contains(where: \.hasCaughtUp) {
        verdict.faults.append(ArchiveError(.gap, "\(keyspace) has no complete backup"))
      }

      for series in all {
        for file in series.files {
          series.discardIfDamaged(file)
          verdict.fileCount += 1
          progress(verdict.fileCount)
        }
        if let warning = series.indexWarning { verdict.faults.append(ArchiveError(.damaged, warning)) }
        judgeUnusableFiles(of: series, among: all, &verdict)
        reportGaps(of: series, &verdict)
        checkKeys(keys, fit: series, &verdict)
      }
      compareWriters(all, &verdict)
    }

    var walk = RepositoryScanner(files)
    for writer in walk.markDirectories(in: marksDirectory) {
      for file in walk.labelledFiles(below: writer, suffix: LatestProgressMarkers.fileSuffix) {
        checkMark(file, &verdict)
      }
    }
    return verdict
  }

  /// Returns the earliest revision of a keyspace that some series can restore.
  package func oldestRevision(of keyspace: String) -> Revision {
    (series[keyspace] ?? []).compactMap { $0.files.first?.label.swept.revision }.min() ?? .zero
  }

  /// Reports each unusable file as a fault or a note. A corrupt file is always a fault. An unfinished file is only a
  /// note if other files, perhaps another writer's, hold its revisions, or if it was still being written when it was
  /// read or copied.
  private func judgeUnusableFiles(
    of series: BackupSeries, among all: [BackupSeries], _ verdict: inout FileVerificationResult
  ) {
    let hasGaps = !series.gaps.isEmpty
    let reach = hasGaps ? series.reach : all.map(\.reach).max() ?? .zero

    var repeated: [ArchiveError] = []
    for fault in series.faults {
      let path = fault.path
      let error = fault.error
      let isUnfinished = error.code == .unfinished
      let wasRepeated = BackupSeries.lastRevision(inName: path) <= reach

      if !isUnfinished {
        verdict.faults.append(error)
      } else if wasRepeated {
        repeated.append(error)
      } else if hasGaps {
        verdict.faults.append(error)
      } else {
        verdict.notes.append("\(error); it is not recorded as backed up yet, so it may still be being written")
      }
    }

    // Write a single note for all unfinished files whose revisions are in other files. There can be many, because every
    // write attempt leaves one behind while the storage is full.
    guard let first = repeated.first else { return }
    let more = repeated.count > 1 ? ". The same applies to \(repeated.count - 1) more in this series" : ""
    verdict.notes.append("\(first); no data is lost, because other files have its revisions\(more)")
  }

  private func reportGaps(of series: BackupSeries, _ verdict: inout FileVerificationResult) {
    for gap in series.gaps {
      verdict.faults.append(
        ArchiveError(
          .gap,
          "a file is missing in '\(series.directory)': "
            + "no file contains the revisions \(gap.lowerBound) to \(gap.upperBound)"))
    }
  }

  /// Reports a wrong key once for each set of recipients, not for every file.
  private func checkKeys(_ keys: [PrivateKey], fit series: BackupSeries, _ verdict: inout FileVerificationResult) {
    guard !keys.isEmpty else { return }

    var checkedRecipients: Set<[Digest]> = []
    for file in series.files {
      let isNew = checkedRecipients.insert(file.label.recipients).inserted
      guard isNew else { continue }

      do throws(ArchiveError) {
        _ = try file.key(among: keys)
      } catch {
        verdict.faults.append(error)
      }
    }
  }

  /// Reports a fault if two series recorded different digests for the same revision. It stops at the first mismatch.
  private func compareWriters(_ all: [BackupSeries], _ verdict: inout FileVerificationResult) {
    var firstSeen: [Revision: (series: BackupSeries, digest: StateDigest)] = [:]

    for series in all {
      for digest in series.digests {
        guard let other = firstSeen[digest.revision] else {
          firstSeen[digest.revision] = (series, digest)
          continue
        }
        if other.digest == digest { continue }

        verdict.faults.append(
          ArchiveError(
            .contradiction,
            "\(other.series.title(among: all)) and \(series.title(among: all)) have different states "
              + "at revision \(digest.revision). See 'Sources that disagree' in BACKUP.md"))
        return
      }
    }
  }

  private func checkMark(_ file: LabelledFile, _ verdict: inout FileVerificationResult) {
    verdict.fileCount += 1
    do throws(ArchiveError) {
      _ = try BackupProgressMarker(file)
    } catch {
      if error.code == .unfinished {
        verdict.notes.append("\(error); no data is lost, because this file only records backup progress")
      } else {
        verdict.faults.append(error)
      }
    }
  }

  /// Records that a trial restore reached the last revision of these keyspaces, and that all their files were intact.
  /// Pruning requires such a record.
  package func recordProof(of reports: [RestoreJob.KeyspaceOutcome], at now: WallTime) throws {
    let entries = reports.flatMap { report in
      let named = (series[report.keyspace] ?? []).filter { $0.name == report.series }
      return named.suffix(1).map {
        BackupProgressMarker.Entry(keyspace: report.keyspace, series: $0.name, revision: $0.reach, asOf: now)
      }
    }
    let proof = BackupProgressMarker(written: now, entries: entries)
    try proof.write(in: proofsDirectory, of: directory, files)
  }
}
