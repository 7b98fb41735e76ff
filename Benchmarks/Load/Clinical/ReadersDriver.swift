import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetNetwork

/// Each client opens one call after another over FHIR, as a clinician's screen does.
///
/// A server records the same reader, patient and purpose once in ten minutes. So a new purpose for each opening makes
/// all openings cost a record, and a fixed one makes none cost it.
struct ReadersDriver: QuartetLoad {
  let prefix: String = ""
  private let server: FHIRDriver
  private let encounters: [String]
  private let readerCount: Int
  private let isRecorded: Bool

  init(_ server: FHIRDriver, readerCount: Int, isRecorded: Bool) {
    self.server = server
    encounters = server.encounters
    self.readerCount = readerCount
    self.isRecorded = isRecorded
  }

  var clients: [QuartetClient] { server.clients }
  var keyspaceNames: [String] { server.keyspaceNames }
  var connections: Int { server.connections }

  func fill(since origin: Moment) async throws -> [HistoryEvent] { [] }

  func run(_ shards: [Shard], _ window: Recorder.Window, from start: Moment) async throws {
    await withTaskGroup(of: Void.self) { group in
      for reader in 0..<readerCount {
        group.addTask {
          var number = reader
          while case let begun = Clock.now(), begun < window.end {
            shards[reader % shards.count].record(.get, since: begun, failure: await open(number))
            number += readerCount
          }
        }
      }
    }
  }

  /// Returns why it failed.
  private func open(_ number: Int) async -> String? {
    let purpose = isRecorded ? Identifier.random().hex : "care"
    do {
      try await server.read("\(encounters[number % encounters.count])/$everything", purpose: purpose)
      return nil
    } catch {
      return "\(error)"
    }
  }
}
