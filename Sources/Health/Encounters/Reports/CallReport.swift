package import QuartetBase
import QuartetJSON

/// A service's calls that began in a period, with each task's times. It holds ids, codes and times, and nothing that
/// describes a patient.
package struct CallReport: Sendable {
  package struct Row: Sendable {
    package let call: ResourceID
    package let start: Instant
    let status: EncounterStatus?
    let end: Instant?
    let message: MessageState
    /// Nil for a call that never had a task.
    let work: Work?
  }

  struct Work: Sendable {
    let id: ResourceID
    let kind: R4.Task.Kind
    let label: String?
    let service: String?
    let category: String?
    let rank: Int?
    let status: TaskStatus?
    let isHandedOver: Bool
    let waitingSince: Instant?
    let due: Instant?
    let ended: Instant?
    let attendances: [Attendance]

    /// The earliest time at which any unit took this step, or the latest for `clear`.
    func time(of step: UnitStatus?) -> Instant? {
      let times: [Instant] = attendances.compactMap { $0.times[step] }
      return step == .clear ? (times.count == attendances.count ? times.max() : nil) : times.min()
    }

    /// The time from the start of the wait until the first unit was on scene, or until the callback was completed.
    var responseSeconds: Int64? {
      let answered: Instant? = kind == .dispatch ? time(of: .onScene) : status == .completed ? ended : nil
      guard let answered, let waitingSince else { return nil }
      return answered.seconds(since: waitingSince)
    }
  }

  /// What has become of a call's message to the practice.
  enum MessageState: String, Sendable {
    case sent, waiting
    case missing = "none"
    /// The call is open or cancelled, or its sender ended it and tells the practice itself.
    case notDue = ""
  }

  fileprivate static let callsAtOnce: Int = 200

  package let service: Service
  /// Ordered by the start of the call.
  package fileprivate(set) var rows: [Row] = []
  /// The reasons why calls may be missing.
  package fileprivate(set) var warnings: [EncounterWarning] = []

  package var callCount: Int { Set(rows.map(\.call)).count }

  /// One row of each call that was closed, and of which no practice is being told.
  package var untold: [Row] {
    var seen: Set<ResourceID> = []
    return rows.filter { $0.message == .missing && seen.insert($0.call).inserted }
  }
}

extension StoreContext {
  /// Reads the calls that began in the period, and that the service took, had or worked on.
  /// - Parameter silent: the nations to do without.
  package func report(of service: Service, since start: Instant, before end: Instant?, without silent: [Nation] = [])
    async throws(EncounterError) -> CallReport
  {
    guard start < end.orLatest else { throw .invalid("before", "the period must end after it begins") }
    // A call from paper is recorded at any time after its start, so the search has no end.
    var query: ChangedCallQuery = ChangedCallQuery(service)
    query.from = start.adding(seconds: -Request.aheadMax)
    query.types = [R4.Encounter.type, R4.Task.type]
    query.silent = silent
    var report = CallReport(service: service)
    var cursor: String?
    repeat {
      let page: EncounterFound.Page = try await changedEncounters(query, after: cursor, limit: .max)
      let calls: [EncounterFound] = page.encounters.filter {
        (start..<end.orLatest).contains($0.start) && $0.status != .enteredInError
      }
      for first in stride(from: 0, to: calls.count, by: CallReport.callsAtOnce) {
        report.rows += try await without(silent).failingOnUnreportedCorruption { (store) async throws(EncounterError) in
          try await store.reportRows(of: Array(calls[first...].prefix(CallReport.callsAtOnce)))
        }
      }
      report.warnings += page.warnings.filter { !report.warnings.contains($0) }
      cursor = page.next
    } while cursor != nil
    report.rows.sort { ($0.start, $0.call) < ($1.start, $1.call) }
    return report
  }

