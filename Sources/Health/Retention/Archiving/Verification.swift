import QuartetBackup
import QuartetBase
import QuartetEncounters
import QuartetModel

package struct ArchiveVerificationReport: Sendable {
  package var files: Int = 0
  package var stubs: Int = 0
  package var problems: [String] = []
  /// Incomplete files that an interrupted job left behind, and that no archived call refers to.
  package var leftovers: [String] = []
}

extension RetentionClient {
  /// Decrypts every archive file, and checks that each archived call is in the file that its stub names. Memory use
  /// grows with the number of files, not of calls.
  package func verify(_ storage: ArchiveStorage, progress: (ArchiveVerificationReport) -> Void = { _ in }) async throws
    -> ArchiveVerificationReport
  {
    try await store.requireOwnKeys(timeout: timeout)
    var report: ArchiveVerificationReport = ArchiveVerificationReport()
    var unmatched: [String: Int] = [:]
    try await scanStubs { stubs in
      for stub in stubs { unmatched[stub.file, default: 0] += 1 }
      report.stubs += stubs.count
      progress(report)
    }
    if let last = try await text(RetentionJobKeys.lastFile), try storage.copies(of: last).isEmpty {
      report.problems.append(
        "the latest file, '\(last)', is missing: mount the storage, or copy the file from the other directory")
    }
    try await storage.forEachName { copies in
      var isRead: Bool = false
      for file in copies {
        do {
          let matches: Int = try await check(storage.read(file), file, &report)
          if !exchange(&isRead, with: true) { unmatched[file.name]? -= matches }
          report.files += 1
        } catch let error as ArchiveError where error.code == .unfinished && unmatched[file.name] == nil {
          report.leftovers.append(file.path)
        } catch let error as ArchiveError {
          // If the file is encrypted to another key, report only that. Reporting its calls as lost would advise copying
          // the file from the other directory, which would not help.
          if error.code == .wrongKey { unmatched[file.name] = nil }
          report.problems.append("\(error)")
        }
      }
      progress(report)
    }
    report.problems += try await lostCalls(in: Set(unmatched.filter { $0.value > 0 }.keys), storage)
    return report
  }

  private func scanStubs(_ visit: ([(call: ResourceAddress, file: String)]) throws -> Void) async throws {
    for nation in Nation.allCases {
      try await scan(KeyRange(prefix: Key("r/\(R4.Encounter.type)/")), of: nation) { rows in
        try visit(
          rows.compactMap { row in
            guard let file = row.json.flatMap({ R4.Encounter(json: $0) })?.archiveFile else { return nil }
            return ResourceAddress(endOf: row.key, in: nation).map { ($0, ArchiveFile.isName(file) ? file : "invalid") }
          })
      }
    }
  }

  /// Checks a file's calls against the cluster, and reports problems. Returns the number of calls whose stub, the
  /// placeholder that archiving leaves in the cluster, names this file.
  private func check(_ contents: ArchiveContents, _ file: ArchiveFile, _ report: inout ArchiveVerificationReport)
    async throws
    -> Int
  {
    let current: RowSet = try await read(resources: Array(contents.calls.keys))
    var matches: Int = 0
    for (address, rows) in contents.calls {
      guard let call = current.resource(address) else {
        for patient in rows.patients where try await isErased(patient) {
          report.problems.append(
            "'\(file.path)' still contains a call of \(patient), who was erased: erase the patient again")
        }
        continue
      }
      if call.archiveFile == file.name { matches += 1 }
      // If the call is in this file but is live in the cluster, check that its resources in other nations exist too. A
      // restore or revert can take the call's nation back to before the archiving, while the resources in another
      // nation stay deleted.
      let abroad: [RowAddress] = rows.addresses.filter { $0.nation != address.nation && $0.type != R4.Slot.type }.map(
        \.head)
      if call.archiveFile == nil, try await read(abroad).rows.count < abroad.count {
        report.problems.append(
          "\(address) is in the cluster, but some of its resources in another nation are only in the archive: "
            + "run 'quartet archive recall' with --encounter \(address.id) --file \(file.name)")
      }
    }
    return matches
  }

  /// Returns a message for each archive file that lacks calls which the cluster says are archived in it.
  ///
  /// `suspects` are the files that contained fewer such calls than expected. That also happens if a call is recalled
  /// during the verification, so this function rereads the archived calls' stubs before it reports a loss.
  private func lostCalls(in suspects: Set<String>, _ storage: ArchiveStorage) async throws -> [String] {
    guard !suspects.isEmpty else { return [] }
    let present: [String: Set<ResourceAddress>] = suspects.reduce(into: [:]) { calls, name in
      calls[name] = (try? storage.read(name)).map { Set($0.calls.keys) }
    }
    var lost: [String: (count: Int, example: ResourceAddress)] = [:]
    try await scanStubs { stubs in
      for (call, file) in stubs where suspects.contains(file) && present[file]?.contains(call) != true {
        lost[file, default: (0, call)].count += 1
      }
    }
    return lost.sorted { $0.key < $1.key }.map { file, calls in
      let cause: String =
        present[file] == nil
        ? "is missing or unreadable: copy it from the other directory"
        : "does not contain those calls: if an erasure was undone, see cluster/ERASURE.md"
      return "the file '\(file)', which should hold \(calls.count) archived call(s) such as \(calls.example), \(cause)"
    }
  }
}
