import Glibc

/// Messages to a thread that sleeps while there are none: the log writer, the applier, the readers.
public final class BlockingQueue<Message: Sendable>: @unchecked Sendable {
  // Sendable because `messages` and `hasClosed` are touched under `mutex` alone.
  private var messages: [Message] = []
  /// Messages before it were taken.
  private var head = 0
  private var hasClosed = false
  private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
  private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
  private let capacity: Int

  /// - Parameter capacity: messages that may wait; one more is refused.
  public init(capacity: Int = .max) {
    precondition(capacity > 0, "a queue of capacity \(capacity)")
    self.capacity = capacity
    mutex.initialize(to: pthread_mutex_t())
    condition.initialize(to: pthread_cond_t())
    let results = (pthread_mutex_init(mutex, nil), pthread_cond_init(condition, nil))
    precondition(results == (0, 0), "a mutex or condition could not be made: \(results)")
  }

  deinit {
    _ = pthread_cond_destroy(condition)
    _ = pthread_mutex_destroy(mutex)
    condition.deallocate()
    mutex.deallocate()
  }

  private func withLock<Result>(_ body: () -> Result) -> Result {
    let locked = pthread_mutex_lock(mutex)
    precondition(locked == 0, "a mutex could not be locked: \(locked)")
    defer { pthread_mutex_unlock(mutex) }
    return body()
  }

  private var waiting: Int { messages.count - head }

  /// Adds `message`. Returns false, keeping nothing, if the queue is full or closed.
  /// - Parameter isUrgent: before all that wait, instead of behind them.
  @discardableResult
  public func put(_ message: Message, isUrgent: Bool = false) -> Bool {
    adding(1) {
      if !isUrgent {
        messages.append(message)
      } else if head > 0 {
        head -= 1
        messages[head] = message
      } else {
        messages.insert(message, at: 0)
      }
    }
  }

  /// Adds all of `batch` with one wake-up, or none of it.
  @discardableResult
  package func put(contentsOf batch: [Message]) -> Bool {
    batch.isEmpty || adding(batch.count) { messages.append(contentsOf: batch) }
  }

  private func adding(_ count: Int, _ add: () -> Void) -> Bool {
    let (isKept, wasEmpty) = withLock {
      guard !hasClosed, waiting <= capacity - count else { return (false, false) }
      add()
      return (true, waiting == count)
    }
    // The woken thread often takes this one's processor. Under the lock, it would only go to sleep again.
    if wasEmpty { pthread_cond_signal(condition) }
    return isKept
  }

  /// Waits until something is there and takes everything out into `batch`, whose old content is forgotten.
  /// - Returns: false once the queue is closed and empty: the thread's sign to end.
  public func takeAll(into batch: inout [Message]) -> Bool {
    batch.removeAll(keepingCapacity: true)
    return withLock {
      while waiting == 0 {
        if hasClosed { return false }
        pthread_cond_wait(condition, mutex)
      }
      forgetTaken()
      swap(&messages, &batch)
      return true
    }
  }

  /// Waits for one message, for queues that several threads serve; nil once the queue is closed and empty.
  public func takeFirst() -> Message? {
    var isMoreWaiting = false
    defer { if isMoreWaiting { pthread_cond_signal(condition) } }
    return withLock {
      while waiting == 0 {
        if hasClosed { return nil }
        pthread_cond_wait(condition, mutex)
      }
      let first = messages[head]
      head += 1
      // Moves less than was taken since the last time: constant cost per message, however many wait.
      if head > messages.count / 2 { forgetTaken() }
      isMoreWaiting = waiting > 0
      return first
    }
  }

  /// The first of the next `limit` messages that is wanted, without waiting; those before it keep their places.
  public func takeWaiting(within limit: Int, where isWanted: (Message) -> Bool) -> Message? {
    withLock {
      let next = messages[head..<min(messages.count, head + limit)]
      guard let index = next.firstIndex(where: isWanted) else { return nil }
      return messages.remove(at: index)
    }
  }

  /// Offers up to `limit` of the next messages to `take`, without waiting, until it refuses one. That one keeps its place.
  package func takeLeading(_ limit: Int, by take: (Message) -> Bool) {
    withLock {
      let end = min(messages.count, head + limit)
      while head < end, take(messages[head]) { head += 1 }
      if head > messages.count / 2 { forgetTaken() }
    }
  }

  private func forgetTaken() {
    guard head > 0 else { return }
    messages.removeFirst(head)
    head = 0
  }

  /// Refuses further messages; those that wait are still taken.
  public func close() {
    withLock {
      hasClosed = true
      pthread_cond_broadcast(condition)
    }
  }

  /// Whether ``close()`` was called: for a thread that is stuck with one message.
  public var isClosed: Bool { withLock { hasClosed } }

  /// Messages that wait.
  public var count: Int { withLock { waiting } }
}
