import QuartetBase
import QuartetNetwork
import Synchronization

/// Starts or sheds reads as a ``FairQueue`` decides, and is safe to use from any thread.
final class ReadScheduler: Sendable {
  /// Called with true when the read may run, or with false if it is shed. A read that runs must call ``finish(in:)``.
  typealias Job = @Sendable (_ mayRun: Bool) -> Void

  static let refusal: Problem = .overloaded(
    "this server is handling too many reads: retry later, or use another server")

  private let queue: Mutex<FairQueue<Job>> = Mutex(FairQueue())
  private let shed: Atomic<Int> = Atomic(0)
  private let hasTimer: Atomic<Bool> = Atomic(false)

  var readCount: Int { queue.withLock { $0.readCount } }
  var shedCount: Int { shed.load(ordering: .relaxed) }

  func schedule(in lane: ReadQueueID, _ job: @escaping Job) {
    let decisions: FairQueue<Job>.SchedulingDecisions = queue.withLock { $0.add(job, to: lane, at: Clock.now()) }
    carryOut(decisions)
    if decisions.started.isEmpty, !hasTimer.exchange(true, ordering: .sequentiallyConsistent) {
      Task(priority: RequestPriority.urgentRead.priority) { await keepSheddingOverdue() }
    }
  }

  /// Periodically sheds reads that have waited too long, so that their callers can try another server. Without this
  /// timer they could wait for as long as all running reads hang.
  private func keepSheddingOverdue() async {
    var isAnyWaiting: Bool = true
    while isAnyWaiting {
      try? await Task.sleep(for: .milliseconds(100))
      let overdue: [Job] = queue.withLock { queue in
        isAnyWaiting = queue.waitingCount > 0
        hasTimer.store(isAnyWaiting, ordering: .sequentiallyConsistent)
        return queue.removeOverdue(at: Clock.now())
      }
      carryOut(FairQueue<Job>.SchedulingDecisions(shed: overdue))
    }
  }

  func finish(in lane: ReadQueueID) { carryOut(queue.withLock { $0.finish(in: lane, at: Clock.now()) }) }

  func noteOperation(arrived: Moment, started: Moment) {
    queue.withLock { $0.congestion.noteOperation(arrived: arrived, started: started, ended: Clock.now()) }
  }

  /// Runs a read when its turn has come.
  func run<Value>(in lane: ReadQueueID, _ read: () async throws -> Value) async throws -> Value {
    let mayRun: Bool = await withCheckedContinuation { waiter in
      schedule(in: lane) { waiter.resume(returning: $0) }
    }
    guard mayRun else { throw Self.refusal }
    defer { finish(in: lane) }
    return try await read()
  }

  private func carryOut(_ decisions: FairQueue<Job>.SchedulingDecisions) {
    shed.add(decisions.shed.count, ordering: .relaxed)
    for job in decisions.shed { job(false) }
    for job in decisions.started { job(true) }
  }
}
