import QuartetBase
import QuartetJSON
import QuartetModel

/// A change to one resource that a restore from backup has undone. An operation writes the new version and a copy of
/// the previous one in the same revision, so that revision's rows are enough to derive the change.
struct UndoneChange {
  typealias RealWorldEffect = UndoneOperation.RealWorldEffect

  static let cancelledStatuses: Set<String> = ["cancelled", "stopped", "revoked", "entered-in-error"]
  static let completedStatuses: Set<String> = ["completed", "finished"]
  private static let bodyPrefix: [UInt8] = Array("r/".utf8)
  private static let oldBodyPrefix: [UInt8] = Array("h/".utf8)

  let type: String
  let id: ResourceID
  /// The resource before the change, or nil if the change created it.
  let before: JSONValue?
  let after: JSONValue

  /// Returns the changes to resources of these types, by default calls, tasks, prescription items and appointments.
  static func all(
    in rows: [StateRow], of nation: Nation,
    types: [String] = [R4.Task.type, R4.MedicationRequest.type, R4.Appointment.type, R4.Encounter.type]
  ) -> [UndoneChange] {
    var bodies: [(type: String, id: String, row: StateRow)] = []
    var earlier: [[String]: StateRow] = [:]

    // Filter by prefix first. Most rows are index rows, and splitting their keys would dominate the running time.
    for row in rows where row.key.bytes.starts(with: bodyPrefix) || row.key.bytes.starts(with: oldBodyPrefix) {
      let parts = row.key.parts
      guard parts.count >= 3, types.contains(parts[1]) else { continue }
      if parts[0] == "r" { bodies.append((parts[1], parts[2], row)) }
      if parts[0] == "h" { earlier[[parts[1], parts[2]]] = row }
    }

    return bodies.compactMap { type, text, row in
      guard let id = ResourceID(text, at: nation), let after = json(row) else { return nil }
      return UndoneChange(type: type, id: id, before: json(earlier[[type, text]]), after: after)
    }
  }

  private static func json(_ row: StateRow?) -> JSONValue? {
    guard let bytes = row?.value?.bytes else { return nil }
    return try? JSONValue(parsing: bytes)
  }

  var task: R4.Task? { R4.Task(json: after) }
  private var taskBefore: R4.Task? { before.flatMap { R4.Task(json: $0) } }

  var rank: Int? { Self.urgency(of: after).rank }
  private var priority: String? { Self.urgency(of: after).code }

  /// The units that are on the task before or after the change.
  var units: [String] { Self.units(of: taskBefore).union(Self.units(of: task)).sorted() }

  private static func units(of task: R4.Task?) -> Set<String> {
    guard let task else { return [] }
    return Set([task.lead].compactMap(\.self) + task.support)
  }

  static func urgency(of body: JSONValue) -> (rank: Int?, code: String?) {
    if let task = R4.Task(json: body) { return (task.rank, task.priorityCode) }
    return (R4.Encounter(json: body)?.rank, body["priority"]?.priorityCode)
  }

  /// The real-world effects of this change, which people may have acted on but the restored cluster has lost.
  var effects: [RealWorldEffect] {
    guard let before else { return effectsOfCreation }
    if let patient = R4.Patient(json: after), let earlier = R4.Patient(json: before) {
      let changed: [PatientAlert] = patient.alerts(missingIn: earlier) + earlier.alerts(missingIn: patient)
      return changed.map { $0 == .restricted ? .restriction : .death }
    }
    var effects: [RealWorldEffect] = []

    if let old = Self.urgency(of: before).rank, let new = rank, old != new {
      effects.append(new < old ? .upgrade : .downgrade)
    }
    let isTriage = type == R4.Encounter.type && rank != nil && Self.urgency(of: before).rank == nil
    if isTriage { effects.append(.triage) }
    if let status = newStatus, Self.completedStatuses.contains(status), type != R4.MedicationRequest.type {
      effects.append(.completion)
    }
    if let status = newStatus, Self.cancelledStatuses.contains(status) {
      effects.append(task?.successor == nil ? .cancellation : .handOver)
    }

    guard let task, let taskBefore else { return effects }
    if task.movedTo != taskBefore.movedTo { effects.append(.newPlace) }
    if task.service != taskBefore.service { effects.append(.handOver) }
    let hasLostUnit = !Self.units(of: taskBefore).isSubset(of: Self.units(of: task)) && task.status?.isOpen == true
    if hasLostUnit { effects.append(.unitWithdrawn) }
    return effects
  }

  private var effectsOfCreation: [RealWorldEffect] {
    if type == R4.Encounter.type { return [.call] }
    switch task?.kind {
    case .dispatch?: return [.ambulanceRequest]
    case .callback?: return [.callbackRequest]
    case nil: return []
    }
  }

  private var newStatus: String? {
    let status = after["status"]?.string
    return status == before?["status"]?.string ? nil : status
  }

  /// The reason recorded with this change, such as why a task was cancelled.
  var reason: String? {
    func reason(in body: JSONValue?) -> String? {
      let concept = body?["statusReason"] ?? body?["cancelationReason"]
      return (concept?["text"] ?? body?.extension(R4.Encounter.reasonURL)?["valueString"])?.string
    }
    let given = reason(in: after)
    return given == reason(in: before) ? nil : given?.shortened(to: TextLimit.name)
  }

  /// Short descriptions of the changed priority, status and service, such as `C3 to C1` and `active to cancelled`.
  var words: [String] {
    guard let before else { return [] }
    var pairs = [(Self.urgency(of: before).code, priority), (before["status"]?.string, after["status"]?.string)]
    if let task, let taskBefore { pairs.append((taskBefore.service, task.service)) }

    return pairs.compactMap { old, new in
      guard let old, let new, old != new else { return nil }
      return "\(old.shortened(to: TextLimit.code)) to \(new.shortened(to: TextLimit.code))"
    }
  }
}
