import Glibc
import Testing

@Suite("Night shifts in which every third step corrects an earlier one")
struct NightShiftTests {
  private static let isLong = getenv("QUARTET_LONG").map { String(cString: $0) } == "1"

  @Test("A correction reaches everything, or a warning names what it missed")
  func shifts() async throws {
    var unplayed = Set(ShiftStep.allCases)
    for seed in 1...UInt64(Self.isLong ? 60 : 3) {
      let shift = try NightShift(seed: seed)
      // Each simulated crash copies the cluster, so most seeds crash-test each kind of operation only once.
      shift.killsMax = Self.isLong && seed <= 8 ? .max : 1
      do {
        try await shift.run(steps: 72)
      } catch {
        let steps = shift.log.joined(separator: "\n")
        Issue.record("seed \(seed): \(error)\n\(steps)")
        return
      }
      unplayed.subtract(shift.played.keys)
    }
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
