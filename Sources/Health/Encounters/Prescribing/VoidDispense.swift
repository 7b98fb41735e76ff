public import QuartetBase
import QuartetJSON

extension RecordDispense {
  /// Marks a dispense as entered in error. Its earlier versions are kept.
  ///
  /// The item keeps its status, because a pharmacy or patient may already have acted on the item being closed. If all
  /// dispenses of an open item are voided, the item returns to the pharmacy that it was first sent to.
  public struct Voiding: EncounterOperation, Decodable {
    public static let name: String = "voidDispense"
    public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
    public var dispense: ResourceID
    public var reason: String

    public init(_ dispense: ResourceID, reason: String) {
      self.dispense = dispense
      self.reason = reason
    }

    public var home: Nation? { dispense.home }

    /// - Returns: the new version of the dispense, followed by that of its item.
    public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
      try view.require(reason.unlessBlank != nil, "reason", "give a reason for voiding the dispense")
      let loaded: Loaded<R4.MedicationDispense> = try view.subject(R4.MedicationDispense.self, dispense)
      guard !loaded.resource.json.isEnteredInError else {
        throw .refused(EncounterError(.invalidTransition, "the dispense is already voided", about: [loaded.reference]))
      }
      var voided: R4.MedicationDispense = loaded.resource
      view.note(encounter: voided.encounter, patient: PatientReference(in: voided.json)?.record)
      voided.json.markEnteredInError()
      voided.json.setMember("statusReasonReference", to: nil)
      voided.json.setMember("statusReasonCodeableConcept", to: ["text": .string(reason)])
      let version: VersionedID = try view.update(loaded, voided, isHidden: true)
      guard let id = voided.item, let item = try view.load(R4.MedicationRequest.self, id),
        item.resource.status != .enteredInError
      else { return Written([version]) }
      return Written([version, try update(item, &view)])
    }

    private func update(_ item: Loaded<R4.MedicationRequest>, _ view: inout DecisionView) throws(DecisionStop)
      -> VersionedID
    {
      var changed: R4.MedicationRequest = item.resource
      changed.json.setExtension(R4.MedicationRequest.voidedURL, "valueBoolean", true)
      let isOpen: Bool = changed.json.isOpenOrder
      if !isOpen {
        let text =
          "the dispense was voided, but the item is not reopened: "
          + "record the supply that happened instead, or ask for a new prescription if none did"
        view.warnings.append(EncounterWarning(.notReopened, text, about: [item.reference]))
      }
      let left: [R4.MedicationDispense] = try view.dispenses(of: item.id)
      changed.hasPastSupply = left.contains { $0.pastSupply != nil }
      if let latest = left.compactMap(\.handedOver).max() { changed.setLastDispensed(latest) }
      if left.allSatisfy({ $0.pastSupply != nil }), let first = try view.firstVersion(of: item.id) {
        if left.isEmpty { changed.setLastDispensed(first.lastDispensed) }
        changed.setPartlyGiven(first.isPartlyGiven)
        if isOpen, let pharmacy = first.pharmacy, pharmacy != changed.pharmacy { changed.setPharmacy(pharmacy) }
      }
      return try view.update(item, changed)
    }
  }
}

extension R4.MedicationRequest {
  fileprivate static let voidedURL: String = Vocabulary.extensionBase + "dispense-voided"

  var hasVoidedDispense: Bool { json.extension(Self.voidedURL) != nil }
}
