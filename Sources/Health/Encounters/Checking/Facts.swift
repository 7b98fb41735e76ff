import QuartetBase
import QuartetJSON

/// Names a resource within its keyspace.
struct ResourceName: Hashable, Comparable, CustomStringConvertible {
  var type: String
  var id: ResourceID
  static func < (left: Self, right: Self) -> Bool { (left.type, left.id) < (right.type, right.id) }
  var description: String { "\(type)/\(id)" }
}

/// What the rules ask of a version.
struct Facts {
  var digest: Digest
  var status: String?
  var lease: Lease?
  var clockStart: Instant?
  var rank: Int?
  var kind: R4.Task.Kind?
  /// Of an encounter: whether what its status asks for is there.
  var hasDisposition = false
  var hasOutcome = false
  var isRepeatCaller = false
  var encounter: ResourceID?
  /// Of a task: what for, and whose place it took.
  var need: String?
  var origin: ResourceID?
  /// Of a task or a patient: who took its place.
  var successor: ResourceID?
  var slot: ResourceID?
  /// A request's addresses, latest first, or the one that a task was moved to.
  var places: [ResourceID] = []
  var focus: ResourceID?
  var scene: SceneSafety?
  var requestedChanges: [RequestedChange] = []
  var appliedChanges: [ResourceID: Instant] = [:]
  var duplicateOf: ResourceID?
  /// Of what a request over a border holds.
  var intent: BorderIntent?
  /// Of a patient: records that were merged into it, or are about to be.
  var replaced: [ResourceID] = []
  /// Of an item of a prescription that was issued here.
  var isElectronic = false
  /// The pharmacy of a dispense.
  var pharmacy: String?
  /// The units that an open task has.
  var units: [Unit] = []
  /// Whose it is, if it says so in another way than by a record's id and names no encounter.
  var described: PatientReference?
  var isFoundByEncounter = false
  /// The encounter for which it was recorded, and the Reference by which it names its patient.
  var partOfCall: (encounter: ResourceID, named: JSONValue)?
  var isOpenOrder = false
  /// The patient of an encounter.
  var subject: JSONValue = .null
  /// The encounter of a resource that would be marked with it, and is not marked.
  var unmarkedPartOf: ResourceID?
  /// A patient's alerts, and those that the record denies.
  var alerts: [PatientAlert] = []
  var deniedAlerts: [PatientAlert] = []
  /// Only a patient has one.
  var identity: PersonIdentity?
  /// The times of a slot that is on offer.
  var offer: (schedule: ResourceID, service: String, start: Instant, end: Instant)?

  init(_ type: String, _ bytes: [UInt8], _ json: JSONValue) {
    digest = Digest(of: bytes)
    status = json["status"]?.string
    isFoundByEncounter = IndexEntries.isFoundByEncounter(json, isImported: false)
    if json.encounterReferred == nil, let reference = PatientReference(in: json), reference.record == nil,
      reference.identity != nil || reference.json["reference"] == nil
    {
      described = reference
    }
    if let encounter = json.encounterReferred, let named = PatientReference(in: json) {
      partOfCall = (encounter, named.json)
      isOpenOrder = json.isOpenOrder
    }
    if json.isMarkedWithItsEncounter, !json.isEnteredInError { unmarkedPartOf = json.encounterReferred }
    switch type {
    case R4.Slot.type:
      guard let slot = R4.Slot(json: json), slot.isOffered, let schedule = slot.schedule,
        let service = keyPart(slot.dosService), let start = slot.start, let end = slot.end
      else { return }
      offer = (schedule, service, start, end)
    case R4.Task.type:
      guard let task = R4.Task(json: json) else { return }
      kind = task.kind
      lease = task.lease
      clockStart = task.clockStart
      rank = task.rank
      encounter = task.encounter
      need = task.need
      origin = task.origin
      successor = task.successor
      intent = task.intent
      places = [task.movedTo].compactMap(\.self)
      focus = task.focus
      scene = task.danger
      requestedChanges = task.requestedChanges
      appliedChanges = task.appliedChanges
      // Only the code of the service is looked at.
      if task.status?.isOpen == true, let service = task.service.flatMap({ Service(.england, $0) }) {
        units = ([task.lead].compactMap { $0 } + task.support).compactMap { Unit($0, of: service) }
      }
    case R4.Patient.type:
      guard let patient = R4.Patient(json: json) else { return }
      successor = patient.replacedBy
      identity = PersonIdentity(patient: json)
      alerts = patient.alerts
      deniedAlerts = patient.deniedAlerts
      replaced = patient.replaced
      intent = patient.intent
    case R4.Communication.type: lease = Lease(json)
    case R4.Encounter.type:
      guard let encounter = R4.Encounter(json: json) else { return }
      hasDisposition = encounter.disposition != nil
      hasOutcome = encounter.outcome != nil
      subject = json["subject"] ?? .null
      isRepeatCaller = encounter.repeatCaller == .yes
      rank = encounter.rank
      scene = encounter.scene
      duplicateOf = encounter.duplicateOf
    case R4.ServiceRequest.type: places = json.patientPlaces
    case R4.Appointment.type:
      guard let appointment = R4.Appointment(json: json) else { return }
      slot = appointment.slot
      encounter = appointment.encounter
      intent = appointment.intent
    case R4.MedicationRequest.type:
      guard let item = R4.MedicationRequest(json: json) else { return }
      isElectronic = item.item != nil && item.form == .electronic
      encounter = item.encounter
    case R4.MedicationDispense.type where !json.isEnteredInError:
      pharmacy = json["performer"]?[0]?["actor"]?.organisationCode
    default: break
    }
  }
}

extension JSONValue {
  /// Every reference in it that leads into the store, each once.
  var localReferences: [LocalReference] {
    var found: [LocalReference] = []
    collectReferences(into: &found)
    return found
  }

  /// The texts of all references, wherever they point.
  package var references: [String] {
    let own = self["reference"]?.string.map { [$0] } ?? []
    return own + (array ?? members?.map(\.value) ?? []).flatMap(\.references)
  }

  private func collectReferences(into found: inout [LocalReference]) {
    switch self {
    case .object(let members):
      for member in members {
        if member.name == "reference", let text = member.value.string {
          if let reference = LocalReference(text), !found.contains(reference) { found.append(reference) }
        } else {
          member.value.collectReferences(into: &found)
        }
      }
    case .array(let elements):
      for element in elements { element.collectReferences(into: &found) }
    case .null, .bool, .number, .string: break
    }
  }
}
