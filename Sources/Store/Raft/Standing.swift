public import QuartetBase

/// A voter's reply to a replica that is rejoining after a restart. The voter's term is in ``Message/term``.
public struct Standing: Hashable, Sendable {
  /// Where the sender's log ends.
  public var last: EntryID
  /// A second-hand report: the newest log entry that the sender learnt of from other voters when it rejoined. Nil once
  /// the sender's own log has reached that entry.
  public var told: EntryID?
  /// Whether the sender is itself still rejoining. If so, this reply may omit entries that the sender has lost.
  public var isRejoining: Bool
  /// The configurations that may be in force, ascending. The first is committed, as far as the sender knows.
  public var configurations: [Placed]

  /// A configuration and the index of its entry.
  public struct Placed: Hashable, Sendable {
    public var index: LogIndex
    public var configuration: Configuration
    public init(index: LogIndex, configuration: Configuration) {
      self.index = index
      self.configuration = configuration
    }

    /// The sort key. The era comes first, because nodes restored from old disk copies can reach higher indexes in a
    /// divergent log.
    var rank: (era: UInt32, index: LogIndex) { (configuration.era, index) }
  }

  public init(last: EntryID, told: EntryID?, isRejoining: Bool, configurations: [Placed]) {
    self.last = last
    self.told = told
    self.isRejoining = isRejoining
    self.configurations = configurations
  }
}

extension EntryID {
  /// Whether a log that ends at this entry is at least as up to date as one that ends at `other` (Raft thesis, section
  /// 3.6.1).
  func reaches(_ other: EntryID) -> Bool { term != other.term ? term > other.term : index >= other.index }
}

/// Collects the other voters' terms and log positions for a rejoining replica, and decides when enough have answered.
struct Inquiry: Sendable {
  struct Answer: Hashable, Sendable {
    var voter: ReplicaID
    var term: Term
    var last: EntryID
    var mustReach: EntryID?
    var isRejoining: Bool
    var at: Moment
  }

  /// How complete the set of answers is.
  enum AnswerCoverage: Int, Comparable {
    case tooFew
    /// A majority of the voters has answered, not counting the asking replica or other voters that are rejoining.
    ///
    /// This majority overlaps every majority that has committed an entry. So if the asking replica has forgotten a
    /// committed entry, a voter that answered holds it or knows of it. The overlap remains if the configuration has
    /// changed by one voter.
    case enough
    /// Every voter has answered, except those that timed out or are isolated. Each has described its own log, so what
    /// voters have heard about each other's logs is not needed.
    case everybody
    static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
  }

  /// When the inquiry began. The timeout for a voter that has never answered runs from here.
  let began: Moment
  /// The voters that timed out in the previous inquiry. The current inquiry waits for them for only a tenth of the
  /// usual timeout.
  private let givenUp: [ReplicaID]
  /// When the query was last sent to all voters.
  var asked: Moment
  var nextQuestion: Moment
  /// The latest answer from each voter.
  private(set) var answers: [Answer] = []
  /// The configurations that may be in force, ascending; the first is committed.
  private(set) var configurations: [Standing.Placed]

  init(_ configurations: [Standing.Placed], givenUp: [ReplicaID] = [], at now: Moment) {
    began = now
    self.givenUp = givenUp
    asked = now
    nextQuestion = now
    self.configurations = configurations
  }

  /// Every voter of a configuration that may be in force.
  var voters: [ReplicaID] {
    var all: Set<ReplicaID> = []
    for placed in configurations { all.formUnion(placed.configuration.incoming + placed.configuration.outgoing) }
    return all.sorted()
  }

  var unansweredVoters: [ReplicaID] { voters.filter { voter in !answers.contains { $0.voter == voter } } }

  var highestTerm: Term { answers.map(\.term).max() ?? .zero }

  /// Returns the newest log entry that the voters have reported, ignoring the voters in `passedOver`. Any entry up to
  /// that one may have been committed.
  func newestEnd(_ reach: AnswerCoverage, without passedOver: [ReplicaID]) -> EntryID? {
    // An answer gives the voter's own last entry (`last`), and perhaps a newer one that it has only heard of
    // (`mustReach`). Ignore the latter once all reachable voters have answered. Otherwise voters would keep passing on
    // the id of an entry that none of them holds.
    let voters = voters
    let answers = answers.filter { voters.contains($0.voter) && !passedOver.contains($0.voter) }
    let ends = answers.map(\.last) + (reach == .everybody ? [] : answers.compactMap(\.mustReach))
    return ends.max { !$0.reaches($1) }
  }

