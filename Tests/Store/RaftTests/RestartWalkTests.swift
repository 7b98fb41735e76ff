import QuartetTestSupport
import Testing

@Suite("Walks with older copies of disks")
struct RestartWalkTests {
  @Test(
    "Nothing committed is missing and no term has two leaders while at most n - q voters are hit",
    arguments: [3, 4, 5, 7])
  func walks(voters: Int) {
    let seeds = ChosenSeeds.or(1...50)
    var failures: [String] = []
    var rejoined = 0
    for seed in seeds {
      var walk = RestartWalk(seed: seed, voters: voters)
      walk.run(steps: 5_000)
      if walk.broken.isEmpty { walk.heal() }
      rejoined += walk.rejoined
      for text in walk.broken { failures.append("seed \(seed): \(text)") }
    }
    #expect(failures.isEmpty, "\(failures.prefix(10))")
    guard !ChosenSeeds.exist else { return }
    // The test would prove nothing unless rolled-back voters actually rejoin.
    #expect(rejoined >= seeds.count / 2, "\(rejoined) copies caught up")
  }
}
