public import QuartetBase

/// What a voter tells one that asks after its start; ``Message/term`` says its term.
public struct Standing: Hashable, Sendable {
  /// Where the sender's log ends.
  public var last: EntryID
  /// The newest end that it was told of and has not reached.
  public var told: EntryID?
  /// The sender has started as well and takes no part yet: what it has forgotten is not in its answer.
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

    /// Old disk copies count indexes on their own, so the era comes first.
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
  /// Whether a log that ends here holds everything committed that one with the other end holds (TH 3.6.1).
  func reaches(_ other: EntryID) -> Bool { term != other.term ? term > other.term : index >= other.index }
}

/// The questions that a replica asks the other voters after a start, and what they told.
struct Inquiry: Sendable {
  struct Answer: Hashable, Sendable {
    var voter: ReplicaID
    var term: Term
    var last: EntryID
    var mustReach: EntryID?
    var isRejoining: Bool
    var at: Moment
  }

  /// Who has answered, of those that must.
  enum Reach: Int, Comparable {
    case tooFew
    /// A majority without the asker, of voters that take part: one of them holds any entry that the asker helped to commit, or was
    /// told of it. The majority of a configuration that differs by one voter has another voter than the asker in common with it.
    case enough
    /// Everybody who has not been silent for long: who holds such an entry says so itself.
    case everybody
    static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
  }

  /// When it began; a voter that never answered has been silent since.
  let began: Moment
  /// The voters that the last inquiry did without. They have had their time, and get only a tenth of it again.
  private let givenUp: [ReplicaID]
  /// When everybody was asked last.
  var asked: Moment
  var nextQuestion: Moment
  /// The newest of each voter.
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

  var silentVoters: [ReplicaID] { voters.filter { voter in !answers.contains { $0.voter == voter } } }

  var highestTerm: Term { answers.map(\.term).max() ?? .zero }

  /// The newest log end that may hold a committed entry.
  func newestEnd(_ reach: Reach, without passedOver: [ReplicaID]) -> EntryID? {
    // What somebody was told of and nobody has would pass from one to the other for ever.
    let voters = voters
    let answers = answers.filter { voters.contains($0.voter) && !passedOver.contains($0.voter) }
    let ends = answers.map(\.last) + (reach == .everybody ? [] : answers.compactMap(\.mustReach))
    return ends.max { !$0.reaches($1) }
  }

  /// A voter whose log ends at `end`, if the others that have answered could elect a leader without it.
  func dispensableHolder(of end: EntryID, for asker: ReplicaID, without passedOver: [ReplicaID]) -> ReplicaID? {
    let counted = answers.filter { !passedOver.contains($0.voter) }
    guard let holder = counted.filter({ $0.last == end }).map(\.voter).min() else { return nil }
    let others = counted.map(\.voter).filter { $0 != holder } + [asker]
    // One configuration is enough, because a candidate counts votes by its newest alone.
    let couldElect = configurations.contains { Quorum($0.configuration).tally(others.contains) == .won }
    return couldElect ? holder : nil
  }

  mutating func record(_ answer: Answer, _ reported: [Standing.Placed]) {
    forget(answer.voter)
    answers.append(answer)
    // Whom a committed configuration replaced need not be asked, and may never answer.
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

  /// Whether some voters are isolated, and those that have answered are a majority together with the asker.
  func hasMajority(with asker: ReplicaID, against isolated: [NodeID]) -> Bool {
    let present = answers.map(\.voter) + [asker]
    return !voters(on: isolated).isEmpty && halves.allSatisfy { $0.count(where: present.contains) > $0.count / 2 }
  }

  /// How many have answered.
  ///
  /// - Parameter patience: after how long a silent voter is done without; nil: never. An isolated voter gets no time.
  func reach(for asker: ReplicaID, patience: Interval?, isolated: [NodeID], at now: Moment) -> Reach {
    let excused = patience == nil ? [] : voters(on: isolated)
    return halves.map { reach(of: $0, for: asker, patience: patience, excused: excused, at: now) }.min() ?? .everybody
  }

  private func reach(
    of voters: [ReplicaID], for asker: ReplicaID, patience: Interval?, excused: [ReplicaID], at now: Moment
  ) -> Reach {
    let others = voters.filter { $0 != asker }
    let replies = answers.filter { others.contains($0.voter) }
    if replies.count == others.count { return .everybody }
    // Only fresh answers count beside a silence: one that was given before somebody else stopped may hide what that one knew.
    let isSettled = others.filter { !excused.contains($0) }.allSatisfy { other in
      let heard = replies.first { $0.voter == other }?.at
      let patience = heard == nil && givenUp.contains(other) ? patience.map { $0 / 10 } : patience
      return heard.map { $0 >= asked } ?? false || patience.map { now - (heard ?? began) >= $0 } ?? false
    }
    if isSettled { return .everybody }
    let majority = voters.count / 2 + 1
    return replies.count(where: { !$0.isRejoining }) >= majority ? .enough : .tooFew
  }
}
