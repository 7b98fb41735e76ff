public import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// A summary of one non-empty queue.
public struct QueueSummary: Hashable, Sendable, Encodable {
  public var nation: Nation
  /// The code of the service that owns the queue, as given in its tasks.
  public var service: String
  public var kind: R4.Task.Kind
  public var waiting: Int
  /// The rank of its most urgent task. Nil if no task has one.
  public var rank: Int?
}

/// Where a task's patient is, and what the crew must know before it arrives.
package struct TaskPlace: Hashable, Sendable {
  /// Nil if the location could not be read.
  package var text: String?
  package var danger: String?
  package var need: String?
  /// The resources that these were read from.
  package var sources: [ResourceID]

  package var line: String { (danger.map { "UNSAFE SCENE (\($0)): " } ?? "") + (text ?? "(could not be read)") }
}

extension StoreContext {
  package func queues(in nation: Nation) async throws(EncounterError) -> [QueueSummary] {
    var queues: [QueueSummary] = []
    for kind in R4.Task.Kind.allCases {
      for listed in try await list(QueueItem.self, Keys.queues(kind, nation), of: nation) {
        guard let key = QueueKey(listed.row) else { continue }
        if queues.last?.service != key.service || queues.last?.kind != kind {
          queues.append(QueueSummary(nation: nation, service: key.service, kind: kind, waiting: 0, rank: key.rank))
        }
        queues[queues.count - 1].waiting += 1
      }
    }
    return queues
  }

  package func places(of tasks: [ResourceID], in nation: Nation) async throws(EncounterError) -> [ResourceID: String] {
    try await placesWithSources(of: tasks, in: nation).mapValues(\.line)
  }

  package func placesWithSources(of tasks: [ResourceID], in nation: Nation) async throws(EncounterError) -> [ResourceID:
    TaskPlace]
  {
    var away: Set<Nation> = []
    var unread: Set<ResourceID> = []
    func bodies(_ type: String, _ ids: [ResourceID]) async throws(EncounterError) -> [ResourceID: JSONValue] {
      let answer = try await details(type, ids, near: nation)
      away.formUnion(answer.away)
      unread.formUnion(answer.unread)
      return answer.found
    }
    let read = try await bodies(R4.Task.type, tasks).compactMapValues { R4.Task(json: $0) }
    let requests = try await bodies(
      R4.ServiceRequest.type, read.values.filter { $0.movedTo == nil }.compactMap(\.focus))
    let ids = read.compactMapValues { task in
      task.movedTo ?? task.focus.flatMap { requests[$0]?["locationReference"]?[0]?.referenced(R4.Location.type) }
    }
    let places = try await bodies(R4.Location.type, Array(ids.values))
    // Fall back to the reference's `display` text. Other systems often put the address there, and store no Location.
    let displayed = read.filter { ids[$0.key] == nil }.compactMapValues { task in
      task.focus.flatMap { requests[$0]?["locationReference"]?[0]?["display"]?.string?.shortened(to: TextLimit.place) }
    }
    let texts = ids.compactMapValues { places[$0]?.placeText }.merging(displayed) { stored, _ in stored }
    var result: [ResourceID: TaskPlace] = [:]
    for task in tasks {
      let request = read[task]?.movedTo == nil ? read[task]?.focus : nil
      let sources = [task, request, ids[task]].compactMap(\.self)
      guard texts[task] != nil || !unread.isDisjoint(with: sources) else { continue }
      let isCurrent = away.isDisjoint(with: sources.compactMap(\.home))
      result[task] = TaskPlace(
        text: isCurrent ? texts[task] : texts[task]?.markedAsLastKnown,
        danger: read[task]?.danger.map { $0.text?.shortened(to: TextLimit.place) ?? "no details" },
        need: keyPart(read[task]?.need), sources: sources)
    }
    return result
  }

  /// Reads resources that add details to a list. Ids without a home nation are looked up in `nation`.
  /// - Parameter mustArrive: if true, a timeout in `nation` throws. If false, the unread resources are omitted.
  /// - Returns: the resources, the ids whose read failed, and the nations that are known to be partitioned, whose
  ///   resources may be stale.
  func details(
    _ type: String, _ ids: [ResourceID], near nation: Nation, mustArrive: Bool = false
  ) async throws(EncounterError) -> (found: [ResourceID: JSONValue], unread: Set<ResourceID>, away: Set<Nation>) {
    var found: [ResourceID: JSONValue] = [:]
    var unread: Set<ResourceID> = []
    var away: Set<Nation> = []
    let groups = Dictionary(grouping: Set(ids)) { $0.home ?? nation }
    // Read `nation` first, so that an unreachable other nation cannot use up the deadline.
    for home in [nation] + Nation.allCases.filter({ $0 != nation }) {
      guard let ids = groups[home] else { continue }
      let keyspace = home == nation ? store(of: home) : watchedStore(of: home)
      let reader = (home == nation ? self : within(min(clock.rest / 2, .seconds(1)))).listReader(
        of: home, through: keyspace)
      var rows: [Key: KeyValue] = [:]
      do throws(QuartetError) { try await reader.read(ids.map { Keys.body(type, $0) }, into: &rows) } catch {
        let isOnlyLate = error.code == .deadlineExceeded && !mustArrive
        if home == nation, !isOnlyLate { throw EncounterError(reading: error) }
        gaps?.noteOmission()
        unread.formUnion(ids.filter { rows[Keys.body(type, $0)] == nil })
      }
      for id in ids { found[id] = rows[Keys.body(type, id)].flatMap { resource(type, in: $0, of: home) } }
      if keyspace.isAway { away.insert(home) }
    }
    return (found, unread, away)
  }

  /// Reads many resources in batches. Ids without a home nation are looked up in `nation`. A failed read throws only
  /// for `nation`; for other nations the resources are omitted.
  func bodies(_ type: String, _ ids: [ResourceID], near nation: Nation) async throws(EncounterError) -> [ResourceID:
    JSONValue]
  {
    var found: [ResourceID: JSONValue] = [:]
    for (home, ids) in Dictionary(grouping: Set(ids), by: { $0.home ?? nation }) {
      let options = home == nation ? clock.reading : ReadOptions(timeout: min(clock.rest, .seconds(1)))
      do {
        let rows = try await reading { () async throws(QuartetError) in
          try await store(of: home).get(ids.map { Keys.body(type, $0) }, options: options).value
        }
        for case (let id, let row?) in zip(ids, rows) {
          found[id] = row.json
          if found[id] == nil { reportDamage(row.key, of: home) }
        }
      } catch {
        if home == nation { throw error }
        gaps?.noteOmission()
      }
    }
    return found
  }
}
