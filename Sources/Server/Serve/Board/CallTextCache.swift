import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetRights
import QuartetWire
import Synchronization

/// Caches the locations, complaints and notes of the calls on a board, which rereads even a long queue several times a
/// second.
struct CallTextCache: Sendable {
  typealias Read = ReadSnapshot.Read

  private struct CachedLocation {
    /// Nil if it could not be read.
    let text: String?
    let danger: String?
    let need: String?
    /// The task's queue entry when the location was read, used to detect changes. Nil if the task was not waiting.
    let item: QueueItem?
    let keyspaces: Set<String>
  }

  /// A call's telephone numbers and notes. They are not shown if the patient is restricted.
  struct ContactAndNotes {
    let telephone: String
    let notes: String
    let latestNote: String
    /// The call's address if the task is a callback, which has none of its own.
    let address: String
    /// The keyspace that holds the patient's record.
    let keyspace: String
  }

  /// The locations of this many calls at the head of the queue bypass the cache, because a Location can be corrected
  /// without any change to its task.
  private static let freshPlacesMax: Int = 50
  private static let complaintsPerReadMax: Int = 250
  private static let complaintLengthMax: Int = 250
  private static let patience: Interval = .milliseconds(300)

  private var places: [ResourceID: CachedLocation] = [:]
  /// The complaint of each task's call, with empty text if it has none. A task has no entry until its call has been
  /// read.
  private var complaints: [ResourceID: (text: String, keyspace: String, notes: Int, patient: ResourceID?)] = [:]
  private var particulars: [ResourceID: ContactAndNotes] = [:]
  /// Each waiting task's queue entry at the time its complaint was cached, used to detect that the task has changed.
  private var itemsRead: [ResourceID: QueueItem] = [:]
  /// The keyspace reads from which the cached texts came, by keyspace. The cache is shared, so a viewer sees a
  /// keyspace's texts only if it has permission to make the same reads itself.
  private var placeReads: [String: [Read]] = [:]
  private var complaintReads: [String: [Read]] = [:]
  private var telephoneReads: [String: [Read]] = [:]

  func place(of task: ResourceID) -> String? { places[task]?.text }
  func danger(of task: ResourceID) -> String? { places[task]?.danger }
  /// Returns what the task asks for, such as "backup". Returns nil for the default, "ambulance", which needs no label.
  func need(of task: ResourceID) -> String? { places[task]?.need == "ambulance" ? nil : places[task]?.need }
  func noteCount(of task: ResourceID) -> Int? { complaints[task]?.notes }
  func patient(of task: ResourceID) -> ResourceID? { complaints[task]?.patient }

  /// Returns the telephone numbers or notes that the viewer may see, by task. They are sent with the lists, so that the
  /// page can still print them when no server answers.
  func particulars(_ text: KeyPath<ContactAndNotes, String>, for pass: AuthenticatedCaller?, hiding hidden: Set<String>)
    -> JSONValue
  {
    let (refused, refusedCalls) = (Self.refused(telephoneReads, to: pass), Self.refused(complaintReads, to: pass))
    let shown = particulars.filter {
      !hidden.contains($0.text) && !refused.contains($1.keyspace)
        && !refusedCalls.contains(complaints[$0]?.keyspace ?? "")
    }
    return .object(shown.map { JSONMember($0.text, .string($1[keyPath: text])) })
  }

  /// Returns the tasks whose locations the viewer may not read.
  func withheldPlaces(from pass: AuthenticatedCaller?) -> Set<String> {
    let refused = Self.refused(placeReads, to: pass)
    return refused.isEmpty ? [] : Set(places.filter { !$0.value.keyspaces.isDisjoint(with: refused) }.map(\.key.text))
  }

  /// Returns the complaints by task, with null for those that the viewer may not read.
  func complaints(for pass: AuthenticatedCaller?, hiding hidden: Set<String>) -> JSONValue {
    let refused = Self.refused(complaintReads, to: pass)
    return .object(
      complaints.map {
        JSONMember($0.text, hidden.contains($0.text) || refused.contains($1.keyspace) ? .null : .string($1.text))
      })
  }

  private static func refused(_ reads: [String: [Read]], to pass: AuthenticatedCaller?) -> Set<String> {
    Set(reads.filter { pass?.refusal(of: $0.value) != nil }.keys)
  }

