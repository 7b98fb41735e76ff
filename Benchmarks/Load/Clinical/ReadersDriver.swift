import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetNetwork

/// A read workload: each client fetches one whole encounter after another over FHIR, as a clinician's screen does.
///
/// The access log records each combination of reader, patient and purpose once in ten minutes. If `isRecorded` is set,
/// each read has a random purpose, and so writes a log entry. Otherwise the purpose is fixed, and repeats write none.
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

  /// Reads one encounter. Returns the error text, or nil on success.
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
