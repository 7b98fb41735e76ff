package import QuartetBase
import QuartetIdentifiers
package import QuartetJSON

/// Which index rows a resource has. What is wrong in it, or nobody's to look for, has none.
/// The rows of each type are made in its feature's folder.
package struct IndexEntries {
  let home: Nation
  let secrets: IndexKeys

  package init(home: Nation, secrets: IndexKeys) {
    self.home = home
    self.secrets = secrets
  }

  package func of(_ type: String, _ id: ResourceID, _ json: JSONValue) -> [IndexEntry] {
    ofType(type, id, json) + (filing(type, id, json).map { [$0] } ?? []) + attachments(type, id, json)
  }

  private func ofType(_ type: String, _ id: ResourceID, _ json: JSONValue) -> [IndexEntry] {
    switch type {
    case R4.Patient.type: R4.Patient(json: json).map { patient($0, id) } ?? []
    case R4.Encounter.type: R4.Encounter(json: json).map { encounter($0, id) } ?? []
    case R4.Task.type: R4.Task(json: json).map { task($0, id) } ?? []
    case R4.MedicationRequest.type: R4.MedicationRequest(json: json).map { prescription($0, id) } ?? []
    case R4.Appointment.type: R4.Appointment(json: json).map { appointment($0, id) } ?? []
    case R4.Slot.type: R4.Slot(json: json).map { slot($0, id) } ?? []
    case R4.Communication.type: R4.Communication(json: json).map { message($0, id) } ?? []
    case R4.MedicationDispense.type: ofEncounter(R4.MedicationDispense(json: json)?.encounter, type, id)
    default: ofEncounter(json["encounter"]?.referenced(R4.Encounter.type), type, id)
    }
  }

  func ofEncounter(_ encounter: ResourceID?, _ type: String, _ id: ResourceID) -> [IndexEntry] {
    encounter.map { [IndexEntry(key: Keys.ofEncounter($0, type, id), place: .own(.null))] } ?? []
  }
}