  /// Refreshes the tasks' locations. A location in another nation comes from a stale read while that nation is
  /// unreachable.
  mutating func readPlaces(
    of waiting: ArraySlice<QueueItem>, _ units: [BusyUnit], in nation: Nation,
    from cluster: StoreContext, at snapshot: ReadSnapshot, timeout: Interval
  ) async throws {
    var kept: [ResourceID: CachedLocation] = [:]
    for item in waiting.dropFirst(Self.freshPlacesMax) where places[item.task]?.item.map(item.hasChanged) == false {
      // Reuse only locations that are stored in this nation. One from another nation is labelled "last known" while
      // that nation is unreachable, which can begin or end without any change to the task.
      if places[item.task]?.keyspaces == ["\(nation)"], places[item.task]?.text != nil {
        kept[item.task] = places[item.task]
      }
    }
    let wanted = waiting.map(\.task).filter { kept[$0] == nil } + units.map(\.task)
    let items = Dictionary(waiting.map { ($0.task, $0) }) { first, _ in first }
    var found = try await cluster.pinned(to: snapshot).within(timeout).placesWithSources(of: wanted, in: nation)
    let unread = wanted.filter { found[$0] != nil && found[$0]?.text == nil }
    if !unread.isEmpty {
      let copies = cluster.withStaleReads(outside: nation).pinned(to: snapshot).within(timeout)
      let old = await copies.unlessFailed { try await copies.placesWithSources(of: unread, in: nation) }
      for (task, place) in old ?? [:] where place.text != nil {
        found[task] = place
        found[task]?.text = place.text?.markedAsLastKnown
      }
    }
    for (task, place) in found {

      let keyspaces = Set(place.sources.map { "\($0.home ?? nation)" })
      kept[task] = CachedLocation(
        text: place.text, danger: place.danger, need: place.need, item: items[task], keyspaces: keyspaces)
    }
    places = kept
    placeReads.merge(snapshot.readsByKeyspace) { _, newest in newest }
  }

  /// Refreshes the complaints, notes and telephone numbers. Amending a complaint also changes the waiting task, so
  /// unchanged waiting tasks are skipped. Failed reads are ignored, so that they do not hold up the board.
  /// - Parameter units: the rows that are not in a queue. They are read each time.
  mutating func readComplaints(
    of items: ArraySlice<QueueItem>, _ units: [(task: ResourceID, encounter: ResourceID?)],
    withAddressesOf callbacks: Set<ResourceID> = [], in nation: Nation, from cluster: StoreContext
  ) async {
    let shown = Set(items.map(\.task) + units.map(\.task))
    complaints = complaints.filter { shown.contains($0.key) }
    particulars = particulars.filter { shown.contains($0.key) }
    let snapshot = ReadSnapshot()
    let store = cluster.pinned(to: snapshot)
    let calls = items.map { (task: $0.task, encounter: $0.encounter) } + units
    let waiting = Dictionary(items.map { ($0.task, $0) }) { first, _ in first }
    itemsRead = itemsRead.filter { waiting[$0.key]?.hasChanged(since: $0.value) == false }
    for call in items where call.encounter == nil { complaints[call.task] = ("", "", 0, nil) }
    let unread = calls.filter { $0.encounter != nil && itemsRead[$0.task] == nil }
    var keyspacesRead: Set<String> = []
    for (home, calls) in Dictionary(grouping: unread, by: { $0.encounter?.home ?? nation }) {
      let calls = calls.prefix(Self.complaintsPerReadMax)
      let ids = Set(calls.compactMap { $0.encounter.flatMap { ResourceID($0.text, at: home) } })
      let names = ids.map { (R4.Encounter.type, $0) }
      var found = await store.unlessFailed { try await store.within(Self.patience).current(names) }
      let isCurrent = found != nil
      if found == nil, home != nation {
        let copies = cluster.withStaleReads(outside: nation).pinned(to: snapshot)
        found = await copies.unlessFailed { try await copies.within(Self.patience).current(names) }
      }
      if found?.isEmpty == false { keyspacesRead.insert("\(home)") }
      let encounters = Dictionary((found ?? []).map { ($0.name.id, R4.Encounter(json: $0.json)) }) { first, _ in first }
        .compactMapValues(\.self)
      let calledBack = Set(calls.filter { callbacks.contains($0.task) }.compactMap(\.encounter))
      async let reading = store.within(Self.patience * 2).addresses(
        of: encounters.filter { calledBack.contains($0.key) }, in: home)
      let (patients, unanswered) = await readPatients(of: Array(encounters.values), near: home, from: cluster)
      let addresses = await reading
      for call in calls {
        guard let encounter = call.encounter.flatMap({ encounters[$0] }) else { continue }
        complaints[call.task] = (
          encounter.json.complaint.cut(to: Self.complaintLengthMax), "\(home)", encounter.notes.count, encounter.patient
        )
        let address = callbacks.contains(call.task) ? call.encounter.flatMap { addresses[$0] } : ""
        particulars[call.task] = encounter.patient.flatMap { patients[$0] }.flatMap {
          Self.particulars(for: encounter, at: address ?? "the address could not be read", of: $0)
        }
        let isPatientCurrent = encounter.patient.map(unanswered.contains) != true
        if isCurrent, isPatientCurrent, address != nil { itemsRead[call.task] = waiting[call.task] }
      }
    }
    for (keyspace, reads) in snapshot.readsByKeyspace where keyspacesRead.contains(keyspace) {
      complaintReads[keyspace] = reads
    }
  }

