import QuartetJSON

/// A fact in a patient's record that staff must see before they act.
public struct PatientAlert: Hashable, Sendable, CustomStringConvertible, Encodable {
  public let name: String

  /// The record says that the patient has died. Such entries can be wrong.
  public static let deceased = PatientAlert(name: "deceased")
  /// The record has a security label that restricts it. Do not read out the address or other details.
  public static let restricted = PatientAlert(name: "restricted")
  /// The record is not in use, and no other has taken its place.
  public static let inactive = PatientAlert(name: "inactive")
  /// The record was merged into another.
  public static let merged = PatientAlert(name: "merged")
  /// An erasure of the record has begun and not ended, so any part of the record may be missing.
  public static let beingErased = PatientAlert(name: "being-erased")

  public var description: String { name }

  public func encode(to encoder: any Encoder) throws { try name.encode(to: encoder) }
}

extension R4.Patient {
  public var alerts: [PatientAlert] {
    let all: [(PatientAlert, Bool)] = [
      (.deceased, isDeceased), (.restricted, !restrictions.isEmpty), (.inactive, !isActive && replacedBy == nil),
      (.merged, replacedBy != nil), (.beingErased, isBeingErased),
    ]
    return all.filter(\.1).map(\.0)
  }

  var isDeceased: Bool { json["deceasedBoolean"]?.bool == true || json["deceasedDateTime"]?.string?.isEmpty == false }

  private var labels: [JSONValue] { json["meta"]?["security"]?.array ?? [] }

  /// The record's security labels that restrict it: HL7's codes for restricted, very restricted and redacted.
  private var restrictions: [JSONValue] { labels.filter { ["R", "V", "REDACTED"].contains($0["code"]?.string) } }

  /// The alerts that the record explicitly denies, such as by `deceasedBoolean: false`.
  var deniedAlerts: [PatientAlert] {
    (json["deceasedBoolean"]?.bool == false ? [.deceased] : [])
      + (labels.contains(where: Self.deniesRestriction) ? [.restricted] : [])
  }

  /// Returns true for HL7's labels U (unrestricted) and N (normal). The same codes in a supplier's own code system do
  /// not count, because they may mean something else.
  private static func deniesRestriction(_ label: JSONValue) -> Bool {
    let isOfHL7 = label["system"]?.string?.hasSuffix("Confidentiality") ?? true
    return isOfHL7 && ["U", "N"].contains(label["code"]?.string)
  }

  /// Returns those of the alerts `deceased` and `restricted` that this record has and `other` lacks.
  func alerts(missingIn other: R4.Patient) -> [PatientAlert] {
    [.deceased, .restricted].filter { alerts.contains($0) && !other.alerts.contains($0) }
  }

  /// Copies a death and a restriction from another record of the same person.
  ///
  /// - Returns: the alerts that this record has gained.
  mutating func takeAlerts(from other: R4.Patient, except: [PatientAlert] = []) -> [PatientAlert] {
    var taken: [PatientAlert] = []
    if other.isDeceased, !isDeceased, !except.contains(.deceased) {
      for member in ["deceasedBoolean", "deceasedDateTime"] { json.setMember(member, to: other.json[member]) }
      taken.append(.deceased)
    }
    if !other.restrictions.isEmpty, restrictions.isEmpty, !except.contains(.restricted) {
      var meta = json["meta"] ?? .object([])
      let kept = labels.filter { !Self.deniesRestriction($0) }
      meta.setMember("security", to: .array(kept + other.restrictions))
      json.setMember("meta", to: meta)
      taken.append(.restricted)
    }
    return taken
  }
}

extension EncounterWarning {
  /// Creates a warning that two records, which the caller treats as one person's, have contradicting details. Returns
  /// nil if they have none.
  init?(ifTwoPeople one: R4.Patient, _ other: R4.Patient, about ids: [ResourceID]) {
    guard
      let text = PersonIdentity(patient: other.json).contradictions(withEarlier: PersonIdentity(patient: one.json)).text
    else { return nil }
    self.init(
      .contradiction, "the two records differ in \(text): check that they are the same person",
      about: ids.map { "\(R4.Patient.type)/\($0)" })
  }

  /// Warns of a death or restriction on a record that seems to be the patient's, but was never merged.
  static func of(_ alerts: [PatientAlert], inLookalike id: ResourceID) -> [EncounterWarning] {
    [(PatientAlert.deceased, Code.deceased), (.restricted, .restricted)].filter { alerts.contains($0.0) }.map {
      alert, code in
      EncounterWarning(
        code,
        "another record that may be this patient's is marked '\(alert)': "
          + "confirm the patient's identity, and merge the records if they are the same person's",
        about: ["\(R4.Patient.type)/\(id)"])
    }
  }

