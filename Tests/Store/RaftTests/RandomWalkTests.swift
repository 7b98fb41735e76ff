import QuartetBase
import QuartetRaft
import QuartetTestSupport
import Testing

@Suite("Random walks")
struct RandomWalkTests {
  static let seeds: UInt64 = 40

  @Test(
    "No law breaks under loss, repetition, reordering, crashes, drift and changes of membership, and peace brings agreement"
  )
  func walks() {
    var failures: [String] = []
    var seen: [String: Int] = [:]
    var reads = 0
    var commits: UInt64 = 0
    let count = Self.seeds
    for seed in ChosenSeeds.or(Array(1...count) + [2_247_327_289]) {
      var walk = RandomWalk(seed: seed)
      walk.run(steps: 5_000)
      let unrest = walk.damages ? nil : walk.heal()
      seen.merge(walk.world.laws.seen, uniquingKeysWith: +)
      reads += walk.world.laws.readsAnswered
      commits += walk.world.laws.newestCommit.rawValue
      for text in walk.world.laws.broken.prefix(2) { failures.append("seed \(seed): \(text)") }
      if let unrest { failures.append("seed \(seed): \(unrest)") }
    }
    #expect(failures.isEmpty, "\(failures.prefix(20))")
    guard !ChosenSeeds.exist else { return }
    // A walk that never gets anywhere would prove nothing.
    #expect(reads > Int(count) * 10, "\(reads) reads were answered")
    let rare = ["joint entry", "truncated", "snapshot", "transfer succeeded", "resumedVoting", "load", "by lease"]
    let unseen = rare.filter { kind in !seen.contains { $0.key.hasSuffix(kind) } }
    #expect(unseen.isEmpty, "\(unseen) never happened")
    #expect(commits > count * 30, "\(commits) entries were committed")
  }
}
