import QuartetBase
import QuartetNetwork
import Synchronization

/// How long the disk has owed an answer, and the worst of late: told by the threads that wait for it, read by the reactor.
final class DiskGauge: Sendable {
  /// Nanoseconds of the moment at which the log thread's present work on the disk began; 0 when there is none.
  private let logBegan = Atomic<Int64>(0)
  /// The same of the state thread.
  private let stateBegan = Atomic<Int64>(0)
  private let stateThread = Mutex<ThreadState?>(nil)
  private let worst = Atomic<Int64>(0)
  private let previousWorst = Atomic<Int64>(0)
  private let windowBegan = Atomic<Int64>(0)
  private let writes = Atomic<UInt64>(0)
  private let slowWritesInRow = Atomic<Int>(0)
  private let logFull = Atomic<Bool>(false)
  private let stateFull = Atomic<Bool>(false)
  private let holdsNoReserve = Atomic<Bool>(false)
  static let slowWrite = Interval.milliseconds(75)
  private static let window = Interval.seconds(60)
  /// A batch may read thousands of pages, so only a long wait says that the disk is the cause.
  private static let statePatience = Interval.seconds(1)

  /// The log thread begins a write.
  func begin(at now: Moment) { logBegan.store(now.nanoseconds, ordering: .releasing) }

  /// The write ended, well or not.
  func end(at now: Moment) {
    let took = now.nanoseconds - logBegan.exchange(0, ordering: .acquiringAndReleasing)
    if now.nanoseconds - windowBegan.load(ordering: .relaxed) > Self.window.nanoseconds {
      previousWorst.store(worst.load(ordering: .relaxed), ordering: .relaxed)
      worst.store(0, ordering: .relaxed)
      windowBegan.store(now.nanoseconds, ordering: .relaxed)
    }
    if took > worst.load(ordering: .relaxed) { worst.store(took, ordering: .relaxed) }
    writes.add(1, ordering: .relaxed)
    slowWritesInRow.store(took > Self.slowWrite.nanoseconds ? slowWritesInRow.load(ordering: .relaxed) + 1 : 0, ordering: .relaxed)
  }

  /// The log thread is about to use the disk for something that is no write of its own; the next write waits behind it
  /// all the same.
  func beginUpkeep(at now: Moment) { logBegan.store(now.nanoseconds, ordering: .releasing) }
  func endUpkeep() { logBegan.store(0, ordering: .releasing) }

  /// The state thread's work between two waits for something to do. Nobody waits for the verification of a snapshot or
  /// the opening of a file, and those are long: they are not told.
  func beginState(at now: Moment) { stateBegan.store(now.nanoseconds, ordering: .releasing) }
  func endState() { stateBegan.store(0, ordering: .releasing) }

  /// Call it on the state thread.
  func watchStateThread() { stateThread.withLock { $0 = ThreadState() } }

  /// Takes the time since the last call off the state thread's wait, if that thread is computing now.
  func discountComputing(since last: Moment, at now: Moment) {
    let began = stateBegan.load(ordering: .acquiring)
    guard began != 0, began <= last.nanoseconds, stateThread.withLock({ $0?.isRunnable == true }) else { return }
    _ = stateBegan.compareExchange(expected: began, desired: began + (now - last).nanoseconds, ordering: .acquiringAndReleasing)
  }

  /// Each thread tells of its own writes and takes back only what it has told: a log that still fits must not hide a
  /// state that does not, and a state that waits must not keep the log from its reserve.
  func setLogFull(_ isFull: Bool) { logFull.store(isFull, ordering: .releasing) }
  func setStateFull(_ isFull: Bool) { stateFull.store(isFull, ordering: .releasing) }
  /// The log's thread has given the reserve back, or found no room for it.
  func setLacksReserve(_ lacks: Bool) { holdsNoReserve.store(lacks, ordering: .releasing) }
  var lacksReserve: Bool { holdsNoReserve.load(ordering: .acquiring) }
  /// A write found no space and is being tried again.
  var isFull: Bool { logFull.load(ordering: .acquiring) || stateFull.load(ordering: .acquiring) }
  /// Every disk has a slow write now and then, so only a run of them counts.
  var isSlow: Bool { slowWritesInRow.load(ordering: .relaxed) >= 10 }
  var writeCount: UInt64 { writes.load(ordering: .relaxed) }

  /// How long the disk has owed an answer to anybody.
  func age(at now: Moment) -> Interval {
    let log = Self.age(logBegan.load(ordering: .acquiring), at: now)
    let state = Self.age(stateBegan.load(ordering: .acquiring), at: now)
    return state >= Self.statePatience ? max(log, state) : log
  }

  private static func age(_ start: Int64, at now: Moment) -> Interval {
    start == 0 ? .zero : Interval(nanoseconds: max(0, now.nanoseconds - start))
  }

  /// The longest write of the last minute or two.
  func worst(at now: Moment) -> Interval {
    let finished = max(worst.load(ordering: .relaxed), previousWorst.load(ordering: .relaxed))
    return max(Interval(nanoseconds: finished), age(at: now))
  }
}
