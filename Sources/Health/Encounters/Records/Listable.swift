package import QuartetJSON

extension JSONValue {
  /// Returns the resource with the fields that lists need filled in, where other systems leave them implicit.
  /// - Parameter service: for a slot, the identifier of its healthcare service.
  func listable(of service: JSONValue?) -> JSONValue {
    if var task = R4.Task(json: self), !task.writeOut() { return task.json }
    if var patient = R4.Patient(json: self), patient.saysReplaced, patient.isActive {
      patient.json.setMember("active", to: false)
      return patient.json
    }
    guard let service, var slot = R4.Slot(json: self), slot.service == nil else { return self }
    slot.setService(service)
    return slot.json
  }

  /// A normal form of the resource for comparisons. It is the same before and after ``listable(of:)``.
  package var compared: JSONValue {
    guard !isExported else { return withoutExportMeta.compared }
    switch resourceType {
    case R4.Task.type, R4.Patient.type: return listable(of: nil)
    case R4.Slot.type:
      guard var slot = R4.Slot(json: self), slot.service != nil else { return self }
      slot.setService(nil)
      return slot.json
    default: return self
    }
  }
}
