import QuartetBase
import QuartetEncounters
import Synchronization

/// Finds out why operations fail in a nation, for `/readyz` and the board.
final class StoreTroubles: Sendable {
  private let cluster: GuardedStore
  /// Why keyspaces have no room for writes, by their names.
  private let lackOfRoom = Mutex<[String: String]>([:])

  init(cluster: GuardedStore) { self.cluster = cluster }

  /// Takes what the nodes have last said. Asking them may take seconds, so no probe waits for it.
  func note(lackOfRoom causes: [String: String]) { lackOfRoom.withLock { $0 = causes } }

  /// Returns why operations fail in a nation whose lists can be read, or nil.
  func cause(in nation: Nation) async -> String? {
    let mismatch = try? await cluster.sealMismatch(in: nation, timeout: .seconds(1))
    return mismatch?.message ?? lackOfRoom.withLock { $0[nation.description] }
  }

  /// The server is ready while any nation works. Otherwise one nation would take every server out of use.
  ///
  /// Full disks are reported, but do not count against it: it still serves reads, and no other server does better.
  func readiness() async throws(EncounterError) -> ReadinessReport {
    let survey = try await cluster.surveySeals(timeout: .seconds(1))
    var report = ReadinessReport(troubles: survey.silent.map { ($0, "'\($0)' does not answer") })
    for nation in Nation.allCases {
      let mismatch = survey.mismatches.first { $0.nation == nation }
      guard let cause = mismatch?.error.message ?? lackOfRoom.withLock({ $0[nation.description] }) else { continue }
      report.troubles.append((nation, "operations fail in '\(nation)': \(cause)"))
    }
    if survey.doubtful.count >= Nation.allCases.count { report.problem = "no nation works" }
    return report
  }
}
