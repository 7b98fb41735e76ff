import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetNetwork
import QuartetWire
import Synchronization

/// Caches the responses to queue searches. One linearizable read of a nation's changes, called a check, validates them
/// for all waiting polls.
///
/// A poll waits for a check that starts after its arrival, so it sees every write acknowledged before then. It starts a
/// check at once unless one is running, or ``CheckPace`` asks for a pause. All polls that arrive meanwhile share the next.
final class QueueCache: Sendable {
  /// A cached queue, with the revision at which a check confirmed that it is current.
  struct ValidatedQueue: Sendable {
    let queue: CachedQueue
    let revision: Revision
  }

  private struct PendingLookup: Sendable {
    let name: CachedQueue.CacheKey
    let queue: CachedQueue
    let resume: @Sendable (ValidatedQueue?) -> Void
  }

  private struct State {
    var table: CachedQueueTable = CachedQueueTable()
    var waiting: [PendingLookup] = []
    var isChecking: Bool = false
    var pace: CheckPace = CheckPace()
    /// Set after a failed check. Polls then bypass the cache and use the ordinary search, which handles a lost quorum,
    /// until one of them caches a new result.
    var hasFailed: Bool = false
  }

  /// With more changes than this, it is cheaper to empty the cache and read the queues again.
  private static let changesMax: Int = 1_000
  private static let timeout: Interval = .seconds(1)

  private let keyspace: @Sendable (Nation) -> any ChangeSource
  private let clock: @Sendable () -> Moment
  private let sleep: @Sendable (Interval) async -> Void
  private let states: Mutex<[State]> = Mutex(Nation.allCases.map { _ in State() })
  private let hits: Atomic<Int> = Atomic(0)

  convenience init(keyspace: @escaping @Sendable (Nation) -> any ChangeSource) {
    self.init(
      keyspace: keyspace, clock: { Clock.now() }, sleep: { try? await Task.sleep(nanoseconds: UInt64($0.nanoseconds)) })
  }

  init(
    keyspace: @escaping @Sendable (Nation) -> any ChangeSource, clock: @escaping @Sendable () -> Moment,
    sleep: @escaping @Sendable (Interval) async -> Void
  ) {
    self.keyspace = keyspace
    self.clock = clock
    self.sleep = sleep
  }

  var hitCount: Int { hits.load(ordering: .relaxed) }

  func insert(_ queue: CachedQueue, as name: CachedQueue.CacheKey) {
    withState(of: queue.nation) { state in
      state.table.insert(queue, as: name)
      state.hasFailed = false
    }
  }

  /// Checks that a cached queue is current. Calls `resume` once, with the hit, or with nil if the queue must be read
  /// again.
  func confirm(_ name: CachedQueue.CacheKey, then resume: @escaping @Sendable (ValidatedQueue?) -> Void) {
    let nation: Nation? = Nation.allCases.first { nation in
      withState(of: nation) { state in
        guard !state.hasFailed, let queue = state.table.queues[name] else { return false }
        state.waiting.append(PendingLookup(name: name, queue: queue, resume: resume))
        return true
      }
    }
    guard let nation else { return resume(nil) }
    guard withState(of: nation, { !$0.waiting.isEmpty && !exchange(&$0.isChecking, with: true) }) else { return }
    let arrived: Moment = clock()
    Task(priority: RequestPriority.urgentRead.priority) { await keepChecking(nation, from: arrived) }
  }

  private func keepChecking(_ nation: Nation, from arrived: Moment) async {
    var due: Moment = arrived
    while true {
      let now: Moment = clock()
      let pause: Interval = withState(of: nation) { $0.pace.pause(at: now) }
      if pause > .zero {
        await sleep(pause)
        due = now + pause
      }
      guard await check(nation, due: due) else { return }
      due = clock()
    }
  }

  /// Validates the nation's cache for the waiting polls, and resumes them. Returns true if more polls have arrived
  /// since.
  private func check(_ nation: Nation, due: Moment) async -> Bool {
    let started: Moment = clock()
    let (polls, after): ([PendingLookup], Revision) = withState(of: nation) { state in
      (exchange(&state.waiting, with: []), state.table.beginCheck())
    }
    var query: ChangeQuery = ChangeQuery(range: CachedQueue.watchedKeys, after: after)
    query.keysOnly = true
    query.limit = Self.changesMax
    let answers: [(poll: PendingLookup, hit: ValidatedQueue?)]
    do {
      let reply: ChangeReply = try await keyspace(nation).changes(query, options: ReadOptions(timeout: Self.timeout))
      let now: Int64 = (reply.origin.clusterTime ?? Clock.wall()).milliseconds
      answers = withState(of: nation) { state in
        state.table.endCheck(reply)
        return polls.map { poll in
          if let expiry = state.table.queues[poll.name]?.expiry, now >= expiry.milliseconds {
            state.table.remove(poll.name)
          }
          let holds: Bool = state.table.queues[poll.name] === poll.queue
          return (poll, holds ? ValidatedQueue(queue: poll.queue, revision: reply.page.through) : nil)
        }
      }
    } catch {
      answers = withState(of: nation) { state in
        state.hasFailed = true
        // Keep the cache if the cluster is only slow or unavailable. Empty it after other errors, such as a compaction,
        // after which the missed changes can never be read.
        if ![.deadlineExceeded, .overloaded, .unavailable].contains(error.code) { state.table = CachedQueueTable() }
        return (polls + exchange(&state.waiting, with: [])).map { ($0, nil) }
      }
    }
    let ended: Moment = clock()
    withState(of: nation) { $0.pace.noteCheck(due: due, started: started, ended: ended) }
    hits.add(answers.count { $0.hit != nil }, ordering: .relaxed)
    for (poll, hit) in answers { poll.resume(hit) }
    return withState(of: nation) { state in
      state.isChecking = !state.waiting.isEmpty
      return state.isChecking
    }
  }

  private func withState<Value: Sendable>(of nation: Nation, _ body: (inout State) -> Value) -> Value {
    states.withLock { body(&$0[Int(nation.rawValue) - 1]) }
  }
}
