import QuartetBase
import QuartetRaft
import Testing

@Suite("Opening an era")
struct OpeningEraTests {
  /// Completes one disk write, delivers one message, or ticks the leader. The random order varies who sees each step
  /// first.
  private func advance(_ world: World, by random: inout SplitMix64) {
    if world.ids.shuffled(using: &random).contains(where: { world.persist($0) }) { return }
    guard world.network.isEmpty else { return world.deliver(random.below(world.network.count)) }
    world.now = world.now + world.timing.heartbeat
    world.tick(World.id(1))
  }

  @Test("Whenever the leader dies between the stamp and the era's first entry, the others serve", arguments: 1...4)
  func leaderDies(seed: Int) throws {
    for steps in 0..<200 {
      let stage = Stage()
      try #require(["cluster 1 2 3", "elect 1", "change 1 1 2 3 era=1"].flatMap(stage.perform).isEmpty)
      let world = stage.world
      var random = SplitMix64(seed: UInt64(seed))
      for _ in 0..<steps { advance(world, by: &random) }
      let hasEnded = world.ids.allSatisfy { world.group($0).committedEra == 1 }
      world.crash(World.id(1))
      world.network.removeAll { $0.from == World.id(1) }
      world.run(.seconds(4))
      let leader = world.group(try #require(world.leader, "after \(steps) steps"))
      #expect(leader.hasCommittedInTerm && leader.committedEra == leader.configuration.era && world.laws.broken.isEmpty)
      if hasEnded { return }
    }
    Issue.record("the era never began")
  }

  @Test("Its election does not keep leadership away from the preferred nation for longer")
  func preference() {
    let changes = (1...4).flatMap { ["change 1 1h 2 3 era=\($0)", "run 300"] }
    let script =
      ["prefer 10000", "cluster 1h 2 3", "elect 1", "propose 1 a"] + changes
      + ["transfer 1 2", "run 300", "expect 2 role=leader term=4.1", "run 11000", "expect 1 role=leader"]
    #expect(script.flatMap(Stage().perform) == [])
  }
}