  package static func staleRecord(_ id: ResourceID) -> EncounterWarning {
    EncounterWarning(
      .unchecked,
      "the patient's nation has no majority, so the record may be out of date. "
        + "A recently recorded death or restriction may be missing",
      about: ["\(R4.Patient.type)/\(id)"])
  }

  static func gained(_ alert: PatientAlert, _ id: ResourceID) -> EncounterWarning {
    EncounterWarning(
      .alertChanged, "the alert '\(alert)' was copied to this record from the patient's other record",
      about: ["\(R4.Patient.type)/\(id)"])
  }
}

extension DecisionView {
  mutating func warn(ofAlertsIn patient: R4.Patient, _ id: ResourceID) {
    let about = ["\(R4.Patient.type)/\(id)"]
    if patient.isDeceased {
      warnOnce(
        EncounterWarning(
          .deceased, "the record says that the patient is deceased: confirm the patient's identity", about: about))
    }
    if patient.alerts.contains(.restricted) {
      warnOnce(
        EncounterWarning(.restricted, "the record is restricted: do not read out any details", about: about))
    }
    warnings += patient.erasureWarnings(id)
    if isStale(R4.Patient.type, id), !warnings.contains(.staleRecord(id)) { warnings.append(.staleRecord(id)) }
  }

  mutating func warnUnchecked(_ patient: ResourceID?, because reason: String) {
    let warning = EncounterWarning(
      .unchecked, "\(reason), so the record was not checked for a death or restriction",
      about: patient.map { ["\(R4.Patient.type)/\($0)"] } ?? [])
    if !warnings.contains(warning) { warnings.append(warning) }
  }

  mutating func warn(ifTwoPeople one: R4.Patient, _ other: R4.Patient, about ids: [ResourceID]) {
    if let warning = EncounterWarning(ifTwoPeople: one, other, about: ids) { warnings.append(warning) }
  }

  /// Refuses a prescription or booking for a patient who is recorded as deceased, or only warns if `isOverridden`. If
  /// the patient's nation is unreachable, the operation continues with a warning.
  /// - Parameter call: the call for which it is asked. A death that is kept with it counts too.
  mutating func requireAlive(_ patient: ResourceID?, in call: R4.Encounter? = nil, isOverridden: Bool)
    throws(DecisionStop)
  {
    if let patient, let stated = call?.completing(R4.Patient([])), !stated.alerts.isEmpty {
      try requireAlive(stated, patient, isOverridden: isOverridden)
    }
    guard let patient else { return warnUnchecked(nil, because: "the resource has no reference to a patient record") }
    var (id, nation) = (patient, home)
    for _ in 0..<MergedRecords.countMax {
      guard let found = try lookUp(id, near: nation) else { return }
      nation = found.nation
      if let next = found.patient.replacedBy {
        id = next
        continue
      }
      return try requireAlive(found.patient, id, isOverridden: isOverridden)
    }
    warnUnchecked(patient, because: "the patient's chain of merges is too long or circular")
  }

  private mutating func requireAlive(_ patient: R4.Patient, _ id: ResourceID, isOverridden: Bool) throws(DecisionStop) {
    guard isOverridden || !patient.isDeceased else {
      let text: String =
        "the record says that the patient is deceased: confirm the patient's identity. A death can be recorded in error: to lift it, amend the record with 'deceasedBoolean: false'"
      throw .refused(EncounterError(.deceased, text, about: ["\(R4.Patient.type)/\(id)"]))
    }
    warn(ofAlertsIn: patient, id)
  }

  /// Reads a patient that a resource in `nation` refers to. Adds a warning if the record is missing or corrupt, or may
  /// be in an unreachable nation.
  private mutating func lookUp(
    _ id: ResourceID, near nation: Nation
  ) throws(DecisionStop) -> (patient: R4.Patient, nation: Nation)? {
    var isUnheard = false
    for home in id.home.map({ [$0] }) ?? [nation] + Nation.allCases.filter({ $0 != nation }) {
      switch try elsewhere(home, Keys.body(R4.Patient.type, id), mustAnswer: false) {
      case .silent:
        isUnheard = true
        warnUnchecked(id, because: "the patient's nation does not answer")
      case .row(nil): break
      case .row(let bytes?):
        if let json = try? JSONValue(parsing: bytes), let patient = R4.Patient(json: json) { return (patient, home) }
        warnUnchecked(id, because: "the patient's record is corrupt")
        return nil
      }
    }
    if !isUnheard { warnUnchecked(id, because: "the patient's record was not found") }
    return nil
  }
}
