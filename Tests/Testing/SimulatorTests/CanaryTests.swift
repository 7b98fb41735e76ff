import QuartetSimulator
import Testing

/// Injects one known bug in every test run, to prove that the simulator can find bugs. `Tests/run --long mistakes`
/// injects all the others.
@Suite struct CanaryTests {
  @Test("A planted mistake is found by the rule that it breaks")
  func found() async throws {
    let reports = try await Seeds.run((1...8).map { SimulationOptions(seed: $0, defect: .forgetsVotes) })
    #expect(reports.contains { ($0.violation ?? "").hasPrefix("term and vote:") })
  }
}
