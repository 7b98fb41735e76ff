import QuartetBase
import QuartetJSON

// An erasure takes many transactions. Its first one tags the Patient resource, and its last one deletes that resource.
// Readers of a record load the Patient anyway, so they see the tag without another read or another permission.

extension R4.Patient {
  private static let erasureTagSystem: String = "https://quartet.example/CodeSystem/erasure"

  private var tags: [JSONValue] { json["meta"]?.elements("tag") ?? [] }

  /// True if the record has the tag of an unfinished erasure.
  package var isBeingErased: Bool {
    get { tags.contains { $0["system"]?.string == Self.erasureTagSystem } }
    set {
      guard newValue != isBeingErased else { return }
      let tag: JSONValue = [
        "system": .string(Self.erasureTagSystem), "code": .string(PatientAlert.beingErased.name),
        "display": .string(EncounterWarning.erasureText),
      ]
      let all: [JSONValue] = newValue ? tags + [tag] : tags.filter { $0["system"] != tag["system"] }
      var meta: JSONValue = .object(json["meta"]?.members ?? [])
      meta.setMember("tag", to: all.isEmpty ? nil : .array(all))
      json.setMember("meta", to: meta.members?.isEmpty == true ? nil : meta)
    }
  }

  func erasureWarnings(_ id: ResourceID) -> [EncounterWarning] {
    isBeingErased ? [EncounterWarning(.beingErased, EncounterWarning.erasureText, about: ["\(Self.type)/\(id)"])] : []
  }
}

extension EncounterWarning {
  fileprivate static let erasureText: String =
    "the record is being erased, so allergies, alerts and other data may be missing: ask the patient"
}

extension Staged {
  /// The new version with the previous version's erasure tag, so that no operation or import adds or removes the tag.
  var keepingErasureMark: Staged {
    guard type == R4.Patient.type, var patient = R4.Patient(json: body) else { return self }
    patient.isBeingErased = before.flatMap { R4.Patient(json: $0.body) }?.isBeingErased ?? false
    var kept: Staged = self
    kept.body = patient.json
    return kept
  }
}

extension StoreContext {
  /// Returns a warning if the call's patient is being erased, or if that could not be checked. It does not throw, so
  /// that a call can be read while its patient's nation is unreachable.
  package func erasureWarnings(aboutCall id: ResourceID) async -> [EncounterWarning] {
    var reader: RecordReader = RecordReader(self)
    reader.takesLastKnown = true
    do {
      // An erasure never touches an open call, so such a call's patient need not be read.
      guard let stored = try await reader.find(R4.Encounter.type, id, near: nil),
        let call = R4.Encounter(json: stored.json), call.status?.isTerminal != false || call.status == .unknown,
        let patient = call.patient, let record = try await reader.patient(patient, near: stored.nation)
      else { return [] }
      let survivor = try await reader.person(of: record)
      return survivor.resource.erasureWarnings(survivor.id)
    } catch {
      let text: String = "the patient's record could not be read, so it is not known whether it is being erased"
      return error.code == .unauthorised ? [] : [EncounterWarning(.unchecked, text)]
    }
  }
}
