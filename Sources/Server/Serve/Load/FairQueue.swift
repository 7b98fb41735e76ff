import QuartetBase

/// Decides which reads run, which wait, and which are rejected (shed). Only a few run at once, so that the server and
/// the nodes keep capacity for clinical operations such as dispatching. Further reads wait briefly before they are
/// shed, so that a short burst causes no errors.
struct FairQueue<Job> {
  struct SchedulingDecisions {
    var started: [Job] = []
    var shed: [Job] = []
  }

  private struct WaitingJob {
    let job: Job
    let since: Moment
  }

  static var waitingMax: Int { 256 }

  var congestion: CongestionDetector = CongestionDetector()
  private var running: [ReadQueueID: Int] = [:]
  private var runningByPool: [ReadQueueID.ConcurrencyPool: Int] = [:]
  private var waiting: [ReadQueueID: [WaitingJob]] = [:]
  private(set) var waitingCount: Int = 0

  var readCount: Int { runningByPool.values.reduce(waitingCount, +) }

  mutating func add(_ job: Job, to lane: ReadQueueID, at now: Moment) -> SchedulingDecisions {
    guard waiting[lane] != nil || !hasFreeSlot(lane, at: now) else {
      count(1, in: lane)
      return SchedulingDecisions(started: [job])
    }
    waiting[lane, default: []].append(WaitingJob(job: job, since: now))
    waitingCount += 1
    var shed: [Job] = removeOverdue(at: now)
    if waitingCount > Self.waitingMax, let heaviest = waiting.keys.max(by: { rank(of: $0) < rank(of: $1) }) {
      shed.append(removeFirst(of: heaviest))
    }
    return SchedulingDecisions(shed: shed)
  }

  /// Records that a read has finished, and starts waiting reads. The callers with the fewest running reads go first.
  mutating func finish(in lane: ReadQueueID, at now: Moment) -> SchedulingDecisions {
    count(-1, in: lane)
    let shed: [Job] = removeOverdue(at: now)
    func turn(_ lane: ReadQueueID) -> (Int, Moment) { (running[lane] ?? 0, waiting[lane]?.first?.since ?? now) }
    var started: [Job] = []
    while let next = waiting.keys.filter({ hasFreeSlot($0, at: now) }).min(by: { turn($0) < turn($1) }) {
      count(1, in: next)
      started.append(removeFirst(of: next))
    }
    return SchedulingDecisions(started: started, shed: shed)
  }

  /// True if another read may start in this lane. One caller may use at most half of its pool's concurrency limit.
  private func hasFreeSlot(_ lane: ReadQueueID, at now: Moment) -> Bool {
    let places: Int = congestion.isPresent(at: now) ? 2 : lane.pool.places
    let (inPool, inLane): (Int, Int) = (runningByPool[lane.pool] ?? 0, running[lane] ?? 0)
    return inPool < places && inLane < places / 2
  }

  /// The lane with the highest rank is shed first.
  private func rank(of lane: ReadQueueID) -> (Int, Int) {
    (lane.pool.isUrgent ? 0 : 1, (running[lane] ?? 0) + (waiting[lane]?.count ?? 0))
  }

  private mutating func count(_ change: Int, in lane: ReadQueueID) {
    let count: Int = (running[lane] ?? 0) + change
    running[lane] = count == 0 ? nil : count
    runningByPool[lane.pool, default: 0] += change
  }

  mutating func removeOverdue(at now: Moment) -> [Job] {
    var overdue: [Job] = []
    for lane in Array(waiting.keys) {
      while let first = waiting[lane]?.first, now - first.since > lane.pool.waitMax {
        overdue.append(removeFirst(of: lane))
      }
    }
    return overdue
  }

  private mutating func removeFirst(of lane: ReadQueueID) -> Job {
    guard let first = waiting[lane]?.removeFirst() else { preconditionFailure("an empty lane was kept") }
    if waiting[lane]?.isEmpty == true { waiting[lane] = nil }
    waitingCount -= 1
    return first.job
  }
}
