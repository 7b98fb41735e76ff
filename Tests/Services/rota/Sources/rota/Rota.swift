import QuartetClient

/// What the primary instance publishes.
struct Report: Codable {
  var through: Revision
  var dispatchers: Int
}

/// Keeps a copy of the number of dispatchers at each station. One instance at a time publishes their sum.
actor Rota<Store: ChangeSource> {
  private let store: Store
  private var stations: [Key: Int] = [:]
  private var through: Revision?
  private(set) var isPrimary = false

  init(_ store: Store) { self.store = store }

  func run() async throws {
    try await withThrowingTaskGroup { group in
      group.addTask { try await self.retrying { try await self.follow() } }
      group.addTask { try await self.retrying { try await self.lead() } }
      defer { group.cancelAll() }
      try await group.next()
    }
  }

  private func retrying(_ work: @Sendable () async throws -> Void) async throws {
    while !Task.isCancelled {
      do {
        try await work()
      } catch let error as QuartetError where error.isRetryable || [.compacted, .lockLost].contains(error.code) {
        try await Task.sleep(for: .milliseconds(100))
      }
    }
  }

  /// Reads all stations, and then applies each change. After `compacted`, call it again.
  private func follow() async throws {
    let rows = try await store.allRows(prefix: "stations/")
    var read: [Key: Int] = [:]
    for try await row in rows { read[row.key] = try row.json(as: Int.self) }
    (stations, through) = (read, rows.revision)

    for try await update in store.watch(KeyRange(prefix: "stations/"), after: rows.revision) {
      // A deleted row has no value, so this removes its station.
      for change in update.changes { stations[change.item.key] = try change.item.json(as: Int.self) }
      through = update.through
    }
  }

  private func lead() async throws {
    try await store.holdingLock("report/lock", timeToLive: .seconds(3), timeout: .seconds(30)) { lock in
      isPrimary = true
      defer { isPrimary = false }
      try await publishReports(while: lock.fence)
    }
  }

  private func publishReports(while fence: Compare) async throws {
    var published: Int?
    while true {
      let dispatchers = stations.values.reduce(0, +)
      if let through, dispatchers != published {
        let report = Report(through: through, dispatchers: dispatchers)
        try await publish(report, while: fence)
        published = dispatchers
      }
      try await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Replaces the report and keeps the one before, while the lock is held.
  private func publish(_ report: Report, while fence: Compare) async throws {
    try await store.transact(request: .random(), fence: fence) { draft in
      if let last = try await draft.get("report/total", as: Report.self) {
        try draft.put("report/previous", json: last)
      }
      try draft.put("report/total", json: report)
    }
  }
}
