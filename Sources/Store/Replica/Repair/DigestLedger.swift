import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// What replicas of one group reported of themselves at the same indexes.
struct DigestLedger {
  private struct Point {
    var index: LogIndex
    /// Ascending by replica.
    var reports: [(replica: ReplicaID, chain: Digest, set: Digest)]
  }
  /// Ascending by index; only the newest few matter, since a difference stays in the chain for ever.
  private var points: [Point] = []
  private static let pointsMax = 8
  /// Replicas that cannot come to an index at which the others have reported unless one of these gives them its state.
  private var speechless: Set<ReplicaID> = []
  /// Through here a majority has agreed with this replica. What others said before means nothing any more: they may have been
  /// rebuilt since, and those who contradicted them may have been removed.
  private(set) var settled = LogIndex.zero
  /// It outlives the points that showed it.
  private(set) var dispute: Dispute?

  init(dispute: Dispute? = nil) { self.dispute = dispute }

  enum Verdict: Equatable {
    case agreed
    /// A majority of voters agrees on something else than this replica has.
    case outvoted
    /// Replicas differ, and those that have not reported yet will tell which of them is right.
    case undecided
    /// Every voter has reported, and no value has a majority.
    case noMajority
  }

  /// The log that a replica needs is gone. Were it waited for, one replica that differs while others lag so far behind would
  /// stop its group for ever: whoever is in doubt gives its state to nobody. It is for those who can tell to decide.
  mutating func cannotTell(_ replica: ReplicaID) { speechless.insert(replica) }

  /// - Returns: false when it was known.
  @discardableResult
  mutating func record(_ index: LogIndex, from replica: ReplicaID, chain: Digest, set: Digest) -> Bool {
    speechless.remove(replica)
    if !points.contains(where: { $0.index == index }) {
      points.append(Point(index: index, reports: []))
      points.sort { $0.index < $1.index }
      if points.count > Self.pointsMax { points.removeFirst() }
    }
    guard let position = points.firstIndex(where: { $0.index == index }),
      !points[position].reports.contains(where: { $0.replica == replica })
    else { return false }
    points[position].reports.append((replica, chain, set))
    return true
  }

  /// What a replica has reported of an index.
  func report(of replica: ReplicaID, at index: LogIndex) -> (chain: Digest, set: Digest)? {
    points.first { $0.index == index }?.reports.first { $0.replica == replica }.map { ($0.chain, $0.set) }
  }

  /// Whether two replicas have reported different things of the same index, and no majority has agreed with this one since.
  func contradicts(_ replica: ReplicaID, _ own: ReplicaID) -> Bool {
    points.contains { point in
      guard point.index > settled, let mine = point.reports.first(where: { $0.replica == own }),
        let theirs = point.reports.first(where: { $0.replica == replica })
      else { return false }
      return mine.chain != theirs.chain || mine.set != theirs.set
    }
  }

  /// Forgets what this replica has said: its state was replaced.
  mutating func forget(_ replica: ReplicaID) {
    settled = .zero
    dispute = nil
    disregard(replica)
  }

  /// What another replica has reported counts no longer.
  mutating func disregard(_ replica: ReplicaID) {
    for position in points.indices { points[position].reports.removeAll { $0.replica == replica } }
    dispute?.opponents.removeAll { $0 == replica }
  }

  /// Judges this replica by what it has reported itself. A verdict against it holds for ever, since a difference stays in
  /// the chain; whether replicas differ without a verdict is told by the newest point.
  ///
  /// - Parameters:
  ///   - learners: heard where a voter cannot tell.
  ///   - areVotersFinal: false while a change of members may be undone.
  mutating func verdict(
    for own: ReplicaID, voters: [ReplicaID], learners: [ReplicaID] = [], areVotersFinal: Bool = true
  ) -> Verdict {
    let witnesses = voters.filter { !speechless.contains($0) }
    let found = verdict(
      for: own, voters: voters,
      witnesses: witnesses.count == voters.count ? voters : witnesses + learners.filter { !speechless.contains($0) })
    reviewDispute(own, voters, areVotersFinal)
    return found == .agreed && dispute != nil ? .undecided : found
  }

  /// A dispute ends when a majority agrees with this replica, or when each opponent agrees, gives up its state or leaves.
  private mutating func reviewDispute(_ own: ReplicaID, _ voters: [ReplicaID], _ areVotersFinal: Bool) {
    if let index = dispute?.index, settled > .zero, settled >= index { dispute = nil }
    var index = dispute?.index ?? .zero
    var opponents = Set(dispute?.opponents ?? [])
    for point in points where point.index > settled {
      guard let mine = point.reports.first(where: { $0.replica == own }) else { continue }
      for report in point.reports where voters.contains(report.replica) {
        if report.chain != mine.chain || report.set != mine.set {
          opponents.insert(report.replica)
          index = max(index, point.index)
        } else if point.index >= index {
          opponents.remove(report.replica)
        }
      }
    }
    if areVotersFinal { opponents.formIntersection(voters) }
    dispute = opponents.isEmpty ? nil : Dispute(index: index, opponents: opponents.sorted())
  }

  private mutating func verdict(for own: ReplicaID, voters: [ReplicaID], witnesses: [ReplicaID]) -> Verdict {
    var newest: Verdict?
    for point in points.reversed() where point.index > settled {
      guard let verdict = verdict(at: point, own, voters, witnesses) else { continue }
      if verdict == .outvoted || verdict == .noMajority { return verdict }
      newest = newest ?? verdict
      // Nor would it be here without a difference: whoever agrees with a majority now has agreed all along.
      if verdict == .agreed {
        settled = point.index
        break
      }
    }
    return newest ?? .agreed
  }

  /// nil where the point tells nothing yet.
  private func verdict(
    at point: Point, _ own: ReplicaID, _ voters: [ReplicaID], _ witnesses: [ReplicaID]
  ) -> Verdict? {
    guard let mine = point.reports.first(where: { $0.replica == own }) else { return nil }
    let votes = point.reports.filter { witnesses.contains($0.replica) }
    // One alone proves nothing.
    let quorum = max(witnesses.count / 2 + 1, min(2, voters.count))
    func agreeing(_ one: (replica: ReplicaID, chain: Digest, set: Digest)) -> Int {
      votes.count { $0.chain == one.chain && $0.set == one.set }
    }
    if agreeing(mine) >= quorum { return .agreed }
    if votes.contains(where: { agreeing($0) >= quorum }) { return .outvoted }
    if witnesses == voters, votes.count == voters.count { return .noMajority }
    let isContradicted = point.reports.contains { report in
      voters.contains(report.replica) && (report.chain != mine.chain || report.set != mine.set)
    }
    return isContradicted ? .undecided : nil
  }
}
