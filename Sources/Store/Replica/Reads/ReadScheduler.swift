import QuartetBase

/// Decides which slices of one keyspace's long reads are with the reader threads.
///
/// Each caller has a few slices there at most, and all others wait here. The threads work in order of arrival, so a
/// caller's long reads delay those of other callers and keyspaces by a few slices only.
struct ReadScheduler: Sendable {
  struct Read: Sendable {
    var job: ReadJob
    let requester: Requester
    let begun: Moment
    var waitingSince: Moment
    var isReportedSlow: Bool = false
    var failures: Int = 0

    /// Whether it completes the answer of an applied transaction, which cannot be refused any more.
    var isCompletion: Bool { if case .completion = job.work { true } else { false } }
    fileprivate var rank: (Int, UInt64) { (isCompletion ? 0 : 1, job.id) }
  }

  private struct Queue: Sendable {
    var running: Int = 0
    var new: [Read] = []
    /// Completions first, so that a caller's reads do not hold up its writes, and then the oldest. They finish one after
    /// the other, because under overload equal shares would finish none in time.
    var paused: [Read] = []
    var isTurnOfNew: Bool = true
  }

  static let slicesPerCaller: Int = 8
  /// While a caller's paused reads hold more than this, it begins no further one.
  private static let heldBytesMax: Int = 32 << 20

  private var queues: [Requester: Queue] = [:]
  private var running: [UInt64: Read] = [:]

  var isIdle: Bool { queues.isEmpty }

  mutating func add(_ job: ReadJob, for requester: Requester, at now: Moment) {
    let read = Read(job: job, requester: requester, begun: now, waitingSince: now)
    if read.isCompletion { return pause(read, at: now) }
    queues[requester, default: Queue()].new.append(read)
  }

  /// Queues the next slice of a read that ``endSlice(of:)`` has returned.
  mutating func pause(_ read: Read, at now: Moment) {
    var read: Read = read
    read.waitingSince = now
    let place: Int = queues[read.requester]?.paused.prefix { $0.rank < read.rank }.count ?? 0
    queues[read.requester, default: Queue()].paused.insert(read, at: place)
  }

  /// Returns nil if the job was not scheduled here.
  mutating func endSlice(of job: UInt64) -> Read? {
    guard !running.isEmpty, let read = running.removeValue(forKey: job) else { return nil }
    queues[read.requester]?.running -= 1
    return read
  }

  /// Returns the caller's slices that may begin now. New reads and paused ones alternate.
  mutating func beginSlices(of requester: Requester) -> [ReadJob] {
    guard var queue = queues.removeValue(forKey: requester) else { return [] }
    var jobs: [ReadJob] = []
    while queue.running < Self.slicesPerCaller, !queue.new.isEmpty || !queue.paused.isEmpty {
      let takesNew: Bool =
        queue.paused.isEmpty
        || queue.isTurnOfNew && !queue.new.isEmpty
          && queue.paused.reduce(0) { $0 + $1.job.work.heldBytes } <= Self.heldBytesMax
      let read: Read = takesNew ? queue.new.removeFirst() : queue.paused.removeFirst()
      queue.isTurnOfNew = !takesNew
      queue.running += 1
      running[read.job.id] = read
      jobs.append(read.job)
    }
    if queue.running > 0 { queues[requester] = queue }
    return jobs
  }

  /// Takes out the reads that have had no slice since `moment`, in the order of their jobs. Completions stay.
  mutating func takeStarved(since moment: Moment) -> [ReadJob] {
    func isStarved(_ read: Read) -> Bool { !read.isCompletion && read.waitingSince < moment }
    var starved: [ReadJob] = []
    for (requester, queue) in queues
    where queue.new.contains(where: isStarved) || queue.paused.contains(where: isStarved) {
      starved += (queue.new + queue.paused).filter(isStarved).map(\.job)
      queues[requester]?.new.removeAll(where: isStarved)
      queues[requester]?.paused.removeAll(where: isStarved)
    }
    return starved.sorted { $0.id < $1.id }
  }
}

extension ReadJob.Work {
  /// The bytes of rows that its earlier slices have gathered.
  fileprivate var heldBytes: Int {
    switch self {
    case .range(let read): read.page.bytes
    case .completion(let completion): completion.heldBytes
    case .query, .digest, .changes, .remembered: 0
    }
  }

  /// The keys that its earlier slices have visited.
  var keysVisited: Int {
    switch self {
    case .range(let read): read.keysVisited
    case .completion(let completion): completion.keysVisited
    case .query, .digest, .changes, .remembered: 0
    }
  }
}
