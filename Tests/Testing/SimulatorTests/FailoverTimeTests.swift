import QuartetBase
import QuartetReplica
import QuartetTestSupport
import Testing

@testable import QuartetSimulator

/// The recovery times of GUARANTEES.md. Virtual time makes them the same on every machine.
@Suite("Writes resume in time")
struct FailoverTimeTests {
  private static let seeds: [UInt64] = ChosenSeeds.or(1...10)

  /// Returns, in ascending order, the longest write pause of each keyspace that the failed nodes led.
  private func pauses(ofSupplier: Bool = true, after fault: @escaping @Sendable (World, [Int]) -> Void) async throws
    -> [Interval]
  {
    try await onThread {
      try Self.seeds.flatMap { try FailoverRun(seed: $0).pauses(ofSupplier: ofSupplier, after: fault) }.sorted()
    }
  }

  private func check(_ pauses: [Interval], median: Interval, longest: Interval) throws {
    let (middle, last) = (pauses[pauses.count / 2], try #require(pauses.last))
    print("measured: \(pauses.count) pauses in virtual time, median \(middle), longest \(last)")
    #expect(middle <= median)
    #expect(last <= longest)
  }

  @Test("A supplier's nodes crash or freeze", arguments: [true, false])
  func lostSupplier(crashes: Bool) async throws {
    let pauses = try await pauses { world, nodes in
      for node in nodes { if crashes { world.kill(node) } else { world.pauseForGood(node) } }
    }
    try check(pauses, median: .seconds(1), longest: .milliseconds(1_500))
  }

  @Test(
    "A supplier's disks hang, its client ports close, or it drops large packets",
    arguments: [PartialFailure.Kind.stuck(.log), .unreachableForClients, .dropsLargeMessages(ofClientsToo: true)])
  func partialFailure(kind: PartialFailure.Kind) async throws {
    let pauses = try await pauses { world, nodes in world.partialFailure = PartialFailure(kind: kind, nodes: nodes) }
    try check(pauses, median: .seconds(2), longest: .seconds(2))
  }

  @Test("A node that stops gracefully hands over in less than an election timeout")
  func gracefulStop() async throws {
    let pauses = try await pauses(ofSupplier: false) { world, nodes in world.arrive(nodes[0], .stopping) }
    try check(pauses, median: .milliseconds(299), longest: .milliseconds(1_500))
  }

  @Test("A node serves within three seconds of its restart")
  func restart() async throws {
    let times = try await onThread { try Self.seeds.map { try FailoverRun(seed: $0).restartTime() }.sorted() }
    try check(times, median: .seconds(3), longest: .seconds(3))
  }
}