  /// - Returns: the patients, and those whose read failed and must be repeated. Another nation's may then be stale.
  private mutating func readPatients(
    of calls: [R4.Encounter], near home: Nation, from cluster: StoreContext
  )
    async -> (found: [ResourceID: StoredVersion], unanswered: Set<ResourceID>)
  {
    let snapshot = ReadSnapshot()
    let ids = Set(calls.compactMap { $0.patient.flatMap { ResourceID($0.text, at: home) } })
    var found: [ResourceID: StoredVersion] = [:]
    var unanswered: Set<ResourceID> = []
    for (nation, ids) in Dictionary(grouping: ids, by: \.home) {
      let names = ids.map { (R4.Patient.type, $0) }
      var read = await cluster.unlessFailed {
        try await cluster.pinned(to: snapshot).within(Self.patience).current(names)
      }
      if read == nil { unanswered.formUnion(ids) }
      if read == nil, nation != home {
        read = await cluster.unlessFailed {
          try await cluster.withStaleReads(outside: home).pinned(to: snapshot).within(Self.patience).current(names)
        }
      }
      for patient in read ?? [] { found[patient.name.id] = patient }
    }
    telephoneReads.merge(snapshot.readsByKeyspace) { _, newest in newest }
    return (found, unanswered)
  }

  /// Returns the call's telephone numbers and notes, or nil if the patient is restricted. Also returns nil if the
  /// record was merged into another, because that other record might be restricted.
  private static func particulars(for call: R4.Encounter, at address: String, of patient: StoredVersion)
    -> ContactAndNotes?
  {
    guard let record = R4.Patient(json: patient.json).map(call.completing), !record.alerts.contains(.restricted),
      !record.alerts.contains(.merged), let home = patient.name.id.home
    else { return nil }
    let stored = record.json.elements("contact").flatMap(\.phones) + record.json.phones
    let known = record.addedPhones + stored.filter { !record.addedPhones.contains($0) }
    return ContactAndNotes(
      telephone: (call.telephone ?? known.joined(separator: ", ")).shortened(to: TextLimit.code),
      notes: call.notes.reversed().map(\.text).joined(separator: "; ").cut(to: complaintLengthMax),
      latestNote: call.notes.last?.text.cut(to: complaintLengthMax) ?? "", address: address, keyspace: "\(home)")
  }
}

extension ReadSnapshot {
  fileprivate var readsByKeyspace: [String: [CallTextCache.Read]] {
    Dictionary(grouping: state.reads, by: \.keyspace)
  }
}

extension AuthenticatedCaller {
  func refusal(of reads: [CallTextCache.Read]) -> Problem? {
    reads.lazy.compactMap { refusal(of: .read($0.query), in: $0.keyspace) }.first
  }
}

extension String {
  fileprivate func cut(to length: Int) -> String {
    unicodeScalars.dropFirst(length).isEmpty ? self : String(unicodeScalars.prefix(length)) + "…"
  }
}
