package import QuartetArchive
package import QuartetBase
package import QuartetNetwork
import QuartetReplica

extension Repository {
  package struct Verdict {
    package var fileCount = 0
    package var faults: [ArchiveError] = []
    /// What is no fault, but good to know.
    package var notes: [String] = []

    package init() {}
  }

  /// Reads every file of the keyspaces, and compares the writers. With keys it also sees whether they fit every file.
  package func verify(_ keyspaces: [String], keys: [PrivateKey], progress: (Int) -> Void) throws -> Verdict {
    var verdict = Verdict()
    for keyspace in keyspaces {
      let all = series[keyspace] ?? []
      if all.current.isEmpty { verdict.faults.append(ArchiveError(.gap, "\(keyspace) has no complete copy")) }
      for one in all {
        for file in one.files {
          _ = one.isIntact(file)
          verdict.fileCount += 1
          progress(verdict.fileCount)
        }
        judge(one, keys: keys, &verdict)
      }
      compareWriters(all.current, &verdict)
    }
    for writer in try files.names(in: "\(directory)/marks") {
      try files.visitNewestFirst(in: "\(directory)/marks/\(writer)", suffix: ".mark") { file in
        verdict.fileCount += 1
        do throws(ArchiveError) { _ = try BackupMark(file) } catch {
          if error.code == .unfinished {
            verdict.notes.append("\(error); a mark holds no data")
          } else {
            verdict.faults.append(error)
          }
        }
        return true
      }
    }
    return verdict
  }

  private func judge(_ one: Series, keys: [PrivateKey], _ verdict: inout Verdict) {
    let (gaps, reach) = (one.gaps, one.reach)
    for (path, error) in one.faults.reversed() {
      if error.code != .unfinished || (!gaps.isEmpty && Series.lastRevision(inName: path) > reach) {
        verdict.faults.append(error)
      } else if Series.lastRevision(inName: path) <= reach {
        verdict.notes.append("\(error); later files have its revisions")
      } else if (try? RowFile(LabelledFile(path, files))) == nil {
        // It was not merely being written when it was listed.
        verdict.faults.append(ArchiveError(.unfinished, "\(error), and no later file has its revisions yet"))
      }
    }
    for gap in gaps {
      verdict.faults.append(
        ArchiveError(
          .gap, "a file is missing in '\(one.directory)': none has the revisions \(gap.lowerBound) to \(gap.upperBound)"
        ))
    }
    var seen: Set<[Digest]> = []
    for file in one.files where !keys.isEmpty && seen.insert(file.label.recipients).inserted {
      do throws(ArchiveError) { _ = try file.key(among: keys) } catch { verdict.faults.append(error) }
    }
  }

  private func compareWriters(_ current: [Series], _ verdict: inout Verdict) {
    var first: [Revision: (digest: StateDigest, series: Series)] = [:]
    for one in current {
      for digest in one.files.flatMap(\.label.digests) {
        guard let other = first[digest.revision] else {
          first[digest.revision] = (digest, one)
          continue
        }
        guard other.digest != digest else { continue }
        return verdict.faults.append(
          ArchiveError(
            .contradiction,
            "\(other.series.name.node) and \(one.name.node) had different states of \(one.keyspace) at revision "
              + "\(digest.revision). Run 'quartet cluster verify', and then 'quartet backup create --base'"))
      }
    }
  }

  /// Notes that a trial has restored these keyspaces to their ends, and that all their files were whole.
  package func recordProof(of reports: [Restoring.Report], at now: WallTime) throws {
    let entries = reports.flatMap { report in
      (series[report.keyspace] ?? []).filter { $0.name == report.series }.map {
        BackupMark.Entry(keyspace: report.keyspace, series: $0.name, revision: $0.reach, asOf: now)
      }
    }
    try BackupMark(written: now, entries: entries).write(in: "\(directory)/proofs", of: directory, files)
  }
}