  /// Returns a voter whose log ends at `end`, provided that the asker and the other voters that answered form a quorum
  /// without it. Returns nil otherwise.
  func holderNotNeededForQuorum(of end: EntryID, for asker: ReplicaID, without passedOver: [ReplicaID]) -> ReplicaID? {
    let counted = answers.filter { !passedOver.contains($0.voter) }
    guard let holder = counted.filter({ $0.last == end }).map(\.voter).min() else { return nil }
    let others = counted.map(\.voter).filter { $0 != holder } + [asker]
    // A majority in any one configuration suffices, because a candidate counts votes only against its newest
    // configuration.
    let couldElect = configurations.contains { Quorum($0.configuration).tally(others.contains) == .won }
    return couldElect ? holder : nil
  }

  mutating func record(_ answer: Answer, _ reported: [Standing.Placed]) {
    forget(answer.voter)
    answers.append(answer)
    // Drop configurations older than the reported committed one. Their voters may have been removed, and may never
    // answer.
    guard let committed = reported.first, let known = configurations.first else { return }
    if committed.rank > known.rank { configurations.removeAll { $0.rank < committed.rank } }
    for placed in reported where placed.rank >= known.rank && !configurations.contains(placed) {
      configurations.append(placed)
    }
    configurations.sort { $0.rank < $1.rank }
  }

  mutating func forget(_ voter: ReplicaID) { answers.removeAll { $0.voter == voter } }

  private var halves: [[ReplicaID]] {
    configurations.flatMap { [$0.configuration.incoming, $0.configuration.outgoing] }.filter { !$0.isEmpty }
  }

  private func voters(on nodes: [NodeID]) -> [ReplicaID] {
    let members = configurations.flatMap(\.configuration.members)
    return members.filter { $0.role != .learner && nodes.contains($0.node) }.map(\.replica)
  }

  /// Returns true if at least one voter is on an isolated node, and `asker` forms a majority with the voters that have
  /// answered it.
  func hasMajority(with asker: ReplicaID, against isolated: [NodeID]) -> Bool {
    let present = answers.map(\.voter) + [asker]
    return !voters(on: isolated).isEmpty && halves.allSatisfy { $0.count(where: present.contains) > $0.count / 2 }
  }

  /// Returns how complete the answers are, taking the worst result among the configurations that may be in force.
  /// - Parameter patience: how long to wait for an unreachable voter, or nil to wait indefinitely. Unless it is nil,
  ///   isolated voters are not waited for.
  func reach(for asker: ReplicaID, patience: Interval?, isolated: [NodeID], at now: Moment) -> AnswerCoverage {
    let excused = patience == nil ? [] : voters(on: isolated)
    return halves.map { reach(of: $0, for: asker, patience: patience, excused: excused, at: now) }.min() ?? .everybody
  }

  private func reach(
    of voters: [ReplicaID], for asker: ReplicaID, patience: Interval?, excused: [ReplicaID], at now: Moment
  ) -> AnswerCoverage {
    let others = voters.filter { $0 != asker }
    let replies = answers.filter { others.contains($0.voter) }
    if replies.count == others.count { return .everybody }
    // Before giving up on an unreachable voter, require the other voters to have answered the latest query. The
    // unreachable voter may have sent them more entries before it stopped, which their older answers would not show.
    let isSettled = others.filter { !excused.contains($0) }.allSatisfy { other in
      let heard = replies.first { $0.voter == other }?.at
      let patience = heard == nil && givenUp.contains(other) ? patience.map { $0 / 10 } : patience
      let silentSince = heard ?? began
      return heard.map { $0 >= asked } ?? false || patience.map { now - silentSince >= $0 } ?? false
    }
    if isSettled { return .everybody }
    let majority = voters.count / 2 + 1
    return replies.count(where: { !$0.isRejoining }) >= majority ? .enough : .tooFew
  }
}
