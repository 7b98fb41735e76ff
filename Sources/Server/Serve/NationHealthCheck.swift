import QuartetBase
import QuartetEncounters
import Synchronization

/// Finds out why operations fail in a nation, for `/readyz` and the board.
final class NationHealthCheck: Sendable {
  private let cluster: StoreContext
  /// The reason why each keyspace refuses writes for lack of space, by keyspace name.
  private let lackOfRoom = Mutex<[String: String]>([:])

  init(cluster: StoreContext) { self.cluster = cluster }

  /// Stores the nodes' latest reports of low space. They are fetched in the background, because that may take seconds,
  /// which is too long for a readiness probe.
  func note(lackOfRoom causes: [String: String]) { lackOfRoom.withLock { $0 = causes } }

  /// Returns why operations fail in a nation that can still be read: a key fingerprint mismatch or low space. Otherwise
  /// nil.
  func cause(in nation: Nation) async -> String? {
    let mismatch = await cluster.unlessFailed { try await cluster.within(.seconds(1)).sealMismatch(in: nation) }
    return mismatch?.message ?? lackOfRoom.withLock { $0[nation.description] }
  }

  /// Reports the server as ready while at least one nation works. Otherwise one nation's outage would take every server
  /// out of service.
  ///
  /// Full disks are reported but do not make it unready: it still serves reads, and no other server would do better.
  func readiness() async throws(EncounterError) -> ReadinessReport {
    let survey = try await cluster.within(.seconds(1)).surveySeals()
    var report = ReadinessReport(troubles: survey.silent.map { ($0, "'\($0)' does not answer") })
    for nation in Nation.allCases {
      let mismatch = survey.mismatches.first { $0.nation == nation }
      guard let cause = mismatch?.error.message ?? lackOfRoom.withLock({ $0[nation.description] }) else { continue }
      report.troubles.append((nation, "operations fail in '\(nation)': \(cause)"))
    }
    if survey.doubtful.count >= Nation.allCases.count { report.problem = "no nation is available" }
    return report
  }
}
