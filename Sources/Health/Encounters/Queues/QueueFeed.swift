public import QuartetBase
public import QuartetClient
import QuartetModel

/// A queue as it stands, and how it differs from the update before.
public struct QueueUpdate: Hashable, Sendable {
  /// The whole queue, in its order.
  public var items: [QueueItem]
  /// In the first update, all items have entered.
  public var entered: [QueueItem]
  public var changed: [QueueItem]
  /// These items as they stood last.
  public var left: [QueueItem]
  /// Whether changes of more than two seconds ago may be missing. Show this to the dispatcher.
  public var isBehind: Bool
  /// A claim lapses without a write, so judge it by this time. It is nil if no node has answered.
  public var clusterTime: Instant?
  /// The revision of the nation's keyspace that `items` show.
  public var revision: Revision

  public var hasChanges: Bool { !(entered.isEmpty && changed.isEmpty && left.isEmpty) }
}

extension EncounterStore where Store: ChangeSource {
  /// Gives the dispatch queue at once, then after each change, and about once a second without one.
  public func dispatchFeed(of service: Service, timeout: Interval = .seconds(5)) -> QueueFeed<Store> {
    QueueFeed(store: self, nation: service.nation, range: Keys.dispatch(service.nation, service.code), timeout: timeout)
  }

  /// The same for the callbacks that wait.
  public func callbackFeed(of provider: Service, timeout: Interval = .seconds(5)) -> QueueFeed<Store> {
    QueueFeed(
      store: self, nation: provider.nation, range: Keys.callbacks(provider.nation, provider.code), timeout: timeout)
  }
}

/// A feed ends when its task is cancelled. It throws if the first reading fails, or for a reason that no retry cures.
public struct QueueFeed<Store: ChangeSource>: AsyncSequence, Sendable {
  fileprivate let store: EncounterStore<Store>
  fileprivate let nation: Nation
  fileprivate let range: KeyRange
  fileprivate let timeout: Interval

  /// Beyond this it is quicker to read the queue again than to catch up.
  private static var revisionsBehindMax: UInt64 { 50_000 }

  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

  public struct AsyncIterator: AsyncIteratorProtocol, Sendable {
    private let feed: QueueFeed
    /// It is nil when the queue must be read anew.
    private var watch: Watch<EncryptedKeyspace<Store>>.AsyncIterator?
    private var rows: [Key: KeyValue] = [:]
    private var last: QueueUpdate?

    fileprivate init(_ feed: QueueFeed) { self.feed = feed }

    private var keyspace: EncryptedKeyspace<Store> { feed.store.store(of: feed.nation) }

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
        // A refusal that comes at once must not make the caller spin.
        try? await Task.sleep(nanoseconds: 200_000_000)
        self.last = update(last.items, last.revision, nil, isBehind: true)
      }
      return last
    }

    private mutating func advance() async throws(QuartetError) -> QueueUpdate? {
      guard watch != nil else { return try await readAnew() }
      let next: WatchUpdate?
      do throws(QuartetError) { next = try await watch?.next() } catch {
        guard error.code == .compacted else { throw error }
        return try await readAnew()
      }
      guard let next else { return nil }
      if let newest = next.origin?.revision, newest.rawValue > next.through.rawValue + QueueFeed.revisionsBehindMax {
        return try await readAnew()
      }
      for change in next.changes { rows[change.item.key] = change.isDeletion ? nil : shortened(change.item) }
      if next.origin == nil, let last { return update(last.items, last.revision, nil, isBehind: next.isBehind) }
      return update(try await items(), next.through, next.origin, isBehind: next.isBehind)
    }

    private mutating func readAnew() async throws(QuartetError) -> QueueUpdate? {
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

    /// A desk that has a queue on its screen must soon learn that it is behind.
    private var patience: Interval { last == nil ? feed.timeout : Swift.min(feed.timeout, .seconds(2)) }

    private func shortened(_ row: KeyValue) -> KeyValue { feed.store.longRows.shortened(row, of: feed.nation) }

    /// Rows that leave their content to the task are read for each update, because 0.1.0 changes a task without its row.
    private func items() async throws(QuartetError) -> [QueueItem] {
      let ordered = rows.values.sorted { $0.key < $1.key }
      let reader = feed.store.listReader(of: feed.nation, Deadline(patience))
      return try await reader.listed(QueueItem.self, ordered).withoutDoubles().map(\.queued)
    }

    /// Items are compared by their task, because a new priority gives a task another key.
    private func update(_ items: [QueueItem], _ revision: Revision, _ origin: Origin?, isBehind: Bool) -> QueueUpdate {
      let time: Instant? = origin?.clusterTime.flatMap { Instant(milliseconds: $0.milliseconds) }
      let items: [QueueItem] = items.withRetriesInPlace(at: time ?? feed.store.clock())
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
