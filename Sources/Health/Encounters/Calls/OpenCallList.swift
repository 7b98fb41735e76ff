package import QuartetBase
import QuartetClient
import QuartetModel

/// The open calls of a service that its dispatch queue and units do not show, each with what has become of its tasks.
///
/// The list is derived from the indexes, so it holds the calls of every release. A task that has ended is in no shared
/// index row, and finding it takes a range read for each call. The list therefore remembers those between refreshes.
package struct OpenCallList: Sendable {
  package struct Work: Hashable, Sendable {
    package var task: ResourceID
    package var kind: R4.Task.Kind
    package var label: String?
    package var service: Service?
    package var status: TaskStatus
    package var changed: Instant?
    fileprivate var requested: Instant
    fileprivate var hasEndedInVain: Bool

    fileprivate var end: Instant { status.isOpen ? .farFuture : changed ?? SharedRow.epoch }

    /// Whether this task makes up for one that ended in vain. A callback that was already waiting does not replace an
    /// ambulance, because the clinician may believe that it is still coming.
    fileprivate func replaces(_ lost: Work) -> Bool {
      end > lost.end && (kind == .dispatch || lost.kind == .callback || requested >= lost.end)
    }
  }

  /// In the order of the list.
  package enum State: Int, Comparable, Sendable {
    /// A task ended without reaching the patient, and no other has replaced it.
    case stoodDown
    case nothingWaiting
    /// The call's tasks could not be read.
    case unread
    /// A service has an open task.
    case withService

    package static func < (left: State, right: State) -> Bool { left.rawValue < right.rawValue }
  }

  package struct Row: Hashable, Sendable {
    package var call: EncounterFound
    package var state: State
    /// The task that was stood down, or else the open tasks, or else the last one to end.
    package var work: [Work] = []
    /// Whether nothing is waiting, and the help that the call's triage needs was never requested.
    package var lacksHelp: Bool = false
    /// Whether the call never had a task, and its sender has stored an open request.
    package var hasOpenRequest: Bool = false
  }

  private struct Ending: Sendable {
    /// The call's ended tasks, latest first.
    var work: [Work]
    /// The tasks that were open then. If those change, the ended ones must be read again.
    var open: [ResourceID]
    var refresh: Int
    var hasOpenRequest: Bool
  }

  /// Stood-down calls come latest first, so that a new one is always on the first page. Calls that lack help
  /// follow by their triage, and the others come oldest first.
  package private(set) var rows: [Row] = []
  /// The other nations in which no quorum answered. Their calls and tasks are missing or out of date.
  package private(set) var silent: [Nation] = []
  private var endings: [ResourceID: Ending] = [:]
  private var refreshCount: Int = 0

  /// How many remembered calls each refresh reads again. A task may begin and end between two refreshes, unseen.
  private static let rereadsMax: Int = 64

  package init() {}

  /// The ranges of the service's nation that a viewer needs permission to read.
  package static func ranges(of service: Service) -> [KeyRange] {
    [Keys.openEncounters(service.code), Keys.allOpenWork, KeyRange(prefix: "r/Task/")]
  }

  /// - Parameter shown: the ids of the calls that the service's dispatch queue and units show.
  package mutating func refresh(
    of service: Service, besides shown: Set<String>, in store: StoreContext
  ) async throws(EncounterError) {
    let found = try await store.openEncountersAndSilence(at: service, limit: .max)
    let calls: [EncounterFound] = found.calls.filter { !shown.contains($0.encounter.text) }
    let open: [ResourceID: [Work]] = try await store.openWork(of: calls.map(\.encounter), near: service.nation)
    let idle: [ResourceID: [Work]] = open.filter { !$0.value.contains { $0.kind == .dispatch } }
    await readEndings(of: idle.mapValues { $0.map(\.task) }, near: service.nation, in: store)
    silent = found.silent
    rows = calls.map { call in
      let waiting: [Work] = open[call.encounter] ?? []
      let ended: [Work] = endings[call.encounter]?.work ?? []
      for lost in ended where lost.hasEndedInVain && !(waiting + ended).contains(where: { $0.replaces(lost) }) {
        return Row(call: call, state: .stoodDown, work: [lost])
      }
      // An open callback does not tell whether an ambulance was stood down.
      if idle[call.encounter] != nil, endings[call.encounter] == nil {
        return Row(call: call, state: .unread, work: waiting)
      }
      guard waiting.isEmpty else { return Row(call: call, state: .withService, work: waiting) }
      return Row(
        call: call, state: endings[call.encounter] == nil ? .unread : .nothingWaiting, work: Array(ended.prefix(1)),
        hasOpenRequest: endings[call.encounter]?.hasOpenRequest == true)
    }
    await markLackOfHelp(near: service.nation, in: store)
    func order(_ row: Row) -> (State, Int64) {
      if row.state == .stoodDown { return (row.state, -row.work[0].end.milliseconds) }
      if row.hasOpenRequest {
        return (row.state, Int64(min(row.call.rank.orLeastUrgent, Priority.clinicianCallbackRank)))
      }
      return (row.state, row.work.isEmpty || row.lacksHelp ? Int64(row.call.rank.orLeastUrgent) : .max)
    }
    rows.sort { order($0) < order($1) }
  }

  private mutating func markLackOfHelp(near nation: Nation, in store: StoreContext)
    async
  {
    let places: [Int] = rows.indices.filter { place in
      rows[place].state == .nothingWaiting && rows[place].call.rank.orLeastUrgent <= Priority.clinicianCallbackRank
        && endings[rows[place].call.encounter]?.work.contains { $0.kind == .dispatch } == false
    }
    // The index has only the triage's rank, which does not tell whether a callback was enough.
    let calledBack: [ResourceID] = places.filter { !rows[$0].work.isEmpty }.map { rows[$0].call.encounter }
    let calls = await store.unlessFailed { try await store.details(R4.Encounter.type, calledBack, near: nation).found }
    for place in places {
      guard !rows[place].work.isEmpty else {
        rows[place].lacksHelp = true
        continue
      }
      let call: R4.Encounter? = calls?[rows[place].call.encounter].flatMap { R4.Encounter(json: $0) }
      if call == nil { rows[place].state = .unread }
      rows[place].lacksHelp = call?.triage?.isAmbulance == true
    }
  }

  /// - Parameter idle: the calls without an open ambulance task, each with its open callbacks.
  private mutating func readEndings(
    of idle: [ResourceID: [ResourceID]], near nation: Nation, in store: StoreContext
  ) async {
    refreshCount += 1
    endings = endings.filter { idle[$0.key] == $0.value.open }
    let oldest: [ResourceID] = endings.sorted { $0.value.refresh < $1.value.refresh }.prefix(Self.rereadsMax).map(\.key)
    let due: [ResourceID] = idle.keys.filter { endings[$0] == nil } + oldest
    // Forget these first, so that a call whose read fails shows as unread, and not in a state that may be over.
    for call in oldest { endings[call] = nil }
    func homeOf(_ call: ResourceID) -> Nation { call.home ?? nation }
    // The service's own nation comes first, so that an unreachable one cannot use up its time.
    for home in [nation] + Nation.allCases.filter({ $0 != nation }) {
      let patience: Deadline = home == nation ? store.clock : Deadline(min(store.timeout, .seconds(1)))
      let read: [ResourceID: ([Work], Bool)] = await Set(due.filter { homeOf($0) == home }).results { call in
        guard patience.left != nil,
          let tasks = await store.unlessFailed({ try await store.within(patience).tasks(of: call, in: home) })
        else { return nil }
        guard tasks.byID.isEmpty else { return tasks.work(of: Array(tasks.byID.keys)).map { ($0, false) } }
        return await store.unlessFailed {
          let requests = try await store.within(patience).resources(R4.ServiceRequest.self, of: call, in: home)
          return ([], requests.contains(where: \.resource.isOutsideQueues))
        }
      }
      for (call, (work, hasOpenRequest)) in read {
        // A task that is open by now began during this refresh, so the next one shows it.
        let ended: [Work] = work.filter { !$0.status.isOpen }.sorted { $0.end > $1.end }
        endings[call] = Ending(
          work: ended, open: idle[call] ?? [], refresh: refreshCount, hasOpenRequest: hasOpenRequest)
      }
    }
  }
}