  private func reportRows(of calls: [EncounterFound]) async throws(EncounterError) -> [CallReport.Row] {
    var reader = RecordReader(self)
    let ranges: [Nation: [KeyRange]] = Dictionary(grouping: calls.map(\.encounter)) { $0.home ?? .england }
      .mapValues { $0.map(Keys.ofEncounter) }
    let names: [ResourceName] = try await reader.names(in: ranges)
    func stored(_ type: String) async throws(EncounterError) -> [StoredVersion] {
      try await current(names.filter { $0.type == type }.map { (type, $0.id) })
    }
    let reports: [ResourceID?: [Report]] = try await reports(among: stored(R4.Communication.type))
    let work: [ResourceID?: [CallReport.Work]] = try await work(from: stored(R4.Task.type))
    let starts: [ResourceID: Instant] = Dictionary(calls.map { ($0.encounter, $0.start) }) { first, _ in first }
    return try await current(calls.map { (R4.Encounter.type, $0.encounter) }).flatMap { stored -> [CallReport.Row] in
      guard let call = R4.Encounter(json: stored.json), let start = starts[stored.name.id] else { return [] }
      let own: [CallReport.Work?] =
        work[stored.name.id]?.sorted { $0.waitingSince.orLatest < $1.waitingSince.orLatest } ?? [nil]
      let message = CallReport.MessageState(reports[stored.name.id] ?? [], of: call.patient)
      return own.map {
        CallReport.Row(
          call: stored.name.id, start: start, status: call.status, end: call.end, message: message, work: $0)
      }
    }
  }

  /// Returns the messages to practices by their call.
  private func reports(among messages: [StoredVersion]) async throws(EncounterError) -> [ResourceID?: [Report]] {
    var found: [ResourceID?: [Report]] = [:]
    for (nation, own) in Dictionary(grouping: messages, by: { $0.name.id.home ?? .england }) {
      let firsts = try await RecordReader(self).rows(own.map { Keys.oldBody($0.name.type, $0.name.id, 1) }, of: nation)
      for (stored, first) in zip(own, firsts) {
        guard let message = R4.Communication(json: stored.json), message.isReport else { continue }
        let patient: ResourceID? = (first?.json ?? stored.json)["subject"]?.referenced(R4.Patient.type)
        found[message.encounter, default: []].append((message.status, patient))
      }
    }
    return found
  }

  /// Returns these tasks, and those that replaced them in other nations, by their call.
  private func work(from first: [StoredVersion]) async throws(EncounterError) -> [ResourceID?: [CallReport.Work]] {
    var (tasks, next): ([StoredVersion], [StoredVersion]) = ([], first)
    var seen: Set<ResourceID> = Set(first.map(\.name.id))
    while !next.isEmpty {
      tasks += next
      let successors: [ResourceID] = next.compactMap { R4.Task(json: $0.json)?.successor }
      next = try await current(successors.filter { seen.insert($0).inserted }.map { (R4.Task.type, $0) })
    }
    var found: [ResourceID?: [CallReport.Work]] = [:]
    for (stored, attendances) in zip(tasks, try await attendances(on: tasks)) where !stored.isHidden {
      guard let task = R4.Task(json: stored.json), let kind = task.kind else { continue }
      // The time of the last `clear` may have been corrected since it ended the task.
      let cleared: Instant? = task.status == .completed ? attendances.compactMap { $0.times[.clear] }.max() : nil
      found[task.encounter, default: []].append(
        CallReport.Work(
          id: stored.name.id, kind: kind, label: task.label ?? task.need, service: task.service,
          category: task.priorityCode, rank: task.rank, status: task.status, isHandedOver: task.successor != nil,
          waitingSince: task.clockStart, due: task.originalDeadline ?? task.deadline,
          ended: task.status?.isOpen == true ? nil : cleared ?? task.changed, attendances: attendances))
    }
    return found
  }
}

/// A message to a practice, with the patient for whom it was queued.
private typealias Report = (status: MessageStatus?, patient: ResourceID?)

extension CallReport.MessageState {
  /// A message does not count once the call has been linked to another patient, who has their own practice.
  fileprivate init(_ reports: [Report], of patient: ResourceID?) {
    let own: [Report] = reports.filter { $0.patient == patient }
    if own.contains(where: { $0.status?.isQueued == true }) {
      self = .waiting
    } else if own.contains(where: { $0.status == .completed }) {
      self = .sent
    } else {
      self = reports.isEmpty ? .notDue : .missing
    }
  }
}
