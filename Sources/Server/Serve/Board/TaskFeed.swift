import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import Synchronization

/// Produces the server-sent events of `Task/$feed`, which report the changes to a queue.
///
/// An event's id holds a revision, so the caller can resume at any server. All changes between two revisions go into
/// one event, so a broken stream never leaves the caller with a partial update.
struct TaskFeed: Sendable {
  let service: Service
  private let kind: R4.Task.Kind
  private let includes: SearchIncludes
  private var call: RequestContext
  /// The reads of the queue. The caller's permission for them is checked again before each event.
  private var reads: [CallTextCache.Read] = []
  /// The queue as the caller knows it. It is nil if the caller needs the whole queue.
  private var known: (items: [QueueItem], revision: Revision)?
  private var isBehind: Bool = false

  private static let kinds: [String: R4.Task.Kind] = ["dispatch-queue": .dispatch, "callback-queue": .callback]
  /// A short read timeout, so that a location in an unreachable nation does not delay the event for a new call.
  private static let patience: Interval = .seconds(1)

  private var name: String { "\(kind.rawValue)/\(service)" }

  init(_ call: RequestContext) async throws {
    var criteria = try call.query()
    includes = try SearchIncludes(takenFrom: &criteria, of: R4.Task.type)
    guard criteria.count == 1, let kind = Self.kinds[criteria[0].name],
      let service = ReferenceParser.service(criteria[0].value)
    else {
      throw Problem.badRequest(
        "$feed requires 'dispatch-queue=NATION/ODS' or 'callback-queue=NATION/ODS'; "
          + "the only other supported parameter is '_include'")
    }
    self.kind = kind
    self.service = service
    self.call = call
    reads = try await queue(limit: 1, at: nil).reads
    let last = (call.request.headers["last-event-id"] ?? "").split(separator: "@")
    // Resume from the revision in `Last-Event-ID`. If that cannot be read, because it is compacted or is a later
    // revision from another cluster, the caller gets the whole queue.
    if last.count == 2, last[0] == name, let number = UInt64(last[1]), number > 0,
      let items = await call.cluster.unlessFailed({
        try await queue(limit: BoardSnapshot.rowsMax, at: Revision(number)).items
      })
    {
      known = (items, Revision(number))
    }
    self.call.timeout = min(call.timeout, Self.patience)
  }

  private func queue(limit: Int, at revision: Revision?) async throws -> (
    items: [QueueItem], reads: [CallTextCache.Read]
  ) {
    let snapshot = ReadSnapshot(pins: revision.map { ["\(service.nation)": $0] } ?? [:])
    let items = try await call.cluster.guarded(by: call.pass).within(call.timeout).whole(at: snapshot) { store in
      kind == .dispatch
        ? try await store.dispatchQueue(of: service, limit: limit)
        : try await store.callbackQueue(of: service, limit: limit)
    }
    return (items, snapshot.state.reads)
  }

  static func event(_ name: String, _ json: [UInt8], id: String? = nil) -> [UInt8] {
    Array("event: \(name)\n\(id.map { "id: \($0)\n" } ?? "")data: ".utf8) + json + Array("\n\n".utf8)
  }

  /// Returns the event that brings the caller up to date with `view`.
  /// - Throws: if the feed must end, for example because the caller has lost a permission.
  mutating func event(for view: BoardSnapshot, as pass: AuthenticatedCaller?) async throws -> [UInt8] {
    if let refusal = pass?.refusal(of: reads) { throw refusal }
    call.pass = pass
    guard let queues = view.liveQueues, let all = queues.items[kind] else { return behind(view.problem) }
    // A caller that has switched servers may be slightly ahead of this one. Send heartbeats until the view catches up.
    if let known, queues.revision < known.revision { return heartbeat(at: known.revision) }
    let items = Array(all.prefix(BoardSnapshot.rowsMax))
    let changes = Self.changes(from: known?.items ?? [], to: items)
    var event = heartbeat(at: queues.revision)
    if known == nil || isBehind || !changes.isEmpty {
      guard let bundle = try await bundle(of: changes, waiting: all.count, at: queues.revision) else { return behind() }
      event = Self.event(known == nil ? "queue" : "change", bundle, id: id(at: queues.revision))
    }
    known = (items, queues.revision)
    isBehind = false
    return event
  }

