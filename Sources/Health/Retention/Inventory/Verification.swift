import QuartetBackup
import QuartetBase
import QuartetEncounters

package struct ArchiveVerificationReport: Sendable {
  package var files: Int = 0
  package var stubs: Int = 0
  package var problems: [String] = []
  /// Incomplete files that an interrupted job left behind, and that no archived call refers to.
  package var leftovers: [String] = []
  /// A message for each lost file that an administrator has acknowledged.
  package var acknowledged: [String] = []
}

extension RetentionClient {
  /// Checks that the storage has every file of the inventory, decrypts each, and checks that each archived call is in
  /// the file that its stub names. Memory use grows with the number of files, not of calls.
  package func verify(_ storage: ArchiveStorage, progress: (ArchiveVerificationReport) -> Void = { _ in }) async throws
    -> ArchiveVerificationReport
  {
    try await store.within(timeout).requireOwnKeys()
    var report: ArchiveVerificationReport = ArchiveVerificationReport()
    var named: [String: ArchivedCalls] = [:]
    var suspects: [String: Set<ResourceAddress>] = [:]
    try await scanStubs { stubs in
      for (call, file) in stubs { named[file, default: ArchivedCalls(example: call)].count += 1 }
      report.stubs += stubs.count
      progress(report)
    }
    var inventory: [String: InventoryEntry] = try await inventory()
    for name in named.keys where inventory[name] == nil { inventory[name] = .unknown }
    try await storage.forEachName(including: inventory.keys) { name, copies in
      defer { progress(report) }
      let found: FileInspection = FileInspection(copies, listed: inventory[name], in: storage)
      report.leftovers += found.leftovers.map(\.path)
      report.problems += try await outdatedProblems(found, storage)
      guard let copy = found.intact.first else {
        return report.noteLoss(of: name, found, inventory[name], calls: named[name])
      }
      report.problems += found.faults.map { "\($0.error)" }
      do {
        let contents: ArchiveContents = try storage.decrypt(copy)
        let check: ContentCheck = try await ContentCheck(contents, named: name, in: self)
        report.problems += check.problems(in: copy.file)
        report.files += found.intact.count
        if let stubs = named[name], check.archived.count < stubs.count { suspects[name] = Set(contents.calls.keys) }
      } catch let error as ArchiveError {
        report.problems.append("\(error)")
      }
    }
    report.problems += try await missingCalls(in: suspects)
    return report
  }

  /// Reports the copies of earlier generations, with the erased patients whom they hold if those can be named.
  private func outdatedProblems(_ found: FileInspection, _ storage: ArchiveStorage) async throws -> [String] {
    var problems: [String] = []
    for (file, general) in zip(found.outdated, found.outdatedProblems) {
      let contents: ArchiveContents = (try? storage.read(file)) ?? ArchiveContents()
      let named: [String] = try await ContentCheck(contents, named: file.name, in: self).erasureProblems(in: file)
      problems += named.isEmpty ? [general] : named
    }
    return problems
  }

  /// Returns a message for each archive file that lacks calls which the cluster says are archived in it.
  ///
  /// `suspects` has the calls of the files that contained fewer than expected. That also happens if a call is recalled
  /// during the verification, so this function rereads the archived calls' stubs before it reports a loss.
  private func missingCalls(in suspects: [String: Set<ResourceAddress>]) async throws -> [String] {
    guard !suspects.isEmpty else { return [] }
    var missing: [String: ArchivedCalls] = [:]
    try await scanStubs { stubs in
      for (call, file) in stubs where suspects[file]?.contains(call) == false {
        missing[file, default: ArchivedCalls(example: call)].count += 1
      }
    }
    return missing.sorted { $0.key < $1.key }.map { file, calls in
      "the file '\(file)' lacks \(calls): if an erasure was interrupted or undone, see cluster/ERASURE.md"
    }
  }
}

private struct ArchivedCalls: CustomStringConvertible {
  let example: ResourceAddress
  var count: Int = 0

  var description: String { "\(count) archived call(s) such as \(example)" }
}

extension ArchiveVerificationReport {
  /// Reports a file that has no intact copy.
  fileprivate mutating func noteLoss(
    of name: String, _ found: FileInspection, _ listed: InventoryEntry?, calls: ArchivedCalls?
  ) {
    let file: String = "the file '\(name)'" + (calls.map { ", which should hold \($0)," } ?? "")
    if let acknowledgement = listed?.acknowledgement {
      return acknowledged.append("\(file) is lost, as acknowledged by \(acknowledgement)")
    }
    problems += found.faults.map { "\($0.error)" }
    if listed != nil { problems.append("\(file) has no intact copy here: see 'Verify and repair' in ARCHIVE.md") }
  }
}
