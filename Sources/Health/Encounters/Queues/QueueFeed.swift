public import QuartetBase
public import QuartetClient
import QuartetModel

/// The current contents of a queue, and the changes since the previous update.
public struct QueueUpdate: Hashable, Sendable, Encodable {
  /// The whole queue, in its order.
  public var items: [QueueItem]
  /// The items added since the previous update. In the first update, this is all items.
  public var entered: [QueueItem]
  public var changed: [QueueItem]
  /// The items removed since the previous update, in their last known state.
  public var left: [QueueItem]
  /// True if changes made more than two seconds ago may be missing. Show this to the dispatcher.
  public var isBehind: Bool
  /// The cluster time of this update, or nil if no node answered. Compare a claim's end with this time, because a claim
  /// expires without any write.
  public var clusterTime: Instant?
  /// The revision of the nation's keyspace at which `items` was read.
  public var revision: Revision

  public var hasChanges: Bool { !(entered.isEmpty && changed.isEmpty && left.isEmpty) }
}

/// A live view of a queue, as a sequence of updates. The feed reads the queue once, and then applies the changes from a
/// watch.
///
/// The sequence ends when the consuming task is cancelled. It throws if the initial read fails, or on a permanent
/// error. After a temporary error it repeats the last queue with `isBehind` set.
public struct QueueFeed<Store: ChangeSource>: AsyncSequence, Sendable {
  fileprivate let store: StoreContext
  fileprivate let nation: Nation
  fileprivate let range: KeyRange

  /// - Parameter store: must limit each read, because a feed has no end.
  package init(_ kind: R4.Task.Kind, of service: Service, in store: StoreContext) {
    self.store = store
    nation = service.nation
    range = kind == .dispatch ? Keys.dispatch(nation, service.code) : Keys.callbacks(nation, service.code)
  }

  /// If the watch lags by more revisions than this, reloading the queue is faster than catching up.
  private static var revisionsBehindMax: UInt64 { 50_000 }

  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

  public struct AsyncIterator: AsyncIteratorProtocol, Sendable {
    private let feed: QueueFeed
    /// The watch on the queue's key range. Nil when the queue must be reloaded.
    private var watch: Watch<EncryptedKeyspace>.AsyncIterator?
    private var rows: [Key: KeyValue] = [:]
    private var last: QueueUpdate?

    fileprivate init(_ feed: QueueFeed) { self.feed = feed }

    private var keyspace: EncryptedKeyspace { feed.store.store(of: feed.nation) }

    public mutating func next() async throws(EncounterError) -> QueueUpdate? { try await next(isolation: #isolation) }

    public mutating func next(isolation actor: isolated (any _Concurrency.Actor)?) async throws(EncounterError)
      -> QueueUpdate?
    {
      do throws(QuartetError) {
        last = try await advance()
      } catch {
        if Task.isCancelled { return nil }
        let passing: [QuartetError.Code] = [.deadlineExceeded, .unavailable, .overloaded, .memoryFull, .compacted]
        guard let last, passing.contains(error.code) else { throw EncounterError(reading: error) }
        // Back off, so that an error that returns immediately does not put the caller into a busy loop.
        try? await Task.sleep(nanoseconds: 200_000_000)
        self.last = update(last.items, last.revision, nil, isBehind: true)
      }
      return last
    }

    private mutating func advance() async throws(QuartetError) -> QueueUpdate? {
      guard watch != nil else { return try await reloadQueue() }
      let next: WatchUpdate?
      do throws(QuartetError) { next = try await watch?.next() } catch {
        guard error.code == .compacted else { throw error }
        return try await reloadQueue()
      }
      guard let next else { return nil }
      if let newest = next.origin?.revision, newest.rawValue > next.through.rawValue + QueueFeed.revisionsBehindMax {
        return try await reloadQueue()
      }
      for change in next.changes { rows[change.item.key] = change.isDeletion ? nil : shortened(change.item) }
      if next.origin == nil, let last { return update(last.items, last.revision, nil, isBehind: next.isBehind) }
      return update(try await items(), next.through, next.origin, isBehind: next.isBehind)
    }

    private mutating func reloadQueue() async throws(QuartetError) -> QueueUpdate? {
      (watch, rows) = (nil, [:])
      let options = ReadOptions(timeout: patience)
      var pages = keyspace.pages(RangeQuery(range: feed.range), size: 500, options: options).makeAsyncIterator()
      var origin: Origin?
      while let page = try await pages.next() {
        origin = origin ?? page.origin
        for row in page.value.items { rows[row.key] = shortened(row) }
      }
      guard let origin else { return nil }
      watch = keyspace.watch(feed.range, after: origin.revision).makeAsyncIterator()
      return update(try await items(), origin.revision, origin, isBehind: false)
    }

    /// The timeout for reads. After the first update it is capped, so that a dispatcher soon learns that the displayed
    /// queue is out of date.
    private var patience: Interval { last == nil ? feed.store.timeout : Swift.min(feed.store.timeout, .seconds(2)) }

    private func shortened(_ row: KeyValue) -> KeyValue { feed.store.longRows.shortened(row, of: feed.nation) }

    /// Converts the cached index rows to queue items. If a row lacks its task's details, the task is read again for
    /// every update, because release 0.1.0 can change a task without touching that row.
    private func items() async throws(QuartetError) -> [QueueItem] {
      let ordered = rows.values.sorted { $0.key < $1.key }
      let reader = feed.store.within(patience).listReader(of: feed.nation)
      return try await reader.listed(QueueItem.self, ordered).withoutDuplicateEntries().map(\.queued)
    }

    /// Builds an update by comparing `items` with the previous one. Items are matched by task id, because a change of
    /// priority changes a task's key in the queue.
    private func update(_ items: [QueueItem], _ revision: Revision, _ origin: Origin?, isBehind: Bool) -> QueueUpdate {
      let time: Instant? = origin?.clusterTime.flatMap { Instant(milliseconds: $0.milliseconds) }
      let items: [QueueItem] = items.withRetriesInPlace(at: time ?? feed.store.localTime())
      let before = Dictionary((last?.items ?? []).map { ($0.task, $0) }) { first, _ in first }
      let tasks = Set(items.map(\.task))
      return QueueUpdate(
        items: items, entered: items.filter { before[$0.task] == nil },
        changed: items.filter { item in before[item.task].map(item.hasChanged) ?? false },
        left: (last?.items ?? []).filter { !tasks.contains($0.task) }, isBehind: isBehind,
        clusterTime: time, revision: revision)
    }
  }
}