  private func id(at revision: Revision) -> String { "\(name)@\(revision.rawValue)" }

  /// Returns a heartbeat event. It carries an empty Bundle, because `EventSource` drops events without data. A client
  /// that mistakes the event for a change finds no entries in it.
  private func heartbeat(at revision: Revision) -> [UInt8] {
    Self.event("heartbeat", Array(#"{"resourceType":"Bundle","type":"searchset"}"#.utf8), id: id(at: revision))
  }

  private mutating func behind(_ cause: String? = nil) -> [UInt8] {
    isBehind = true
    let problem = Problem.unavailable(
      "changes may be missing: \(cause ?? "'\(service.nation)' is unreachable from this server")")
    return Self.event("behind", problem.response.body)
  }

  private typealias Change = (task: ResourceID, word: String)

  private static func changes(from old: [QueueItem], to new: [QueueItem]) -> [Change] {
    let before = Dictionary(old.map { ($0.task, $0) }) { first, _ in first }
    let tasks = Set(new.map(\.task))
    return new.filter { before[$0.task].map($0.hasChanged) ?? true }.map {
      ($0.task, before[$0.task] == nil ? "entered" : "changed")
    }
      + old.filter { !tasks.contains($0.task) }.map { ($0.task, "left") }
  }

  /// Returns nil if the service's own nation does not answer.
  private func bundle(of changes: [Change], waiting: Int, at revision: Revision) async throws -> [UInt8]? {
    func read(without silent: [Nation]) async throws -> [UInt8]? {
      do {
        return try await call.reading(pins: ["\(service.nation)": revision], without: silent) {
          FHIRReader.ReadResponse(json: try await bundle(of: changes, waiting: waiting, by: $0))
        }.body
      } catch  where [.serviceUnavailable, .gone].contains(Problem(error).status) {
        return nil
      }
    }
    if let whole = try await read(without: []) { return whole }
    guard let silent = await call.cluster.unlessFailed({ try await call.cluster.silentNations(within: call.timeout) }),
      !silent.contains(service.nation)
    else { return nil }
    return try await read(without: silent)
  }

  private func bundle(of changes: [Change], waiting: Int, by reader: FHIRReader) async throws -> JSONValue {
    reader.notes.facts.withLock {
      $0.disclosure.list = .init(name: "the feed \(name)", type: R4.Task.type, nation: service.nation)
    }
    let words = Dictionary(changes.map { ($0.task, $0.word) }) { first, _ in first }
    var entries: [JSONValue] = []
    var included: [JSONValue] = []
    for start in stride(from: 0, to: changes.count, by: PagingParameters.countMax) {
      let names = changes[start...].prefix(PagingParameters.countMax).map { (R4.Task.type, $0.task) }
      let tasks = try await reader.store.within(reader.timeout).current(names)
      for task in tasks {
        let change: JSONValue = [
          "url": "https://quartet.example/StructureDefinition/queue-change",
          "valueCode": .string(words[task.name.id] ?? ""),
        ]
        var entry = reader.entry(task)
        entry.setMember("search", to: ["extension": [change], "mode": "match"])
        entries.append(entry)
      }
      included += try await includes.entries(for: tasks.filter { words[$0.name.id] != "left" }, by: reader)
    }
    var seen: Set<JSONValue?> = []
    entries += included.filter { seen.insert($0["fullUrl"]).inserted }
    let cut = JSONValue.warning(
      "too-costly", code: "more-waiting", "the feed has only the first \(BoardSnapshot.rowsMax) tasks")
    entries += reader.outcomeEntries(with: waiting > BoardSnapshot.rowsMax ? [cut] : [])
    return .object(present: ["resourceType": "Bundle", "type": "searchset", "entry": .list(entries)])
  }
}
