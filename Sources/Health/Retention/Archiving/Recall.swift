import QuartetBackup
import QuartetBase
package import QuartetEncounters

package struct RecallReport: Sendable {
  package var calls: [ResourceAddress] = []
  /// The resources that were changed or stored again while the call was archived. The cluster keeps its own version.
  package var differing: [ResourceAddress] = []
  /// A message for each call that could not be recalled.
  package var problems: [String] = []
}

extension RetentionClient {
  /// Restores all of a patient's archived calls to the cluster, including those of merged and related records.
  package func recall(patient: ResourceID, from storage: ArchiveStorage) async throws -> RecallReport {
    _ = try await store.within(timeout).read(R4.Patient.self, patient, includingHidden: true)
    return try await recall(
      store.allowingEachRead(timeout).searchScope(of: patient).calls.map(\.address), from: storage)
  }

  /// Restores the calls that are archived in one file, and the resources of its other calls that the cluster lacks.
  package func recall(file: String, from storage: ArchiveStorage) async throws -> RecallReport {
    let name: String = try ArchiveFile.name(in: file)
    try await store.within(timeout).requireOwnKeys()
    let check: ContentCheck = try await ContentCheck(storage.read(name), named: name, in: self)
    return try await recall(check.archived + check.incomplete, file: name, from: storage)
  }

  /// Restores one archived call to the cluster.
  /// - Parameter file: the archive file to read if the cluster does not mark the call as archived, and so names no
  ///   file. This is needed when a restore from backups has brought back the call, but not all its resources.
  package func recall(encounter: ResourceID, file: String? = nil, from storage: ArchiveStorage) async throws
    -> RecallReport
  {
    let found: Found<R4.Encounter> = try await store.within(timeout).read(
      R4.Encounter.self, encounter, includingHidden: true)
    return try await recall(
      [ResourceAddress(R4.Encounter.type, found.id, in: found.nation)], file: file.map(ArchiveFile.name(in:)),
      from: storage)
  }

  private func recall(_ calls: [ResourceAddress], file: String? = nil, from storage: ArchiveStorage) async throws
    -> RecallReport
  {
    func callsByFile() async throws -> [String: [CurrentResource]] {
      try await read(resources: calls).resources.reduce(into: [:]) { groups, call in
        if let name = call.archiveFile ?? file { groups[name, default: []].append(call) }
      }
    }
    var report: RecallReport = RecallReport()
    try await store.within(timeout).requireOwnKeys()
    // Return early if nothing is archived, because starting a job would abort any running archive job.
    guard try await !callsByFile().isEmpty else { return report }
    let today: String = ArchiveFile.day(of: "\(try await now())")
    try await RetentionJob.run(in: self) { job in
      for (name, group) in try await callsByFile().sorted(by: { $0.key < $1.key }) {
        let contents: Result<ArchiveContents, any Error> = Result { try storage.read(name) }
        for call in group.map(\.address) {
          do {
            let move: CallArchiveEdits = try contents.get().move(of: call, in: name, secrets: secrets)
            // Record the recall, so that the file is verified if a restore undoes the recall in only some nations.
            try await job.set(RetentionJobKeys.recall(from: name, in: call.nation), to: today)
            report.differing += try await job.recall(move)
            if !report.differing.contains(call) { report.calls.append(call) }
          } catch let error as ArchiveError {
            report.problems.append("\(call) was not recalled: \(error)")
          }
        }
      }
    }
    return report
  }
}

extension StoredJSON {
  var address: ResourceAddress { ResourceAddress(type, id, in: nation) }
}
