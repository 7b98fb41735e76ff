import Dispatch
import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Round trips in sequence between a FHIR server and the cluster")
struct RoundTripTests {
  @Test("No everyday read takes more round trips than it is known to need")
  func reads() async throws {
    let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
    var store = EncounterStore(secrets: .encryptedDevelopment) { keyspaces[Int($0.rawValue) - 1] }.erased
    // Partition detection sends further reads after a delay in real time.
    store.watchesAbsence = false
    let caller = try FHIRCaller.with(role: "records", on: store, oversight: AccessRecorder(store))
    let patient = try await caller.create(Sample.patient("9434765919"))
    let opening = Sample.opening(at: "england/X26").with("newPatient", nil).with("patient", .string(patient))
    let call = try await caller.does("Encounter/$openEncounter", opening).reference("encounter")
    try await caller.does("\(call)/$requestAmbulance", Sample.ambulance("C2"))
    _ = try await caller.create(Sample.observation(of: patient, in: call))

    let limits = [
      ("Patient?identifier=9434765919", 8), ("\(call)/$safetySummary", 13), ("\(call)/$everything", 20),
      ("Encounter?patient=\(patient)", 12),
    ]
    for (path, limit) in limits {
      let network = RoundCounter()
      for keyspace in keyspaces {
        keyspace.intercept { _ in
          await network.roundTrip()
          return .normal
        }
      }
      _ = try await withTaskExecutorPreference(network) { try await caller.get(path) }
      #expect((1...limit).contains(network.rounds), "\(path): \(network.rounds)")
    }
  }
}

/// Runs tasks in virtual time. All waiting calls are answered together, as one round, once no task can go on.
private final class RoundCounter: TaskExecutor {
  private struct State {
    var runnable = 0
    var waiting: [CheckedContinuation<Void, Never>] = []
    var rounds = 0
  }

  private let queue = DispatchQueue(label: "round trips")
  private let state = Mutex(State())

  var rounds: Int { state.withLock { $0.rounds } }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    state.withLock { $0.runnable += 1 }
    queue.async { [self] in
      job.runSynchronously(on: asUnownedTaskExecutor())
      let answered = state.withLock { state -> [CheckedContinuation<Void, Never>] in
        state.runnable -= 1
        guard state.runnable == 0, !state.waiting.isEmpty else { return [] }
        state.rounds += 1
        defer { state.waiting = [] }
        return state.waiting
      }
      for call in answered { call.resume() }
    }
  }

  /// Waits for the next round. Background tasks, such as the access log's writer, run elsewhere and do not wait.
  func roundTrip() async {
    guard withUnsafeCurrentTask(body: { $0?.unownedTaskExecutor }) == asUnownedTaskExecutor() else { return }
    await withCheckedContinuation { call in state.withLock { $0.waiting.append(call) } }
  }
}
