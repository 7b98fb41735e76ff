import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetNetwork
import QuartetTestSupport

/// The services, agent and requests that tests of encounters use.
enum EncounterLab {
  static let agent = Agent(user: "555086689106", role: "call handler", organisation: "X26", software: "lab 1")
  static let morning = instant("2026-01-10T09:00:00Z")
  /// A service of each nation, in the order of `Nation.allCases`.
  static let services = zip(Nation.allCases, ["X26", "SN924", "7A1AU", "ZT001"]).map { service($0, $1) }
  static let ambulance = service(.england, "RX6")

  static func instant(_ text: String) -> Instant {
    guard let instant = Instant(text) else { preconditionFailure("no instant: \(text)") }
    return instant
  }

  static func service(_ nation: Nation, _ code: String) -> Service {
    guard let service = Service(nation, code) else { preconditionFailure("no ODS code: \(code)") }
    return service
  }

  static func unit(_ callsign: String) -> QuartetEncounters.Unit {
    guard let unit = QuartetEncounters.Unit(callsign, of: ambulance) else {
      preconditionFailure("no callsign: \(callsign)")
    }
    return unit
  }

  static func request(_ id: Identifier = .random(), at: Instant = morning) -> Request {
    Request(id, by: agent, at: at, deadline: .seconds(2))
  }

  /// Asks again while nobody answers.
  static func patiently<Value>(
    _ question: () async throws(EncounterError) -> Value
  ) async throws(EncounterError) -> Value {
    let end = Clock.now() + .hangLimit
    while true {
      do throws(EncounterError) {
        return try await question()
      } catch {
        let mayPass = error.code == .unavailable || error.code == .deadline || error.outcome == .unknown
        guard mayPass, Clock.now() < end else { throw error }
      }
      try? await Task.sleep(nanoseconds: 5_000_000)
    }
  }
}
