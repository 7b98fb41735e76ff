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
  /// Accepts an empty range, and waits for a revision that the keyspace has not reached, as etcd does.
  package var followsEtcd: Bool = false

  public init(wantsPrevious: Bool = false, maxAge: Interval = .seconds(2)) {
    self.wantsPrevious = wantsPrevious
    self.maxAge = maxAge
  }
}

extension ChangeSource {
  /// Delivers each change of the range once and in order, also across node failures. It ends when its task is
  /// cancelled.
  ///
  /// Errors that are ``QuartetError/isRetryable`` are retried. Others are thrown, such as `compacted`, `unauthorised`,
  /// `clusterReplaced`, and `futureRevision` if the keyspace has not reached `revision`.
  ///
  /// - Parameter revision: that of a read, or the last ``WatchUpdate/through``. To watch from now, use `startWatch`.
  public func watch(_ range: KeyRange, after revision: Revision, options: WatchOptions = WatchOptions()) -> Watch<Self>
  {
    Watch(source: self, range: range, start: revision, options: options)
  }

  public func watch(_ key: some KeyConvertible, after revision: Revision, options: WatchOptions = WatchOptions())
    -> Watch<Self>
  {
    watch(KeyRange(only: key.asKey), after: revision, options: options)
  }

  /// Returns a watch that is established: it delivers every change that is made after this returns, however late you
  /// begin to iterate. Unlike `watch`, it throws if the cluster does not answer.
  ///
  /// ```swift
  /// let watch = try await keyspace.startWatch(KeyRange(prefix: "answers/"))
  /// try await keyspace.put("questions/7", "who is on call?")
  /// for try await update in watch { … }
  /// ```
  ///
  /// - Parameter revision: nil starts now.
  public func startWatch(_ range: KeyRange, after revision: Revision? = nil, options: WatchOptions = WatchOptions())
    async throws(QuartetError) -> Watch<Self>
  {
    var watch = Watch(source: self, range: range, start: revision, options: options)
    watch.present = try await watch.readPresent()
    return watch
  }

  /// Returns an established watch of one key.
  ///
  /// ```swift
  /// for try await update in try await keyspace.startWatch("on-call") { … }
  /// ```
  public func startWatch(
    _ key: some KeyConvertible, after revision: Revision? = nil, options: WatchOptions = WatchOptions()
  ) async throws(QuartetError) -> Watch<Self> {
    try await startWatch(KeyRange(only: key.asKey), after: revision, options: options)
  }
}

/// An asynchronous sequence of the changes to a key range. It polls the cluster only when the caller requests the next
/// update, so nodes buffer nothing for a slow caller.
public struct Watch<Source: ChangeSource>: AsyncSequence, Sendable {
  fileprivate let source: Source
  fileprivate let range: KeyRange
  /// Nil if the watch starts at ``present``.
  fileprivate let start: Revision?
  fileprivate let options: WatchOptions
  /// Set if the watch was established before its first iteration.
  fileprivate var present: (origin: Origin, asked: Moment)?

  /// How long a node waits for changes before it answers a long poll. The node notices the timeout only at its next
  /// timer tick, so an idle poll takes about one second.
  private static var wait: Interval { .milliseconds(900) }
  private static var patience: Interval { .milliseconds(1_600) }

  /// Learns the keyspace's revision by a linearizable read, and throws `futureRevision` if the watch starts beyond it.
  fileprivate func readPresent(timeout: Interval? = nil) async throws(QuartetError) -> (origin: Origin, asked: Moment) {
    guard !range.isEmpty || options.followsEtcd else {
      let message: String = "the range can hold no key: its end must come after its start"
      throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: message)
    }
    let asked: Moment = Clock.now()
    // Read the range's first key, because the caller may lack permission for keys outside the range.
    let key = range.start.bytes.isEmpty ? [0] : Array(range.start.bytes.prefix(Limits.keyBytesMax))
    let query = RangeQuery(range: KeyRange(only: Key(key)), countOnly: true)
    let origin: Origin = try await source.range(query, options: ReadOptions(timeout: timeout)).origin
    if let start, start > origin.revision {
      let message: String =
        "the watch starts after revision \(start), but \(source.name) has reached only \(origin.revision): "
        + "check that the revision is from this keyspace, or read the keys again"
      throw QuartetError(code: .futureRevision, outcome: .notApplied, message: message)
    }
    return (origin, asked)
  }

  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

  public struct AsyncIterator: AsyncIteratorProtocol, Sendable {
    private let watch: Watch
    private var cursor: WatchCursor?
    private var isStartChecked: Bool

    fileprivate init(_ watch: Watch) {
      self.watch = watch
      isStartChecked = watch.present != nil || watch.options.followsEtcd
    }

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
        guard let (origin, asked) = watch.present else { preconditionFailure("a watch has no start") }
        let first = cursor(after: origin.revision, vouched: asked)
        cursor = first
        return update([], first, origin)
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
    private mutating func ask(_ query: ChangeQuery) async throws(QuartetError) -> ChangeReply? {
      let end = Clock.now() + Watch.wait
      while true {
        do throws(QuartetError) {
          // The leader's own answer would not do: a new or deposed leader may lag behind a revision that exists.
          if !isStartChecked { _ = try await watch.readPresent(timeout: Watch.patience) }
          isStartChecked = true
          return try await watch.source.changes(query, options: ReadOptions(timeout: Watch.patience))
        } catch {
          guard error.isRetryable, !Task.isCancelled else { throw error }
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
