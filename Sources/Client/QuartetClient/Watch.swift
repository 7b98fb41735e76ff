public import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetWire

/// One update from a watch. Updates arrive about once a second even if nothing changes.
public struct WatchUpdate: Hashable, Sendable {
  /// The changes of whole revisions, oldest first. Empty if the update only reports progress.
  public var changes: [KeyChange]
  /// All changes through this revision have been delivered. A new watch can resume after it.
  public var through: Revision
  /// True if the watch may be lagging by more than ``WatchOptions/maxAge``, so that changes older than that may not
  /// have been delivered yet.
  public var isBehind: Bool
  /// The watch's staleness: every change that was committed at least this long ago has been delivered. Nil until a node
  /// has reported such a bound.
  public var age: Interval?
  /// Where the answer came from, with the keyspace's revision and the cluster's time. It is nil if no node answered.
  public var origin: Origin?
}

public struct WatchOptions: Hashable, Sendable {
  /// Each change comes with the row that it replaced.
  public var wantsPrevious: Bool
  /// An update is marked as behind unless a quorum has confirmed within this time that the watch is up to date.
  public var maxAge: Interval

  public init(wantsPrevious: Bool = false, maxAge: Interval = .seconds(2)) {
    self.wantsPrevious = wantsPrevious
    self.maxAge = maxAge
  }
}

extension ChangeSource {
  /// Delivers each change of the range once and in order, also across node failures. It ends when its task is
  /// cancelled.
  ///
  /// Transient errors are retried. Others are thrown, such as `compacted`, `unauthorised`, `unsupported` from a leader
  /// before 0.3.0, and `memoryFull` if there are too many watchers.
  ///
  /// - Parameter revision: nil starts now. That needs a read, which throws if the cluster does not answer.
  public func watch(_ range: KeyRange, after revision: Revision? = nil, options: WatchOptions = WatchOptions())
    -> Watch<Self>
  {
    Watch(source: self, range: range, start: revision, options: options)
  }

  public func watch(_ key: Key, after revision: Revision? = nil, options: WatchOptions = WatchOptions()) -> Watch<Self>
  {
    watch(KeyRange(only: key), after: revision, options: options)
  }
}

/// An asynchronous sequence of the changes to a key range. It polls the cluster only when the caller requests the next
/// update, so nodes buffer nothing for a slow caller.
public struct Watch<Source: ChangeSource>: AsyncSequence, Sendable {
  fileprivate let source: Source
  fileprivate let range: KeyRange
  fileprivate let start: Revision?
  fileprivate let options: WatchOptions

  /// How long a node waits for changes before it answers a long poll. The node notices the timeout only at its next
  /// timer tick, so an idle poll takes about one second.
  private static var wait: Interval { .milliseconds(900) }
  private static var patience: Interval { .milliseconds(1_600) }

  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

  public struct AsyncIterator: AsyncIteratorProtocol, Sendable {
    private let watch: Watch
    private var cursor: WatchCursor?

    fileprivate init(_ watch: Watch) { self.watch = watch }

    public mutating func next() async throws(QuartetError) -> WatchUpdate? { try await next(isolation: #isolation) }

    public mutating func next(isolation actor: isolated (any _Concurrency.Actor)?) async throws(QuartetError)
      -> WatchUpdate?
    {
      do throws(QuartetError) {
        return Task.isCancelled ? nil : try await advance()
      } catch {
        guard Task.isCancelled else { throw error }
        return nil
      }
    }

    private mutating func advance() async throws(QuartetError) -> WatchUpdate {
      let begun = Clock.now()
      if cursor == nil, let start = watch.start { cursor = cursor(after: start) }
      guard var position = cursor else {
        // Read one key to learn the current revision. Use the range's first key, because the caller may lack permission
        // for keys outside the range.
        let key = watch.range.start.bytes.isEmpty ? [0] : Array(watch.range.start.bytes.prefix(Limits.keyBytesMax))
        let reply = try await watch.source.range(RangeQuery(range: KeyRange(only: Key(key)), countOnly: true))
        let first = cursor(after: reply.revision, vouched: begun)
        cursor = first
        return update([], first, reply.origin)
      }
      defer { cursor = position }
      while true {
        let reply = try await ask(position.query)
        let changes =
          try reply.map { (reply) throws(QuartetError) in try position.take(reply.page, age: reply.age, at: Clock.now())
          } ?? []
        // While catching up, many pages may have no change in the watched range. Skip them instead of delivering empty
        // updates.
        if changes.isEmpty, reply?.page.more == true, Clock.now() - begun < Watch.wait { continue }
        return update(changes, position, reply?.origin)
      }
    }

    /// Fetches one page, retrying transient errors. Returns nil if they last longer than `Watch.wait`.
    private func ask(_ query: ChangeQuery) async throws(QuartetError) -> ChangeReply? {
      let end = Clock.now() + Watch.wait
      while true {
        do throws(QuartetError) {
          return try await watch.source.changes(query, options: ReadOptions(timeout: Watch.patience))
        } catch {
          guard error.code.isPassing, !Task.isCancelled else { throw error }
        }
        guard Clock.now() < end else { return nil }
        try? await Task.sleep(nanoseconds: 100_000_000)
      }
    }

    private func cursor(after revision: Revision, vouched: Moment? = nil) -> WatchCursor {
      var query = ChangeQuery(range: watch.range, after: revision)
      (query.wantsPrevious, query.wait) = (watch.options.wantsPrevious, Watch.wait)
      return WatchCursor(query, vouched: vouched)
    }

    private func update(_ changes: [KeyChange], _ cursor: WatchCursor, _ origin: Origin?) -> WatchUpdate {
      let isBehind = cursor.isBehind(by: watch.options.maxAge, at: Clock.now())
      return WatchUpdate(
        changes: changes, through: cursor.query.after, isBehind: isBehind, age: cursor.age(at: Clock.now()),
        origin: origin)
    }
  }
}
