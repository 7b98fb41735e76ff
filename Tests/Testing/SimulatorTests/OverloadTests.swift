import QuartetBase
import QuartetTestSupport
import Testing

@Suite("Admission under overload")
struct OverloadTests {
  /// The last four cover ranged writes beside a flood of reads, cheap writes among costly ones, a first burst, and
  /// costly writes after others whose session had expired.
  private static let keptSeeds: [UInt64] = [246_880_835, 1, 2_436_982_383, 854_946_728, 2_958_377_891, 1_485_712_978]

  @Test(
    "A light caller is served and keeps its lease, and heavy callers still get work done",
    arguments: ChosenSeeds.or(keptSeeds))
  func fairness(seed: UInt64) throws {
    let run = try OverloadRun(seed: seed)
    let load = [3, 10, 50][Int(seed % 3)]
    let tally = try run.run(load: load, for: .seconds(8))
    let context: Comment =
      "seed \(seed): \(run.heavyCallers) callers of \(run.kinds), reads \(run.heavyRead != nil), shared \(run.isShared), load \(load): \(tally)"
    #expect(tally.lightFailures.isEmpty && !tally.hasLostLease, context)
    // It sends twelve requests a second, and the last of them may still be waiting.
    #expect(tally.lightAnswers >= 72, context)
    #expect(tally.lightWait <= OverloadRun.timePerWork * Int64(6 * Limits.transactionBytesMax), context)
    // No load lets them finish more than the slowest node can apply.
    #expect(tally.heavyShare >= 0.5, context)
    #expect(run.heavyRead == nil || tally.heavyReadShare >= 0.5, context)
  }

  /// In the further seeds, each write takes a second to cross the link.
  @Test(
    "At twice a link's capacity, the writes that are answered in time use four fifths of it",
    arguments: ChosenSeeds.or(keptSeeds + [3_790_126_955, 2_920_144_853, 4_265_722_255, 558_024_936]))
  func slowLink(seed: UInt64) throws {
    // The simulator's shortest sessions would expire while one write crosses the link.
    let run = try OverloadRun(seed: seed, sessionTimeToLive: .seconds(3_600))
    let (share, failures, setting) = try run.runOnSlowLink(for: .seconds(12))
    let context: Comment = "seed \(seed): \(setting), \(run.heavyCallers) callers, shared \(run.isShared)"
    #expect(share >= 0.8, context)
    #expect(failures == [], context)
  }
}
