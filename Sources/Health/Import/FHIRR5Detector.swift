import QuartetJSON

/// Recognises resources of FHIR R5 by types and elements that R4 does not have. Many resources, such as most
/// patients, are the same in both versions.
enum FHIRR5Detector {
  /// The first type or element that only R5 has; nil if there is none.
  static func sign(in resource: JSONValue) -> String? {
    guard let type = resource["resourceType"]?.string else { return nil }
    if types.contains(type) { return "the type '\(type)'" }
    guard let names = elements[type] else { return nil }
    return resource.members?.first { names.contains($0.name) }.map { "'\($0.name)' in \(type)" }
  }

  private static let types: Set<String> = [
    "ActorDefinition", "ArtifactAssessment", "BiologicallyDerivedProductDispense", "DeviceAssociation",
    "DeviceDispense",
    "DeviceUsage", "EncounterHistory", "FormularyItem", "GenomicStudy", "ImagingSelection", "InventoryItem",
    "InventoryReport", "NutritionIntake", "Permission", "Requirements", "TestPlan", "Transport",
  ]

  private static let elements: [String: Set<String>] = [
    "AllergyIntolerance": ["participant"],
    "Appointment": [
      "reason", "class", "previousAppointment", "originatingAppointment", "recurrenceTemplate", "virtualService",
      "cancellationDate", "account", "replaces",
    ],
    "Communication": ["reason"],
    "Condition": ["participant"],
    "DocumentReference": ["version", "modality", "attester", "facilityType", "practiceSetting", "bodySite"],
    "Encounter": [
      "actualPeriod", "plannedStartDate", "plannedEndDate", "admission", "subjectStatus", "careTeam", "virtualService",
      "dietPreference", "specialArrangement", "specialCourtesy", "reason",
    ],
    "HealthcareService": ["contact", "availability", "offeredIn"],
    "Immunization": ["administeredProduct", "informationSource", "basedOn", "supportingInformation", "reason"],
    "Location": ["form", "characteristic", "virtualService", "contact"],
    "MedicationAdministration": ["medication", "recorded", "isSubPotent", "subPotentReason"],
    "MedicationDispense": ["medication", "notPerformedReason", "renderedDosageInstruction", "recorded"],
    "MedicationRequest": [
      "medication", "reason", "renderedDosageInstruction", "effectiveDosePeriod", "informationSource", "device",
    ],
    "MedicationStatement": ["medication", "adherence", "renderedDosageInstruction", "relatedClinicalInformation"],
    "Observation": ["triggeredBy", "bodyStructure", "instantiatesCanonical", "instantiatesReference"],
    "Organization": ["description", "qualification"],
    "PractitionerRole": ["characteristic", "contact", "availability", "communication"],
    "Procedure": ["occurrenceDateTime", "occurrencePeriod", "recorded", "reportedReference", "focus", "reason"],
    "ServiceRequest": ["reason", "bodyStructure", "focus"],
    "Task": ["requestedPerformer", "requestedPeriod", "reason", "doNotPerform"],
  ]
}
