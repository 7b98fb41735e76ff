import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetWire
import Synchronization

/// The places and complaints of a board's calls. A long queue is read several times a second, so they are kept.
struct CallTexts: Sendable {
  private struct Place {
    let text: String
    /// The task named this Location when the text was read.
    let movedTo: ResourceID?
  }

  /// The places of so many calls are read every time, because a Location itself can be corrected.
  private static let freshPlacesMax: Int = 50
  private static let complaintsPerReadMax: Int = 250
  private static let complaintLengthMax: Int = 120
  private static let patience: Interval = .milliseconds(300)

  private var places: [ResourceID: Place] = [:]
  /// The text is empty if the call has no complaint. A task is missing while its call could not be read.
  private var complaints: [ResourceID: String] = [:]
  private var readsByKeyspace: [String: ReadRequest.Query] = [:]

  /// A viewer must have the right to these to see complaints.
  var complaintReads: [(keyspace: String, query: ReadRequest.Query)] { readsByKeyspace.map { ($0, $1) } }
  var complaintsJSON: JSONValue { .object(complaints.map { JSONMember($0.text, .string($1)) }) }

  func place(of task: ResourceID) -> String? { places[task]?.text }

  /// The place of a task from another nation is unknown while that nation is silent. The board goes on.
  mutating func readPlaces(
    of waiting: ArraySlice<QueueItem>, _ units: [BusyUnit], in nation: Nation, from store: GuardedStore,
    timeout: Interval
  ) async throws {
    var kept: [ResourceID: Place] = [:]
    for item in waiting.dropFirst(Self.freshPlacesMax) where places[item.task]?.movedTo == item.movedTo {
      kept[item.task] = places[item.task]
    }
    let wanted = waiting.map(\.task).filter { kept[$0] == nil } + units.map(\.task)
    let moves = Dictionary(waiting.map { ($0.task, $0.movedTo) }) { first, _ in first }
    for (task, text) in try await store.places(of: wanted, in: nation, timeout: timeout) {
      kept[task] = Place(text: text, movedTo: moves[task] ?? nil)
    }
    places = kept
  }

  /// No operation changes a complaint, so each is read once. One that cannot be read holds nothing up for long.
  mutating func readComplaints(
    of items: ArraySlice<QueueItem>, _ units: [BusyUnit], in nation: Nation,
    from cluster: EncounterStore<some KeyValueStore>
  ) async {
    let shown = Set(items.map(\.task) + units.map(\.task))
    complaints = complaints.filter { shown.contains($0.key) }
    let ledger = Ledger(nil, pins: [:])
    let store = ledger.guarding(cluster)
    var calls = items.map { (task: $0.task, encounter: $0.encounter) }
    let tasks = Set(units.map(\.task)).filter { complaints[$0] == nil }.prefix(Self.complaintsPerReadMax)
    let read = try? await store.current(tasks.map { (R4.Task.type, $0) }, timeout: Self.patience)
    calls += (read ?? []).map { ($0.name.id, R4.Task(json: $0.json)?.encounter) }
    for call in calls where call.encounter == nil { complaints[call.task] = "" }
    let unread = calls.filter { complaints[$0.task] == nil }
    for (home, calls) in Dictionary(grouping: unread, by: { $0.encounter?.home ?? nation }) {
      let calls = calls.prefix(Self.complaintsPerReadMax)
      let ids = Set(calls.compactMap { $0.encounter.flatMap { ResourceID($0.text, at: home) } })
      let found = try? await store.current(ids.map { (R4.Encounter.type, $0) }, timeout: Self.patience)
      let texts = Dictionary((found ?? []).map { ($0.name.id.text, $0.json.complaint) }) { first, _ in first }
      for call in calls {
        complaints[call.task] = texts[call.encounter?.text ?? ""].map { $0.cut(to: Self.complaintLengthMax) }
      }
    }
    for read in ledger.facts.withLock({ $0.reads }) { readsByKeyspace[read.keyspace] = read.query }
  }
}

extension String {
  fileprivate func cut(to length: Int) -> String {
    unicodeScalars.dropFirst(length).isEmpty ? self : String(unicodeScalars.prefix(length)) + "…"
  }
}
