import QuartetBase
import QuartetJSON

/// Names a resource within its keyspace.
struct ResourceName: Hashable, Comparable, CustomStringConvertible {
  var type: String
  var id: ResourceID
  static func < (left: Self, right: Self) -> Bool { (left.type, left.id) < (right.type, right.id) }
  var description: String { "\(type)/\(id)" }
}

/// The fields of one resource version that the checker's rules need. Most apply only to certain resource types.
struct CheckedFields {
  var digest: Digest
  var status: String?
  var lease: Lease?
  var clockStart: Instant?
  var rank: Int?
  var kind: R4.Task.Kind?
  /// Encounter: whether it has the disposition and the outcome that some statuses require.
  var hasDisposition = false
  var hasOutcome = false
  var isRepeatCaller = false
  var encounter: ResourceID?
  /// Task: the kind of help requested, and the task in another nation that this one replaces.
  var need: String?
  var origin: ResourceID?
  /// Task: its label, in lower case.
  var label: String?
  /// Task or Patient: the resource that replaced this one in a handover or merge.
  var successor: ResourceID?
  var slot: ResourceID?
  /// ServiceRequest: its Locations, latest first. Task: the Location that it was redirected to.
  var places: [ResourceID] = []
  var focus: ResourceID?
  var scene: SceneSafety?
  var requestedChanges: [PendingTaskChange] = []
  var appliedChanges: [ResourceID: Instant] = [:]
  var duplicateOf: ResourceID?
  /// The unfinished cross-nation request that is stored in this resource, if any.
  var intent: BorderIntent?
  /// Patient: the records that were, or are being, merged into this one.
  var replaced: [ResourceID] = []
  /// MedicationRequest: true if it is an item of an electronic prescription that Quartet issued.
  var isElectronic = false
  /// The pharmacy of a dispense, unless that is a past supply, which any pharmacy may have made.
  var pharmacy: String?
  /// The units that an open task has.
  var units: [Unit] = []
  /// The patient reference, if the resource has no encounter and identifies its patient by something other than a
  /// record id.
  var described: PatientReference?
  var isFoundByEncounter = false
  /// The resource's encounter, and its FHIR Reference to its patient.
  var partOfCall: (encounter: ResourceID, named: JSONValue)?
  var isOpenOrder = false
  /// The patient of an encounter.
  var subject: JSONValue = .null
  /// The resource's encounter. If that encounter is marked as entered in error, the checker reports that this resource
  /// should be too. Nil if the resource is already marked, or is of a kind that does not get marked with its encounter.
  var unmarkedPartOf: ResourceID?
  /// Patient: its alerts, and the alerts that the record explicitly clears.
  var alerts: [PatientAlert] = []
  var deniedAlerts: [PatientAlert] = []
  /// Patient: the numbers and demographic details that are used for matching.
  var identity: PersonIdentity?
  /// Slot: its schedule, service and times, unless it was withdrawn.
  var offer: (schedule: ResourceID, service: String, start: Instant, end: Instant)?

  init(_ type: String, _ bytes: [UInt8], _ json: JSONValue) {
    digest = Digest(of: bytes)
    status = json["status"]?.string
    isFoundByEncounter = IndexEntries.isFoundByEncounter(json, isImported: false)
    let (call, patient) = (json.encounterReferred, PatientReference(in: json))
    if call == nil, let reference = patient, reference.record == nil,
      reference.identity != nil || reference.json["reference"] == nil
    {
      described = reference
    }
    if let call, let patient {
      partOfCall = (call, patient.json)
      isOpenOrder = json.isOpenOrder
    }
    if json.isMarkedWithItsEncounter, !json.isEnteredInError { unmarkedPartOf = call }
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
      label = task.label?.lowercased()
      origin = task.origin
      successor = task.successor
      intent = task.intent
      places = [task.movedTo].compactMap(\.self)
      focus = task.focus
      scene = task.danger
      requestedChanges = task.requestedChanges
      appliedChanges = task.appliedChanges
      // `.england` is a placeholder, because the rules use only the service's code.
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
      pharmacy = R4.MedicationDispense(json: json).flatMap { $0.pastSupply == nil ? $0.pharmacy : nil }
    default: break
    }
  }
}

extension JSONValue {
  /// The distinct references in this value that point to resources in this cluster.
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
