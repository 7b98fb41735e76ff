package import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire
import Synchronization

/// A partition detector for one read. It stops the read from waiting for a partitioned nation, by falling back to a
/// stale read from a single node.
///
/// When a linearizable read is slow, a stale read is sent in parallel. If every reachable node's state is older than an
/// election takes, no leader is reachable: the nation counts as "away", and the stale answer is used. If some node's
/// state is recent, the stale answer is discarded and the original read continues.
package struct AbsenceWatch: Sendable {
  /// The maximum age of a stale answer.
  package static let staleAgeMax: Interval = .seconds(7 * 24 * 3_600)
  private static let lateAfter: Interval = .milliseconds(100)
  private static let awayAfter: Interval = .seconds(2)
  /// How long to wait for another node to show a more recent state. This includes the time that a new client needs to
  /// connect.
  private static let othersPatience: Interval = .milliseconds(200)
  /// The longest timeout with which a read still falls back to stale data. It equals the default deadline: a client
  /// that sets a longer timeout is assumed to prefer waiting for current data.
  static let timeoutMax: Interval = .seconds(10)

  typealias Answer = StaleReply<ReadResult.Value>

  private enum ReadRaceResult: Sendable {
    case fresh(Result<Answer, QuartetError>)
    case old(Answer)
    case nothing
  }

  private let store: any KeyValueStore
  private let recent: RecentContacts
  private let options: ReadOptions

  init(_ store: any KeyValueStore, _ recent: RecentContacts, _ options: ReadOptions) {
    self.store = store
    self.recent = recent
    self.options = options
  }

  /// - Parameter isAway: true if the caller has already found the nation to be partitioned.
  func read(_ query: ReadRequest.Query, isAway: Bool) async throws(QuartetError) -> (Answer, isAway: Bool) {
    if isAway { return (try await stale(query, maxAge: Self.staleAgeMax, options).get(), true) }
    let prefersToWait: Bool = options.timeout.map { $0 > Self.timeoutMax } == true
    guard !prefersToWait, recent.finding(of: store.name) != .heard else { return (try await fresh(query).get(), false) }
    let (result, isAway) = await withTaskGroup(of: ReadRaceResult.self) {
      group -> (Result<Answer, QuartetError>, Bool) in
      group.addTask { .fresh(await fresh(query)) }
      group.addTask { await staleAnswerIfPartitioned(query).map(ReadRaceResult.old) ?? .nothing }
      defer { group.cancelAll() }
      while true {
        switch await group.next() {
        case .fresh(let result):
          if case .success = result { recent.note(.heard, of: store.name) }
          return (result, false)
        case .old(let answer): return (.success(answer), true)
        case .nothing: continue
        case nil: preconditionFailure("the read itself has no result")
        }
      }
    }
    return (try result.get(), isAway)
  }

  /// Returns a stale answer if the keyspace appears to be partitioned, and nil otherwise.
  private func staleAnswerIfPartitioned(_ query: ReadRequest.Query) async -> Answer? {
    let isKnown = recent.finding(of: store.name) == .away
    if !isKnown, (try? await Swift.Task.sleep(nanoseconds: UInt64(Self.lateAfter.nanoseconds))) == nil { return nil }
    guard case .success(let answer) = await stale(query, maxAge: Self.staleAgeMax, options), answer.age > Self.awayAfter
    else { return nil }
    if isKnown { return answer }
    // Perhaps only the node that answered is isolated, so check whether any node has a recent state.
    guard case .failure = await stale(query, maxAge: Self.awayAfter, ReadOptions(timeout: Self.othersPatience)),
      !Swift.Task.isCancelled
    else { return nil }
    recent.note(.away, of: store.name)
    return answer
  }

  func fresh(_ query: ReadRequest.Query) async -> Result<Answer, QuartetError> {
    await outcome { () async throws(QuartetError) in
      let reply = try await store.read(query, options: options)
      return StaleReply(reply.value, origin: reply.origin, age: .zero)
    }
  }

  private func stale(_ query: ReadRequest.Query, maxAge: Interval, _ options: ReadOptions) async
    -> Result<Answer, QuartetError>
  {
    await outcome { () async throws(QuartetError) in
      try await store.readStale(query, within: StaleBound(maxAge: maxAge), options: options)
    }
  }
}

