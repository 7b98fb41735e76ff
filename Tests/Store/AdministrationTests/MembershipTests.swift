import QuartetAdministration
import QuartetBase
import QuartetRaft
import QuartetTestSupport
import Testing

@Suite("Changes of members")
struct MembershipTests {
  /// Runs one membership change, and checks that it gets as far as the dead nodes allow. Returns false if the case is
  /// skipped because it has no live quorum or no desired voter.
  private func follow(_ shape: Shape) throws -> Bool {
    let (present, desired, dead) = (shape.present, shape.desired, shape.dead)
    let voters = present.members.filter(\.votes)
    guard desired.members.contains(where: \.votes),
      voters.count(where: { !dead.contains($0.replica) }) * 2 > voters.count
    else { return false }

    var walk = Walk(from: present, to: try shape.goal(), dead: dead)
    let end = try walk.run()
    let wanted = desired.members.filter(\.votes)
    let late = Set(wanted.map(\.replica)).subtracting(present.incoming).intersection(dead)
    let living = wanted.count { !dead.contains($0.replica) }
    switch end {
    case .done:
      try require(walk.present == desired, "ends with \(walk.present)")
    case .wait(.newcomers(let absentees)):
      try require(Set(absentees.map(\.replica)).isSubset(of: late), "waits for \(absentees)")
    case .wait(.desiredMajority(let shortfall)):
      try require(late.isEmpty && living * 2 <= wanted.count, "could go on: \(shortfall)")
      try require(Set(shortfall.missing.map(\.replica)) == dead.intersection(wanted.map(\.replica)), "\(shortfall)")
    case .wait(.place(let first, let shortfall)):
      let rest = walk.present.members.filter { $0.votes && $0.replica != first.replica }
      try require(rest.count { !dead.contains($0.replica) } * 2 <= rest.count, "could go on: \(shortfall)")
      try require(desired.members.contains { $0.node == first.node && $0.replica != first.replica }, "\(first)")
    default: throw Walk.Fault(description: "ends with \(end)")
    }
    // Unless a replica is being replaced on its own node, only dead nodes can stall a change.
    if !shape.places.contains(where: { $0.wish == .replacedVoter || $0.wish == .replacedLearner }) {
      try require((end == .done) == (late.isEmpty && living * 2 > wanted.count), "ends with \(end)")
      // No intermediate configuration may tolerate fewer failures than the weaker of the initial and final ones.
      let bearable = min(spare(present.incoming, dead), spare(wanted.map(\.replica), dead))
      for half in walk.passed.flatMap({ [$0.incoming, $0.outgoing] }) where !half.isEmpty {
        try require(spare(half, dead) >= bearable, "\(half) bears fewer losses")
      }
    }
    return true
  }

  /// How many more of the voters may be lost.
  private func spare(_ voters: [ReplicaID], _ dead: Set<ReplicaID>) -> Int {
    voters.count { !dead.contains($0) } - (voters.count / 2 + 1)
  }

  private func require(_ holds: Bool, _ otherwise: @autoclosure () -> String) throws {
    guard holds else { throw Walk.Fault(description: otherwise()) }
  }

  private func followAll(_ shapes: ((Shape) -> Void) -> Void) -> Int {
    var followed = 0
    var faults = 0
    shapes { shape in
      do {
        if try follow(shape) { followed += 1 }
      } catch {
        faults += 1
        if faults <= 3 { Issue.record("\(shape.places): \(error)") }
      }
    }
    #expect(faults == 0)
    return followed
  }

  @Test("Seven nodes: from all voters to all others, with every minority dead")
  func voters() { #expect(followAll { Shape.forEach(7, of: Place.voting, $0) } > 500) }

  @Test("Three nodes: voters, learners and replaced stores")
  func threeNodes() { #expect(followAll { Shape.forEach(3, of: Place.all, $0) } > 500) }

  @Test("Seven nodes: a sample of voters, learners and replaced stores")
  func sample() {
    var random = SplitMix64(seed: 7)
    let followed = followAll { body in
      for _ in 0..<2_000 {
        body(Shape(places: (0..<7).map { _ in Place.all[Int(random.next() % UInt64(Place.all.count))] }))
      }
    }
    #expect(followed > 500)
  }

  @Test("Without consent no supplier or node that could be lost becomes one that could not")
  func margin() throws {
    var random = SplitMix64(seed: 3)
    var (held, finished) = (0, 0)
    for _ in 0..<2_000 {
      var shape = Shape(places: (0..<7).map { _ in Place.voting[Int(random.next() % UInt64(Place.voting.count))] })
      // Revive most nodes, because with many dead ones there is no fault tolerance to preserve.
      for place in shape.places.indices where random.next() % 4 > 0 { shape.places[place].loss = .none }
      shape.suppliers = shape.places.map { _ in ["a", "b", "c"][Int(random.next() % 3)] }
      let (present, dead) = (shape.present, shape.dead)
      guard !shape.desired.incoming.isEmpty, !present.incoming.isEmpty, spare(present.incoming, dead) >= 0 else {
        continue
      }
      var walk = Walk(from: present, to: try shape.goal(acceptsLosses: false), dead: dead)
      switch try walk.run() {
      case .wait(.losses): held += 1
      case .done: finished += 1
      default: break
      }
      for supplier in ["a", "b", "c"] {
        func bears(_ configuration: Configuration) -> Bool {
          let lost = configuration.members.filter { $0.supplier == supplier }.map(\.replica)
          return spare(configuration.incoming, dead.union(lost)) >= 0
        }
        // Skip a supplier without a live voter, since it is already lost.
        let votes = present.members.contains { $0.votes && $0.supplier == supplier && !dead.contains($0.replica) }
        if votes && bears(present) { #expect(walk.passed.allSatisfy(bears), "\(supplier) in \(shape)") }
      }
      if spare(present.incoming, dead) > 0 {
        #expect(walk.passed.allSatisfy { spare($0.incoming, dead) > 0 }, "\(shape)")
      }
    }
    #expect(held > 100)
    #expect(finished > 100)
  }

  /// The indexes of `Place.all` at which to start enumerating. Those with no live voter at or after them are skipped,
  /// because they give no working group.
  private static let firsts = Place.all.indices.filter { first in
    Place.all[first...].contains { $0.now == .voter && $0.loss == .none }
  }

  @Test("Seven nodes: all voters, learners and replaced stores", .long("members"), arguments: firsts)
  func everything(first: Int) {
    #expect(followAll { Shape.forEach(7, of: Place.all, first: first, $0) } > 1_000)
  }
}
