import QuartetClient

public enum CallbackEvent: String, Hashable, Sendable, CaseIterable, Codable {
  case claim
  /// The callback returns to the queue, because the patient did not answer or the clinician released the claim.
  case putBack
  case complete
  case cancel
}

extension LifeCycles {
  /// The status changes of a callback.
  public static let callback = LifeCycle<TaskStatus, CallbackEvent>([
    (from: [.requested, .received], event: .claim, to: .received),
    (from: [.received], event: .putBack, to: .requested),
    (from: [.received], event: .complete, to: .completed),
    (from: [.requested, .received], event: .cancel, to: .cancelled),
  ])
}

extension DecisionView {
  mutating func callback(
    _ id: ResourceID, _ event: CallbackEvent
  ) throws(DecisionStop) -> (loaded: Loaded<R4.Task>, status: TaskStatus) {
    let loaded = try task(id, .callback)
    return (loaded, try next(LifeCycles.callback, loaded.resource.status, event, of: loaded.reference))
  }
}

extension R4.Task {
  private static let originalDeadlineURL: String = Vocabulary.extensionBase + "original-deadline"

  /// The deadline that this callback had before it was first requeued, or the start of its waiting time if it had no
  /// deadline. It is saved here because requeuing overwrites ``deadline`` with the time of the next attempt. Nil if the
  /// callback was never requeued.
  public var originalDeadline: Instant? { json.extension(Self.originalDeadlineURL)?["valueInstant"]?.instant }

  /// When a requeued callback is due once its patient has rung again. They can now be reached, and need not wait for the
  /// next attempt.
  func deadline(ifPatientRingsAt time: Instant) -> Instant? { originalDeadline.map { max($0, time) } }

  mutating func setOriginalDeadline(_ time: Instant) {
    json.setExtension(Self.originalDeadlineURL, "valueInstant", .instant(time))
  }
}

extension [QueueItem] {
  /// Reorders a callback queue, so that a patient who missed a callback does not lose their turn.
  ///
  /// The queue is stored by priority and then by due time, so an unanswered callback moves down when it is requeued for
  /// later. Once its next attempt is due, this moves it back to its original position. The stored order cannot do that,
  /// because clients of earlier releases expect a row's key to hold the time of the next attempt.
  package func withRetriesInPlace(at now: Instant) -> [QueueItem] {
    var queue: [QueueItem] = []
    for var item in self {
      if item.originalDeadline != nil, let deadline = item.deadline { item.isDueAgain = deadline <= now }
      var place: Int = queue.count
      while item.isDueAgain, place > 0, queue[place - 1].rank == item.rank,
        queue[place - 1].listedTime > item.listedTime
      {
        place -= 1
      }
      queue.insert(item, at: place)
    }
    return queue
  }
}

extension QueueItem {
  fileprivate var listedTime: Instant {
    let keyed: Instant = deadline ?? clockStart
    return isDueAgain ? min(keyed, originalDeadline ?? keyed) : keyed
  }
}

extension StoreContext {
  package func callbackQueue(of provider: Service, limit: Int = .max) async throws(EncounterError) -> [QueueItem] {
    let (items, time) = try await callbacksInKeyOrder(of: provider, atLeast: limit)
    return Array(items.withRetriesInPlace(at: time).prefix(limit))
  }

  /// Returns the callback queue in its stored order (by priority, then by due time), and the time of the read.
  ///
  /// The result can be longer than `limit`: reading continues until it has every callback with the same priority as
  /// item number `limit`. The extra items are needed because `withRetriesInPlace` can then move a retried callback
  /// ahead of others of its priority, and so into the first `limit` items.
  package func callbacksInKeyOrder(of provider: Service, atLeast limit: Int)
    async throws(EncounterError) -> (items: [QueueItem], time: Instant)
  {
    let reader: ListReader = listReader(of: provider.nation)
    var items: [ListEntry<QueueItem>] = []
    let time: Instant? = try await reading { () async throws(QuartetError) in
      try await reader.scan(Keys.callbacks(provider.nation, provider.code)) { (rows) async throws(QuartetError) in
        items = try await (items + reader.listed(QueueItem.self, rows)).withoutDuplicateEntries()
        return items.prefix(limit).last?.item.rank == items.last?.item.rank
      }
    }
    return (items.map(\.queued), time ?? localTime())
  }
}
