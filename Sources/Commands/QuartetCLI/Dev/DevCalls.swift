import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import Synchronization

/// Simulates emergency calls and their dispatch for `quartet dev --calls`, so that the dispatch board shows activity.
final class DevCalls: Sendable {
  private let console: Console
  private let toldCauses = Mutex<Set<EncounterError.Code>>([])

  init(console: Console) { self.console = console }

  /// The ODS code of the simulated calls' ambulance service. It is separate from the services of the preloaded
  /// encounters, whose tasks are never dispatched.
  static let serviceCode: String = "Z1999"

  private static let agent = Agent(
    user: "synthetic desk", role: "dispatcher", organisation: "", software: "quartet dev")
  /// Priority categories, each with the mean wait before a call is claimed. More urgent calls wait less. Entries are
  /// repeated to weight the random choice.
  private static let categories: [(code: String, waitSeconds: Double)] = [
    ("C1", 12), ("C2", 30), ("C2", 30), ("C2", 30), ("C2", 30), ("C3", 60), ("C3", 60), ("C4", 90),
  ]
  private static let spots: [String] = [
    "Flat 3", "Bus stop", "Car park", "School gate", "Care home", "Corner shop", "Playing field",
  ]
  private static let streets: [String] = [
    "Mill Lane", "Station Road", "Church Street", "Canal Walk", "Orchard Close", "High Street",
  ]

  private static let complaints: [String] = [
    "Chest pain", "Breathing difficulty", "Fall, cannot get up", "Suspected stroke", "Seizure", "Heavy bleeding",
    "Abdominal pain", "Road collision",
  ]

  /// Starts about `rate` calls a minute, until the task is cancelled.
  func run(perMinute rate: Int, in store: StoreContext) async {
    guard rate > 0, let service = Service(.england, Self.serviceCode) else { return }
    await withDiscardingTaskGroup { group in
      // Start the callsigns at a random number, to avoid units that an earlier run left assigned to a task.
      var unit = Int.random(in: 100..<9_000)
      repeat {
        unit += 1
        group.addTask { [self, unit] in
          do { try await work(at: service, callsign: "S\(unit)", in: store) } catch {
            // Report each error code only once. Errors are expected and repeat: a user may claim calls on the board, or
            // stop nodes for a long time.
            guard let error = error as? EncounterError, !Task.isCancelled,
              toldCauses.withLock({ $0.insert(error.code).inserted })
            else { return }
            console.say("a synthetic call could not be completed: \(error.message)")
          }
        }
      } while (try? await pause(about: 60 / Double(rate))) != nil
    }
  }

  private func pause(about seconds: Double) async throws {
    try await Task.sleep(for: .seconds(seconds * .random(in: 0.5...1.5)))
  }

  private func work(at service: Service, callsign: String, in store: StoreContext) async throws {
    func perform<Work: EncounterOperation>(_ work: Work) async throws -> Work.Result {
      guard let now = Instant(milliseconds: Clock.wall().milliseconds) else { throw CancellationError() }
      return try await store.perform(work, as: Request(by: Self.agent, at: now, deadline: .seconds(30))).result
    }
    guard let category = Self.categories.randomElement(), let priority = Priority(.england, category.code),
      let spot = Self.spots.randomElement(), let street = Self.streets.randomElement(),
      let unit = Unit(callsign, of: service)
    else { return }
    var encounter = R4.Encounter(.emergency)
    encounter.json.setMember("reasonCode", to: Self.complaints.randomElement().map { [["text": .string($0)]] })
    // Ofcom reserves the telephone numbers 07700 900xxx for fictional use.
    let patient = R4.Patient(unknown: .init(phone: "07700 900\(Int.random(in: 100...999))", relationship: "caller"))
    let call = try await perform(OpenEncounter(at: service, for: .new(patient), encounter)).encounter.id
    let place = R4.Location("\(spot), \(street)", postcode: "ZZ99 \(Int.random(in: 1...9))ZZ")
    guard let task = try await perform(RequestAmbulance(for: call, from: service, priority, at: place)).task else {
      return
    }
    try await pause(about: category.waitSeconds)
    let claim = try await perform(ClaimTask(task, holder: Self.agent.user))
    try await pause(about: 4)
    _ = try await perform(AllocateUnit(unit, to: task, lease: claim.lease))
    for status: UnitStatus in [.mobile, .onScene, .conveying, .atHospital, .clear] {
      try await pause(about: 8)
      _ = try await perform(UpdateUnitStatus(unit, on: task, status))
    }
    let outcome = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx012")
    _ = try await perform(CloseEncounter(call, outcome: outcome, message: .suppressed(reason: "a synthetic call")))
  }
}
