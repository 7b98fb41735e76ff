import QuartetEncounters
import QuartetFHIR
import QuartetJSON

// The filters of each resource type. Their names and fields follow FHIR R4's search parameters.
extension SearchRefinement.Filter {
  static func all(of type: String) -> [Self] { table[type] ?? basic[type] ?? [] }

  /// The filters of the other types in a patient's record. Tasks and messages have none, because their searches are
  /// queues, which are served whole.
  private static let basic: [String: [Self]] = SearchDefinition.typesInRecord.reduce(into: [:]) { filters, type in
    guard type != R4.Task.type, type != R4.Communication.type else { return }
    filters[type] = [identifier, status].filter { ResourceValidator.defines($0.name, in: type) }
  }

  private init(_ name: String, _ kind: Kind = .token, members: String...) {
    let members = members.isEmpty ? [name] : members
    self.init(name: name, kind: kind) { resource in members.compactMap { resource[$0] }.flatMap { $0.array ?? [$0] } }
  }

  private static let identifier: Self = Self("identifier")
  private static let status: Self = Self("status")
  private static let verification: Self = Self("verification-status", members: "verificationStatus")
  private static let ofFindings: [Self] = [identifier, Self("category"), Self("encounter", .reference)]

  /// The filter `clinical-status`. `active` matches every allergy that a prescriber is warned of, including those
  /// without a status.
  private static let allergyStatus: Self = Self(name: "clinical-status", kind: .token) { resource in
    if R4.AllergyIntolerance(json: resource)?.isActive == true { return ["active"] }
    return (resource["clinicalStatus"]?.elements("coding") ?? []).filter { $0["code"] != "active" }
  }

  private static let allergyCode: Self = Self(name: "code", kind: .token) { resource in
    ([resource["code"]] + resource.elements("reaction").map { $0["substance"] }).compactMap(\.self)
  }

  private static let table: [String: [Self]] = [
    "Observation": ofFindings + [
      Self("code"), status,
      Self("date", .date, members: "effectiveDateTime", "effectiveInstant", "effectivePeriod", "effectiveTiming"),
    ],
    "Condition": ofFindings + [
      Self("code"), Self("clinical-status", members: "clinicalStatus"), verification,
      Self("onset-date", .date, members: "onsetDateTime", "onsetPeriod"),
      Self("recorded-date", .date, members: "recordedDate"),
    ],
    "Procedure": ofFindings + [
      Self("code"), status, Self("date", .date, members: "performedDateTime", "performedPeriod"),
    ],
    "AllergyIntolerance": ofFindings + [
      allergyCode, allergyStatus, verification, Self("criticality"), Self("date", .date, members: "recordedDate"),
    ],
    "MedicationRequest": ofFindings + [
      Self("code", members: "medicationCodeableConcept"), status, Self("intent"),
      Self("authoredon", .date, members: "authoredOn"),
    ],
    "Encounter": [identifier, status, Self("class"), Self("type"), Self("date", .date, members: "period")],
    "Appointment": [identifier, status, Self("date", .date, members: "start")],
  ]
}
