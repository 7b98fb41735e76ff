public import QuartetBase
import QuartetJSON

extension RecordDispense {
  /// Records a supply of medicine that has no prescription, such as a pharmacy's emergency supply. It changes no
  /// prescription item, and ``Voiding`` takes it back.
  ///
  /// The supply has happened, so it is accepted whatever the call's status and the patient's alerts. It gets the same
  /// warnings of allergies and other medicines as a dispense.
  public struct Supply: EncounterOperation, Decodable {
    public static let name: String = "recordSupply"
    public static let traits: OperationTraits<Self> = OperationTraits(
      creates: [R4.MedicationDispense.type], readsAllergies: true, lifts: nil)
    /// What was supplied. Its `whenHandedOver` defaults to the time of the request.
    public var supply: R4.MedicationDispense
    /// The ODS code of the pharmacy or service that supplied it.
    public var pharmacy: String
    /// The call that led to the supply. Its nation stores the supply.
    public var encounter: ResourceID?
    /// Required if there is no call. The patient's nation then stores the supply.
    public var patient: ResourceID?

    public init(
      _ supply: R4.MedicationDispense, by pharmacy: String, encounter: ResourceID? = nil, patient: ResourceID? = nil
    ) {
      self.supply = supply
      self.pharmacy = codeText(pharmacy)
      self.encounter = encounter
      self.patient = patient
    }

    /// A request that names neither a call nor a patient gets a nation too, so that `decide` can say what it lacks.
    public var home: Nation? { (encounter ?? patient).map(\.home) ?? .england }

    public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
      try checkArguments(&view)
      var stored: R4.MedicationDispense = try filed(&view)
      let person: ResourceID? = stored.json["subject"]?.referenced(R4.Patient.type)
      view.note(encounter: encounter, patient: person)
      try view.requireAlive(person, isOverridden: true)
      stored.json.setMember("status", to: "completed")
      stored.json.fillMember("whenHandedOver", with: .instant(view.at))
      if stored.pharmacy != pharmacy {
        stored.json.setMember(
          "performer", to: .array([["actor": .organisation(pharmacy)]] + stored.json.elements("performer")))
      }
      stored.json.setExtension(R4.MedicationDispense.withoutPrescriptionURL, "valueBoolean", true)
      let made: VersionedID = try view.createInMinute(stored, role: "supply")
      view.warnOfReplaced(in: supply.json, by: stored.json, at: "supply", of: made)
      return made
    }

    private func checkArguments(_ view: inout DecisionView) throws(DecisionStop) {
      let json: JSONValue = supply.json
      try view.require(Service.isCode(pharmacy), "pharmacy", "the pharmacy must be a valid ODS code")
      try view.require(
        json["authorizingPrescription"] == nil, "supply.authorizingPrescription",
        "this supply names a prescription: record it as a dispense of that item")
      try view.require(
        json["status"] == nil || json["status"] == "completed", "supply.status",
        "only a supply that has happened can be recorded, so its status must be 'completed'")
      try view.require(
        json["medicationCodeableConcept"] != nil || json["medicationReference"] != nil, "supply.medication[x]",
        "the supply needs 'medicationCodeableConcept' or 'medicationReference'")
      try view.requireValidCodes(in: json["medicationCodeableConcept"], at: "supply.medicationCodeableConcept")
      let time: Instant = PartialDateTime(json["whenHandedOver"]?.string).earliest ?? view.now
      // A date without a time is read as midnight UTC, but in summer that day begins an hour earlier in the UK.
      let slack: Int64 = supply.handedOver == nil ? 3_600 : DecisionView.clockSlackSeconds
      try view.require(
        time.seconds(since: view.now) <= slack, "supply.whenHandedOver",
        "the supply is in the future: check its date and time zone")
      if let stated = supply.pharmacy, stated != pharmacy {
        throw .refused(.contradicting("supply.performer", "does not match the pharmacy in the request"))
      }
      var unfiled: R4.MedicationDispense = supply
      unfiled.json.setMember("context", to: nil)
      try view.requireNew(unfiled, "supply")
    }

    /// Returns the supply with its patient and its call. Refuses one that names others than the request does.
    private func filed(_ view: inout DecisionView) throws(DecisionStop) -> R4.MedicationDispense {
      var stored: R4.MedicationDispense = supply
      var subject: JSONValue? = patient.map { .reference(R4.Patient.type, $0) }
      if let encounter {
        let call: Loaded<R4.Encounter> = try view.require(R4.Encounter.self, encounter)
        try call.resource.requireNotArchived()
        guard let own = call.resource.json["subject"] else {
          throw .refused(.invalid("encounter", "the call has no patient: link it to one, or give only the patient"))
        }
        _ = try view.patient(stated: subject, in: [:], is: own, at: "patient")
        subject = own
        let context: JSONValue = try view.encounter(
          stated: supply.json["context"], is: encounter, call.resource, at: "supply.context")
        stored.json.setMember("context", to: context)
      } else {
        try view.require(supply.json["context"] == nil, "encounter", "give the supply's call in the request too")
        if let patient { _ = try view.activePatient(patient) }
      }
      guard let subject else { throw .refused(.invalid("patient", "give the call or the patient")) }
      stored.json.setMember(
        "subject",
        to: try view.patient(stated: supply.json["subject"], in: supply.json, is: subject, at: "supply.subject"))
      return stored
    }
  }
}

extension R4.MedicationDispense {
  fileprivate static let withoutPrescriptionURL: String = Vocabulary.extensionBase + "without-prescription"

  /// A new supply, for ``RecordDispense/Supply``. Put whatever else is known into ``json``.
  ///
  /// - Parameters:
  ///   - medication: usually a dm+d code.
  ///   - text: the medicine's name, if it has no code.
  public init(
    of medication: Coding?, text: String? = nil, quantity: RecordDispense.Quantity? = nil, dosage: String? = nil
  ) {
    json = .resource(Self.type)
    var concept: JSONValue = medication?.concept ?? [:]
    concept.setMember("text", to: .text(text?.unlessBlank))
    if concept != [:] { json.setMember("medicationCodeableConcept", to: concept) }
    json.setMember("quantity", to: quantity?.json)
    json.setMember("dosageInstruction", to: dosage?.unlessBlank.map { [["text": .string($0)]] })
  }

  /// Whether ``RecordDispense/Supply`` recorded it, and it has not been voided.
  package var isSupplyWithoutPrescription: Bool {
    json.extension(Self.withoutPrescriptionURL) != nil && !json.isEnteredInError
  }
}
