import Glibc

/// A lock that lets readers share the writer's SQLite connection while its open transaction has uncommitted batches.
///
/// The writer has priority. Waiting readers are released as soon as everything is committed, so they never wait for a
/// checkpoint or a snapshot.
final class SharedConnectionLock: @unchecked Sendable {
  enum ReaderLockResult {
    /// Everything is committed, so the reader can use its own connection.
    case notNeeded
    /// The reader has the connection until it calls ``SharedConnectionLock/leave(isHolding:)``.
    case entered
    /// The wait timed out, possibly because the disk has hung.
    case overdue
  }

  private static let patienceNanoseconds: Int = 500_000_000

  // The mutex guards the three flags.
  private var isHolding: Bool = false
  private var isTaken: Bool = false
  private var isWriterWaiting: Bool = false
  private let mutex: UnsafeMutablePointer<pthread_mutex_t> = .allocate(capacity: 1)
  private let changed: UnsafeMutablePointer<pthread_cond_t> = .allocate(capacity: 1)

  init() {
    var attributes = pthread_condattr_t()
    pthread_condattr_init(&attributes)
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
    let isReady = pthread_mutex_init(mutex, nil) == 0 && pthread_cond_init(changed, &attributes) == 0
    precondition(isReady, "could not initialise a mutex or condition variable")
    pthread_condattr_destroy(&attributes)
  }

  deinit {
    pthread_cond_destroy(changed)
    pthread_mutex_destroy(mutex)
    changed.deallocate()
    mutex.deallocate()
  }

  func enterAsWriter() {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    isWriterWaiting = true
    while isTaken { pthread_cond_wait(changed, mutex) }
    isWriterWaiting = false
    isTaken = true
  }

  func enterAsReader() -> ReaderLockResult {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    if isHolding, isTaken || isWriterWaiting {
      var deadline = Self.readerDeadline()
      while isHolding, isTaken || isWriterWaiting {
        guard pthread_cond_timedwait(changed, mutex, &deadline) != ETIMEDOUT else { return .overdue }
      }
    }
    guard isHolding else { return .notNeeded }
    isTaken = true
    return .entered
  }

  /// Releases the connection.
  /// - Parameter isHolding: whether any applied batch is still uncommitted.
  func leave(isHolding: Bool) {
    pthread_mutex_lock(mutex)
    self.isHolding = isHolding
    isTaken = false
    pthread_mutex_unlock(mutex)
    pthread_cond_broadcast(changed)
  }

  private static func readerDeadline() -> timespec {
    var now = timespec()
    clock_gettime(CLOCK_MONOTONIC, &now)
    let (seconds, rest) = (now.tv_nsec + patienceNanoseconds).quotientAndRemainder(dividingBy: 1_000_000_000)
    return timespec(tv_sec: now.tv_sec + seconds, tv_nsec: rest)
  }
}