/// Caches for one second whether each keyspace was reachable or partitioned.
///
/// An operation makes several reads, and should wait only once to detect a partition. Detection is skipped for a nation
/// that has just answered, so it costs a busy client nothing.
final class RecentContacts: Sendable {
  enum KeyspaceReachability {
    case heard, away
  }

  private let findings: Mutex<[String: (finding: KeyspaceReachability, at: ContinuousClock.Instant)]> = Mutex([:])

  func note(_ finding: KeyspaceReachability, of keyspace: String) {
    findings.withLock { $0[keyspace] = (finding, .now) }
  }

  func finding(of keyspace: String) -> KeyspaceReachability? {
    findings.withLock { $0[keyspace] }.flatMap { .now - $0.at < .seconds(1) ? $0.finding : nil }
  }
}

extension StoreContext {
  /// Runs a query against a nation. If the nation is partitioned, the value comes from stale reads and `isAway` is
  /// true. There is no such fallback if the timeout exceeds `timeoutMax`, the nation has just answered, or
  /// `watchesAbsence` is off.
  func unlessAway<Value>(
    _ nation: Nation, _ question: (EncryptedKeyspace) async throws(QuartetError) -> Value
  ) async throws(QuartetError) -> (value: Value, isAway: Bool) {
    let keyspace = watchedStore(of: nation)
    return (try await question(keyspace), keyspace.isAway)
  }

  /// Returns a keyspace that falls back to stale reads during a partition. Its `isAway` then says whether it did.
  func watchedStore(of nation: Nation) -> EncryptedKeyspace {
    var keyspace = logging(to: GapLog(within: gaps)).store(of: nation)
    keyspace.isWatched = true
    return keyspace
  }

  /// Quickly probes whether a nation is partitioned, so that a write to it would time out. Returns false if unsure, or
  /// if `deadline` exceeds ``AbsenceWatch/timeoutMax``.
  func isAway(_ nation: Nation, before deadline: Interval) async -> Bool {
    guard deadline <= AbsenceWatch.timeoutMax else { return false }
    let options = ReadOptions(timeout: min(deadline / 4, .milliseconds(500)))
    let answer = await outcome { () async throws(QuartetError) in
      try await unlessAway(nation) { (store) async throws(QuartetError) in
        try await store.get(Keys.indexKeys, options: options)
      }.isAway
    }
    return answer == .success(true)
  }

  /// Queries all four keyspaces in parallel without waiting for partitioned nations. Those are listed in `silent`, with
  /// their stale results in `stale`.
  func everywhereInReach<Value: Sendable>(
    _ question: @escaping @Sendable (EncryptedKeyspace) async throws(QuartetError) -> Value
  ) async throws(EncounterError) -> Answers<Value> {
    let all = try await inEachNation { (nation) async throws(QuartetError) in try await unlessAway(nation, question) }
    var answers = Answers<Value>(silent: all.silent)
    for (nation, answer) in all.heard {
      guard answer.isAway else {
        answers.heard.append((nation, answer.value))
        continue
      }
      answers.stale.append((nation, answer.value))
      answers.silent.append(
        (nation, EncounterError(.unavailable, "'\(nation)' does not answer: no leader is reachable")))
    }
    // If no nation has a leader, the whole cluster may be restarting. No work could be done with stale results then, so
    // repeat the query, and this time wait for the nations to answer.
    guard !answers.heard.isEmpty else { return try await everywhere(question) }
    answers.silent.sort { $0.nation.rawValue < $1.nation.rawValue }
    return answers
  }
}
