import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel

/// The state that each archive run writes into all four nations, before it archives anything.
///
/// A restore gives the cluster a new id, and a revert of one nation makes the four rows differ. In both cases each
/// nation is left with the row of the last run before its recovery point. So the earliest ``day`` among them bounds the
/// files whose calls may have come back in part.
struct ComparisonCheckpoint: Equatable {
  /// The cluster's id. It is empty while files remain to be verified.
  var cluster: String = ""
  /// Calls that were archived or recalled before this day are consistent across the nations. Empty if the run must
  /// verify all files.
  var day: String = ""
  /// Counts the groups of files that runs have read back.
  var turn: Int = 0
  /// Set at the end of the run, so that a revert to the middle of the run changes the row too.
  var hasEnded: Bool = false
}

extension RetentionClient {
  func clusterID() async throws -> String { try await firstChange(in: .england, after: .zero).origin.cluster.hex }

  /// Reads the nations' checkpoints, and combines them into the earliest.
  func checkpoint() async throws -> ComparisonCheckpoint {
    let addresses: [RowAddress] = Nation.allCases.map(RetentionJobKeys.checkpoint)
    let rows: RowSet = try await read(addresses)
    let all: [ComparisonCheckpoint] = addresses.map(rows.json).map { json in
      ComparisonCheckpoint(
        cluster: json?["cluster"]?.string ?? "", day: json?["day"]?.string ?? "",
        turn: Int(UInt32(clamping: json?["turn"]?.int64 ?? 0)), hasEnded: json?["ended"] == true)
    }
    if all.allSatisfy({ $0 == all[0] }) { return all[0] }
    return ComparisonCheckpoint(day: all.map(\.day).min() ?? "", turn: all[0].turn)
  }

  /// Returns the files from which calls were recalled on or after `day`.
  func filesRecalled(since day: String) async throws -> Set<String> {
    var names: Set<String> = []
    for nation in Nation.allCases {
      try await scan(RetentionJobKeys.recalls, of: nation) { rows in
        let recent: [KeyValue] = rows.filter { String(decoding: $0.value?.bytes ?? [], as: UTF8.self) >= day }
        names.formUnion(recent.compactMap { ArchiveFile.name(endOf: $0.key) })
      }
    }
    return names
  }
}

extension RetentionJob {
  func save(_ checkpoint: ComparisonCheckpoint) async throws {
    let json: JSONValue = [
      "cluster": .string(checkpoint.cluster), "day": .string(checkpoint.day), "turn": .integer(checkpoint.turn),
      "ended": .bool(checkpoint.hasEnded),
    ]
    try await apply(Nation.allCases.map { [.set(RetentionJobKeys.checkpoint(of: $0), json.serialized())] })
  }
}
