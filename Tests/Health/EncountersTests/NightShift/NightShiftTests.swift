import QuartetTestSupport
import Testing

@Suite("Night shifts in which every third step corrects an earlier one")
struct NightShiftTests {
  @Test("A correction reaches everything, or a warning names what it missed")
  func shifts() async throws {
    var unplayed = Set(ShiftStep.allCases)
    for seed in ChosenSeeds.or(1...3) {
      let shift = try NightShift(seed: seed)
      // Each simulated crash copies the cluster, so most seeds crash-test each kind of operation only once.
      shift.killsMax = seed.isMultiple(of: 8) ? .max : 1
      do {
        try await shift.run(steps: 72)
      } catch {
        let steps = shift.log.joined(separator: "\n")
        Issue.record("seed \(seed): \(error)\n\(steps)")
        return
      }
      unplayed.subtract(shift.played.keys)
    }
    guard !ChosenSeeds.exist else { return }
    #expect(unplayed.isEmpty, "no shift played \(unplayed)")
  }

  @Test("Each operation with several commits completes from stored state, wherever its caller dies")
  func kills() async throws {
    let shift = try NightShift(seed: 1)
    shift.killsMax = .max
    try await shift.playOperationsWithSeveralCommits()
    let expected = """
      amendEncounter cancelEncounter linkPatient markEnteredInError merge mutualAid rebook requestAmbulance \
      setDisposition upgradePriority
      """
    #expect(shift.killed.keys.sorted().joined(separator: " ") == expected)
  }
}
