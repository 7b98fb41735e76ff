import QuartetSimulator
import Testing

/// A rig that finds nothing proves nothing, so one mistake is planted in every run of the tests. All others are planted by
/// `Tests/run --long mistakes`.
@Suite struct CanaryTests {
  @Test("A planted mistake is found by the rule that it breaks")
  func found() async throws {
    let reports = try await Seeds.run((1...8).map { SimulationOptions(seed: $0, defect: .forgetsVotes) })
    #expect(reports.contains { ($0.violation ?? "").hasPrefix("term and vote:") })
  }
}