extension TaskChains {
  /// Returns the task that each of `ids` has become, or nil if one of them could not be read.
  fileprivate func work(of ids: [ResourceID]) -> [OpenCallList.Work]? {
    var found: [OpenCallList.Work] = []
    for first in ids.sorted() {
      guard let (id, task) = last(from: first) else { return nil }
      guard let kind = task.kind, let status = task.status, !found.contains(where: { $0.task == id }) else { continue }
      let service: Service? = id.home.flatMap { home in task.service.flatMap { Service(home, $0) } }
      found.append(
        OpenCallList.Work(
          task: id, kind: kind, label: task.label?.shortened(to: TextLimit.code), service: service, status: status,
          changed: task.changed,
          requested: task.json["authoredOn"]?.instant ?? SharedRow.epoch, hasEndedInVain: task.hasEndedInVain))
    }
    return found
  }
}

extension StoreContext {
  /// Returns each call's open tasks in all nations. It leaves out a call whose tasks cannot be read.
  fileprivate func openWork(of calls: [ResourceID], near nation: Nation) async throws(EncounterError)
    -> [ResourceID: [OpenCallList.Work]]
  {
    var ids: [ResourceID: [ResourceID]] = [:]
    for (home, calls) in Dictionary(grouping: calls, by: { $0.home ?? nation }) {
      var reader = RecordReader(home == nation ? self : within(min(clock.rest, .seconds(1))))
      reader.takesLastKnown = home != nation
      do throws(EncounterError) {
        for (call, row) in zip(calls, try await reader.rows(calls.map(Keys.openWork), of: home)) {
          let entries: [SharedRow.Entry]? = row == nil ? [] : SharedRow(row?.value?.bytes ?? [])?.entries
          ids[call] = entries?.compactMap { ResourceID($0.id, at: home) }
        }
      } catch {
        if home == nation { throw error }
      }
    }
    var tasks = TaskChains()
    try await tasks.read(ids.values.flatMap(\.self), near: nation, in: self)
    return ids.compactMapValues { tasks.work(of: $0)?.filter(\.status.isOpen) }
  }
}
