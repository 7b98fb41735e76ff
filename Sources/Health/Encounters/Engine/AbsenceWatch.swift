package import QuartetBase
package import QuartetClient
import QuartetModel
package import QuartetWire
import Synchronization

/// Keeps one question from waiting for a nation that is away, and gives it what a single node knows instead.
///
/// When a read is late, a stale read goes out beside it. If all nodes in reach have only old answers, the keyspace has
/// had no leader here for longer than an election takes. A young answer is dropped, and the read waits on.
package final class AbsenceWatch: Sendable {
  /// How old a single node's answer may be.
  package static let staleAgeMax: Interval = .seconds(7 * 24 * 3_600)
  private static let lateAfter: Interval = .milliseconds(100)
  private static let awayAfter: Interval = .seconds(2)
  /// How long the other nodes have to show a younger state than the first. A new client must also connect to them.
  private static let othersPatience: Interval = .milliseconds(200)
  /// A caller that allows more than the default deadline prefers to wait.
  static let timeoutMax: Interval = .seconds(10)

  private typealias Answer = StaleReply<ReadResult.Value>

  private enum Arrival: Sendable {
    case fresh(Result<Answer, QuartetError>)
    case old(Answer)
    case nothing
  }

  private let hasSeenAbsence: Atomic<Bool> = Atomic(false)

  private let recent: RecentContacts

  package init(_ recent: RecentContacts) { self.recent = recent }

  /// Whether some answer was an old one. The caller must then not take any of them for the truth.
  package var isAway: Bool { hasSeenAbsence.load(ordering: .relaxed) }

  package func read(_ query: ReadRequest.Query, from store: some KeyValueStore, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    let bound = StaleBound(maxAge: Self.staleAgeMax)
    if isAway { return try await store.readStale(query, within: bound, options: options) }
    guard options.timeout ?? .zero <= Self.timeoutMax, recent.finding(of: store.name) != .heard else {
      return try await Self.fresh(query, store, options).get()
    }
    let result = await withTaskGroup(of: Arrival.self, returning: Result<Answer, QuartetError>.self) { group in
      group.addTask { .fresh(await Self.fresh(query, store, options)) }
      group.addTask { await self.oldAnswer(query, store, options).map(Arrival.old) ?? .nothing }
      defer { group.cancelAll() }
      while true {
        switch await group.next() {
        case .fresh(let result):
          if case .success = result { recent.note(.heard, of: store.name) }
          return result
        case .old(let answer):
          hasSeenAbsence.store(true, ordering: .relaxed)
          return .success(answer)
        case .nothing: continue
        case nil: preconditionFailure("the read itself has no result")
        }
      }
    }
    return try result.get()
  }

  /// Returns nil unless the keyspace is away.
  private func oldAnswer(_ query: ReadRequest.Query, _ store: some KeyValueStore, _ options: ReadOptions) async
    -> Answer?
  {
    let isKnown = recent.finding(of: store.name) == .away
    if !isKnown, (try? await Swift.Task.sleep(nanoseconds: UInt64(Self.lateAfter.nanoseconds))) == nil { return nil }
    guard
      let answer = try? await store.readStale(query, within: StaleBound(maxAge: Self.staleAgeMax), options: options),
      answer.age > Self.awayAfter
    else { return nil }
    if isKnown { return answer }
    // That node may be out of touch by itself.
    let young = try? await store.readStale(
      query, within: StaleBound(maxAge: Self.awayAfter), options: ReadOptions(timeout: Self.othersPatience))
    guard young == nil, !Swift.Task.isCancelled else { return nil }
    recent.note(.away, of: store.name)
    return answer
  }

  private static func fresh(_ query: ReadRequest.Query, _ store: some KeyValueStore, _ options: ReadOptions) async
    -> Result<Answer, QuartetError>
  {
    do {
      let reply = try await store.read(query, options: options)
      return .success(StaleReply(reply.value, origin: reply.origin, age: .zero))
    } catch {
      return .failure(error)
    }
  }
}

/// What was found out about each keyspace in the last second.
///
/// An operation asks several times, and should wait only once for a nation that is away. A nation that has just
/// answered cannot count as away yet, so a busy desk pays nothing for the watch.
package final class RecentContacts: Sendable {
  enum Finding {
    case heard, away
  }

  private let findings: Mutex<[String: (finding: Finding, at: ContinuousClock.Instant)]> = Mutex([:])

  func note(_ finding: Finding, of keyspace: String) { findings.withLock { $0[keyspace] = (finding, .now) } }

  func finding(of keyspace: String) -> Finding? {
    findings.withLock { $0[keyspace] }.flatMap { .now - $0.at < .seconds(1) ? $0.finding : nil }
  }
}

extension EncounterStore {
  /// Asks a nation that may be away. If it is, the value is what a single node knew last.
  func unlessAway<Value>(
    _ nation: Nation, _ question: (EncryptedKeyspace<Store>) async throws(QuartetError) -> Value
  ) async throws(QuartetError) -> (value: Value, isAway: Bool) {
    let keyspace = watchedStore(of: nation)
    return (try await question(keyspace), keyspace.absence?.isAway ?? false)
  }

  /// The caller must ask its `absence` afterwards whether the answers were old.
  func watchedStore(of nation: Nation) -> EncryptedKeyspace<Store> {
    var keyspace = store(of: nation)
    keyspace.absence = watchesAbsence ? AbsenceWatch(contacts) : nil
    return keyspace
  }

  /// Finds out quickly whether a write to that nation would wait in vain. In doubt it returns false.
  func isAway(_ nation: Nation, before deadline: Interval) async -> Bool {
    guard deadline <= AbsenceWatch.timeoutMax else { return false }
    let options = ReadOptions(timeout: min(deadline / 4, .milliseconds(500)))
    let answer = try? await unlessAway(nation) { (store) async throws(QuartetError) in
      try await store.get(Keys.indexKeys, options: options)
    }
    return answer?.isAway ?? false
  }

  /// Asks all four keyspaces at once, for a desk. A nation that is away counts as silent, and its answer is in `stale`.
  func everywhereInReach<Value: Sendable>(
    _ question: @escaping @Sendable (EncryptedKeyspace<Store>) async throws(QuartetError) -> Value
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
        (nation, EncounterError(.unavailable, "'\(nation)' does not answer: no leader is in reach")))
    }
    // Without any keyspace no desk can work, so a restart of the cluster is worth the wait.
    guard !answers.heard.isEmpty else { return try await everywhere(question) }
    answers.silent.sort { $0.nation.rawValue < $1.nation.rawValue }
    return answers
  }
}
