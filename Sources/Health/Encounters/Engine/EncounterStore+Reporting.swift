import QuartetBase
import QuartetClient

extension StoreContext {
  /// Runs an operation, and reports its end to the client's hook if there is one.
  func reporting<Result>(
    _ name: String, in home: Nation?, _ operation: () async throws(EncounterError) -> Result
  ) async throws(EncounterError) -> Result {
    guard let reporter = (rawStore(of: .england) as? Keyspace)?.reporter else {
      return try await operation()
    }
    reporter.unreported.begin()
    defer { reporter.unreported.end() }
    let begun: ContinuousClock.Instant = .now
    func report(_ error: EncounterError?) {
      let finished = QuartetClient.Event.Operation(
        name: name, keyspace: home?.description, duration: .now - begun, outcome: error?.outcome ?? .applied,
        errorCode: error?.code.name)
      reporter.report(.operation(finished))
    }
    do {
      let result: Result = try await operation()
      report(nil)
      return result
    } catch {
      report(error)
      throw error
    }
  }
}
