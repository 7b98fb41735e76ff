import QuartetBackup
import QuartetBase
package import QuartetEncounters

package struct RecallReport: Sendable {
  package var calls: [ResourceAddress] = []
  /// These were changed or stored again while the call was archived. The cluster keeps its own version.
  package var differing: [ResourceAddress] = []
  /// Why other calls are still archived.
  package var problems: [String] = []
}

extension Cluster {
  /// Brings back all archived calls of a person, also those of merged records.
  package func recall(patient: ResourceID, from storage: ArchiveStorage) async throws -> RecallReport {
    _ = try await store.read(R4.Patient.self, patient, includingHidden: true, timeout: timeout)
    let record: PatientRecord = try await store.record(of: patient, timeout: timeout)
    return try await recall(record.resources.filter { $0.type == R4.Encounter.type }.map(\.address), from: storage)
  }

  /// - Parameter file: for a call that has no stub, but lacks parts after a restore.
  package func recall(encounter: ResourceID, file: String? = nil, from storage: ArchiveStorage) async throws
    -> RecallReport
  {
    let found: Found<R4.Encounter> = try await store.read(
      R4.Encounter.self, encounter, includingHidden: true, timeout: timeout)
    return try await recall([ResourceAddress(R4.Encounter.type, found.id, in: found.nation)], file: file, from: storage)
  }

  private func recall(_ calls: [ResourceAddress], file: String? = nil, from storage: ArchiveStorage) async throws
    -> RecallReport
  {
    func callsByFile() async throws -> [String: [Resource]] {
      try await read(resources: calls).resources.reduce(into: [:]) { groups, call in
        if let name = call.archiveFile ?? file { groups[name, default: []].append(call) }
      }
    }
    var report: RecallReport = RecallReport()
    try await store.requireOwnKeys(timeout: timeout)
    // A run must not be stopped for nothing.
    guard try await !callsByFile().isEmpty else { return report }
    try await Job.run(in: self) { job in
      for (name, group) in try await callsByFile().sorted(by: { $0.key < $1.key }) {
        let contents: Result<ArchiveContents, any Error> = Result { try storage.read(name) }
        for call in group.map(\.address) {
          do {
            report.differing += try await job.recall(contents.get().move(of: call, in: name, secrets: secrets))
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
