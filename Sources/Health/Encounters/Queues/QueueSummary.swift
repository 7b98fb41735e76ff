public import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// A queue in which something waits.
public struct QueueSummary: Hashable, Sendable {
  public var nation: Nation
  /// The code of its service, as the tasks name it.
  public var service: String
  public var kind: R4.Task.Kind
  public var waiting: Int
  /// The rank of its most urgent task. Nil if no task has one.
  public var rank: Int?
}

extension EncounterStore {
  /// All queues of a nation in which something waits: ambulances first, then callbacks, each by service.
  public func queues(in nation: Nation, timeout: Interval = .seconds(5)) async throws(EncounterError) -> [QueueSummary]
  {
    let clock = Deadline(timeout)
    var queues: [QueueSummary] = []
    for kind in R4.Task.Kind.allCases {
      for row in try await list(R4.Task.type, Keys.queues(kind, nation), of: nation, clock.rest) {
        guard let service = row.key.part(fromEnd: 3) else { continue }
        if queues.last?.service != service || queues.last?.kind != kind {
          let rank = row.key.part(fromEnd: 2).flatMap { Int($0) }
          queues.append(QueueSummary(nation: nation, service: service, kind: kind, waiting: 0, rank: rank))
        }
        queues[queues.count - 1].waiting += 1
      }
    }
    return queues
  }

  /// Returns where the patients of dispatch tasks are now, by task, in the caller's words.
  ///
  /// A task is missing if it names no place, or if its place is in a nation that does not answer within a second.
  public func places(
    of tasks: [ResourceID], in nation: Nation, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [ResourceID: String] {
    let clock = Deadline(timeout)
    let read = try await bodies(R4.Task.type, tasks, near: nation, clock).compactMapValues { R4.Task(json: $0) }
    let requests = try await bodies(
      R4.ServiceRequest.type, read.values.filter { $0.movedTo == nil }.compactMap(\.focus), near: nation, clock)
    let ids = read.compactMapValues { task in
      task.movedTo ?? task.focus.flatMap { requests[$0]?["locationReference"]?[0]?.referenced(R4.Location.type) }
    }
    let places = try await bodies(R4.Location.type, Array(ids.values), near: nation, clock)
    return ids.compactMapValues { id in
      guard let place = places[id] else { return nil }
      let parts = [place["description"] ?? place["name"] ?? place["address"]?["text"], place["address"]?["postalCode"]]
        .compactMap { $0?.string }
      return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }
  }

  /// Reads many resources at once. Ids that name no nation are looked for in `nation`, which alone must answer.
  func bodies(
    _ type: String, _ ids: [ResourceID], near nation: Nation, _ clock: Deadline
  ) async throws(EncounterError) -> [ResourceID: JSONValue] {
    var found: [ResourceID: JSONValue] = [:]
    for (home, ids) in Dictionary(grouping: Set(ids), by: { $0.home ?? nation }) {
      let options = home == nation ? clock.reading : ReadOptions(timeout: min(clock.rest, .seconds(1)))
      do {
        let rows = try await reading { () async throws(QuartetError) in
          try await store(of: home).get(ids.map { Keys.body(type, $0) }, options: options).value
        }
        for (id, row) in zip(ids, rows) { found[id] = row?.json }
      } catch {
        if home == nation { throw error }
      }
    }
    return found
  }
}
