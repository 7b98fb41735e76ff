import QuartetBase
import QuartetEncounters
import QuartetJSON

extension DeskWords {
  static let follow = OptionSpec(
    "--follow", nil, "Print the queue again whenever it changes, until you stop it. With --json, one line each time.")
}

extension EncounterDesk {
  /// Prints the queue each time it changes, for `--follow`.
  /// - Parameter service: the ambulance service whose tasks' locations are shown. Nil for callbacks, which have none.
  func follow(_ feed: QueueFeed<Keyspace>, placesOf service: Service? = nil) async throws {
    for option in ["--at", "--breaching-in", "--max-age"] where invocation.has(option) {
      throw CommandFailure.usage("--follow cannot be combined with \(option), because it shows the whole live queue")
    }
    let limit = try limit()
    try noteList()
    async let _ = invocation.store(accesses)
    var lag = WatchLagReporter(console)
    var places: [ResourceID: TaskPlace] = [:]
    var shown: (free: [Bool], isBehind: Bool)?
    for try await update in feed {
      let (items, now) = (Array(update.items.prefix(limit)), try update.clusterTime ?? time())
      let free = items.map { $0.isFree(at: now) }
      // Redraw a terminal on every update, even without changes, so that the time to each deadline counts down.
      let redraws = console.outputIsTerminal && !invocation.isJSON
      let isDue = redraws || update.hasChanges || shown?.free != free || shown?.isBehind != update.isBehind
      let placesBefore = places
      if let service, !update.isBehind {
        for item in update.changed + update.left { places[item.task] = nil }
        // Read the patient's location for each task that has none cached. If the task's call is stored in another
        // nation, reread the location even if it is cached: a network partition can keep an address correction from
        // reaching the task, and the queue then reports no change.
        let wanted = items.filter {
          let isAbroad: Bool = ![nil, service.nation].contains($0.encounter?.home)
          return isAbroad || (isDue && places[$0.task]?.text == nil)
        }.map(\.task)
        // Ignore a failed read: a call must be shown even if its location is unknown.
        let found =
          wanted.isEmpty
          ? nil : try? await store.within(.seconds(1)).placesWithSources(of: wanted, in: service.nation)
        places.merge(found ?? [:]) { known, new in new.text == nil ? known : new }
      }
      guard isDue || places != placesBefore else { continue }
      shown = (free, update.isBehind)
      defer { if update.items.count > limit { warnOfMore() } }
      if invocation.isJSON {
        func names(_ items: [QueueItem]) -> JSONValue { .array(items.map { .string("Task/\($0.task)") }) }
        console.jsonLine([
          "queue": json(items, at: now, places: service.map { _ in places.mapValues(\.line) }),
          "entered": names(update.entered),
          "changed": names(update.changed), "left": names(update.left), "behind": .bool(update.isBehind),
        ])
      } else {
        if redraws {
          console.clearScreen()
          lag = WatchLagReporter(console)
        }
        lag.note(isBehind: update.isBehind, through: update.revision)
        printQueue(items, at: now, places: service.map { _ in places.mapValues(\.line) })
      }
      if console.isOutputGone { return }
    }
  }
}
