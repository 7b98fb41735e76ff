import QuartetBase
import QuartetClient
import QuartetWire
import Synchronization

/// Keeps the answers to queue searches, and confirms them with one linearizable read for all polls of a nation.
///
/// A poll waits for a check that begins after it has arrived, so it sees every write that was acknowledged before.
final class QueueCache: Sendable {
  /// A queue that was unchanged at this revision.
  struct Hit: Sendable {
    let queue: CachedQueue
    let revision: Revision
  }

  private struct Poll: Sendable {
    let name: CachedQueue.Name
    let queue: CachedQueue
    let resume: @Sendable (Hit?) -> Void
  }

  private struct State {
    var table: QueueTable = QueueTable()
    var waiting: [Poll] = []
    var isChecking: Bool = false
    /// Polls take the ordinary way, which knows what to do without a quorum, until one of them succeeds.
    var hasFailed: Bool = false
    var nextCheck: ContinuousClock.Instant = .now
  }

  /// Confirming a read costs the nodes more than answering it, so checks keep this distance unless they are full.
  private static let interval: Duration = .milliseconds(25)
  private static let fullCheck: Int = 12
  /// Beyond so many changes it is cheaper to read the queues again.
  private static let changesMax: Int = 1_000
  private static let timeout: Interval = .seconds(1)

  private let keyspace: @Sendable (Nation) -> any ChangeSource
  private let states: Mutex<[Nation: State]> = Mutex([:])
  private let hits: Atomic<Int> = Atomic(0)

  init(keyspace: @escaping @Sendable (Nation) -> any ChangeSource) { self.keyspace = keyspace }

  var hitCount: Int { hits.load(ordering: .relaxed) }

  func insert(_ queue: CachedQueue, as name: CachedQueue.Name) {
    withState(of: queue.nation) { state in
      state.table.insert(queue, as: name)
      state.hasFailed = false
    }
  }

  /// Calls `resume` once, with nil if the queue must be read. It takes a callback, so that a poll wakes no thread.
  func confirm(_ name: CachedQueue.Name, then resume: @escaping @Sendable (Hit?) -> Void) {
    for nation in Nation.allCases {
      let wasChecking: Bool? = withState(of: nation) { state in
        guard !state.hasFailed, let queue = state.table.queues[name] else { return nil }
        state.waiting.append(Poll(name: name, queue: queue, resume: resume))
        return exchange(&state.isChecking, with: true)
      }
      if wasChecking == false { Task(priority: Urgency.urgentRead.priority) { while await check(nation) {} } }
      if wasChecking != nil { return }
    }
    resume(nil)
  }

  /// Returns whether further polls are waiting.
  private func check(_ nation: Nation) async -> Bool {
    let due: ContinuousClock.Instant = withState(of: nation) { $0.nextCheck }
    if due > .now { try? await Task.sleep(until: due) }
    let (polls, after): ([Poll], Revision) = withState(of: nation) { state in
      if state.waiting.count < Self.fullCheck { state.nextCheck = .now + Self.interval }
      return (exchange(&state.waiting, with: []), state.table.beginCheck())
    }
    var query: ChangeQuery = ChangeQuery(range: CachedQueue.watchedKeys, after: after)
    (query.keysOnly, query.limit) = (true, Self.changesMax)
    let answers: [(poll: Poll, hit: Hit?)]
    do {
      let reply: ChangeReply = try await keyspace(nation).changes(query, options: ReadOptions(timeout: Self.timeout))
      answers = withState(of: nation) { state in
        state.table.endCheck(reply)
        return polls.map { poll in
          let holds: Bool = state.table.queues[poll.name] === poll.queue
          return (poll, holds ? Hit(queue: poll.queue, revision: reply.page.through) : nil)
        }
      }
    } catch {
      answers = withState(of: nation) { state in
        state.hasFailed = true
        // A slow cluster must not also lose the cache, but compacted changes never come back.
        if ![.deadlineExceeded, .overloaded, .unavailable].contains(error.code) { state.table = QueueTable() }
        return (polls + exchange(&state.waiting, with: [])).map { ($0, nil) }
      }
    }
    hits.add(answers.count { $0.hit != nil }, ordering: .relaxed)
    for (poll, hit) in answers { poll.resume(hit) }
    return withState(of: nation) { state in
      state.isChecking = !state.waiting.isEmpty
      return state.isChecking
    }
  }

  private func withState<Value: Sendable>(of nation: Nation, _ body: (inout State) -> Value) -> Value {
    states.withLock { body(&$0[nation, default: State()]) }
  }
}
