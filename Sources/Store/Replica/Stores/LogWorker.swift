public import QuartetBase

/// Makes ``LogOperation``s durable: what to do when the disk is full, when it fails, and when nobody waits.
/// Owned by one thread, or by the simulator; it never waits itself.
public final class LogWorker {
  /// How long to wait before a write that found no space is tried again.
  public static let fullRetry = Interval.milliseconds(200)

  public enum Attempt: Hashable, Sendable {
    /// All of it is durable: say so, then call ``tidy(isIdle:)``.
    case durable
    /// Nothing of it holds. The same operations again, before any others, after so long.
    case noSpace(retryAfter: Interval)
    /// The process says so and stops; nothing of it is acknowledged.
    case failed(StorageFailure)
  }

  private enum Reserve {
    /// As the opening of the store left it.
    case unknown
    case held
    /// Given back when the disk was full, or there was no room for it.
    case missing
  }

  private let stores: any NodeStore
  private var reserve = Reserve.unknown

  public init(_ stores: any NodeStore) { self.stores = stores }

  /// Whether operations wait for space.
  public private(set) var isFull = false

  /// Tries to make all of `operations` durable.
  public func attempt(_ operations: [LogOperation]) -> Attempt {
    do throws(StorageError) {
      try stores.log.perform(operations)
      isFull = false
      return .durable
    } catch .full {
      isFull = true
      if reserve == .missing { return .noSpace(retryAfter: Self.fullRetry) }
      if let failure = giveReserve() { return .failed(failure) }
      return .noSpace(retryAfter: .zero)
    } catch {
      return .failed(StorageFailure(error, of: "raft.db"))
    }
  }

  /// The reserve is for exactly this: what was accepted before the disk was full.
  /// - Returns: what failed; then the process stops.
  public func giveReserve() -> StorageFailure? {
    reserve = .missing
    do throws(StorageError) { try stores.setReserve(false) } catch .full {
      // Even deleting found no room; the write is tried again all the same.
    } catch {
      guard !error.isMissing else { return nil }
      return StorageFailure(error, of: "reserve")
    }
    return nil
  }

  /// What is better done when the answers to a write are out: the reserve is taken again, and the log is kept in order if
  /// nobody waits. Apart from the write: that one has succeeded, whatever comes of this, and must never be repeated.
  /// - Returns: what failed; then the process stops.
  public func tidy(isIdle: Bool) -> StorageFailure? {
    if lacksReserve, let failure = takeReserve() { return failure }
    guard isIdle else { return nil }
    do throws(StorageError) { try stores.maintainLog() } catch .full {
      return nil
    } catch {
      return StorageFailure(error, of: "raft.db")
    }
    return nil
  }

  /// Whether the store is known to be without its reserve: ``takeReserve()`` is worth a try from time to time.
  public var lacksReserve: Bool { reserve == .missing }

  /// Takes the reserve again if there is room for it by now. Trying costs little while there is none.
  /// - Returns: what failed; then the process stops.
  public func takeReserve() -> StorageFailure? {
    guard reserve != .held, !isFull else { return nil }
    do throws(StorageError) {
      try stores.setReserve(true)
      reserve = .held
    } catch .full {
      // Without a reserve the node goes on.
      reserve = .missing
    } catch {
      // A node whose directory is gone must not exit, because its open files may be the last copy.
      guard !error.isMissing else { return nil }
      return StorageFailure(error, of: "reserve")
    }
    return nil
  }
}

/// An error of a disk after which a process stops, and where it happened.
public struct StorageFailure: Error, Hashable, Sendable {
  public var error: StorageError
  public var what: StaticText
  public init(_ error: StorageError, of what: StaticText) {
    self.error = error
    self.what = what
  }
}
