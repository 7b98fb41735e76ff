import QuartetBase

/// What the client knows and does in one keyspace.
struct Route: Sendable {
  let keyspace: String
  /// The believed leader's name and its term.
  var leader: String?
  var term: UInt64 = 0
  /// The latest era that any node has shown, and since when. Leaders of earlier ones are deposed, or old disk copies.
  private(set) var era: (number: UInt32, since: Moment) = (0, .zero)
  /// The latest era that each source has shown, by its index.
  private var shownEras: [UInt32] = []
  /// The node whose map, the last that came, names no leader; nil when that map names one.
  var leaderlessAt: String?
  /// Since when the only leaders that nodes name are of lower terms.
  var lowerTermSince: Moment?
  /// When it was first believed.
  private(set) var believedSince = Moment.zero
  /// Who said that they do not lead (at that term or before): maps of nodes that lag still name them for a while. While
  /// leadership is handed over, that is the old leader and the next.
  private var refuted: [(name: String, term: UInt64, until: Moment)] = []

  var confirmed = ConfirmedRevision()

  /// Rises with each change of belief and each loss of the leader's connection.
  var epoch: UInt64 = 0
  /// Writes of this epoch without an answer, and since when there has been none.
  var waitingWrites = 0
  var quietSince = Moment.zero

  /// Oldest first. There are several only if one caller's waiting write has crowded a session that others need.
  var sessions: [Session] = []
  /// The call that opens one.
  var opening: CallID?
  /// The calls that close them at a shutdown.
  var closing: [CallID] = []
  /// The request under which a session is asked for, the same until there is an answer: each name that is given up may
  /// leave a session behind. Zero: none is open.
  var openingRequest = Identifier.zero
  /// Whether opening is tried without being remembered, because the memory for requests is full.
  var opensUnnamed = false
  var writers: [Writer] = []
  /// The writer whose turn is next.
  var nextWriter = 0
  /// The writes of all writers that wait for a place in a session.
  var queuedCalls = 0
  var queuedBytes = 0
  /// How long the last write took that was answered, or at least that one that was not in time.
  var writeTook = Interval.zero
  /// The queue is being worked on: who ends a call of it meanwhile need not.
  var isPumping = false
  /// Bytes of writes that have their place and are not ended.
  var bytesOut = 0
  var window = SendWindow()
  /// Calls that wait for a leader.
  var stalled = CallQueue()

  init(keyspace: String) { self.keyspace = keyspace }

  mutating func learnEra(of term: UInt64, from source: Source, at now: Moment) {
    let shown = Term(term).era
    guard shown > 0 else { return }
    while shownEras.count <= source.index { shownEras.append(0) }
    shownEras[source.index] = max(shownEras[source.index], shown)
    if shown > era.number { era = (shown, now) }
  }

  /// Returns to the latest era that another source has shown. The leader is forgotten too, because the source may have
  /// named it or its term.
  mutating func forget(_ source: Source) {
    if shownEras.indices.contains(source.index) { shownEras[source.index] = 0 }
    let latest = shownEras.max() ?? 0
    if latest < era.number { era = (latest, .zero) }
    (leader, term, leaderlessAt, lowerTermSince, refuted) = (nil, 0, nil, nil, [])
    confirmed = ConfirmedRevision()
  }

  func isFenced(_ term: UInt64) -> Bool { Term(term).era < era.number }

  func isRefuted(_ name: String, _ term: UInt64, at now: Moment) -> Bool {
    refuted.contains { $0.name == name && term <= $0.term && now < $0.until }
  }

  mutating func refute(_ name: String, _ term: UInt64, until: Moment) {
    refuted.removeAll { $0.name == name }
    refuted.append((name, term, until))
  }

  mutating func believe(_ name: String, _ term: UInt64, at now: Moment) {
    refuted.removeAll { $0.name == name || $0.term < term }
    if leader != name || self.term != term { believedSince = now }
    leader = name
    leaderlessAt = nil
    self.term = term
  }

  func isDoubted(at now: Moment, after interval: Interval) -> Bool {
    waitingWrites > 0 && now - quietSince >= interval
  }
}
