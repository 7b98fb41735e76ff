import QuartetBase
import QuartetJSON

/// Updates one resource to refer to the patient to whom its call was linked.
struct RelinkResource: EncounterOperation {
  static let name = "movePart"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var type: String
  var id: ResourceID

  var home: Nation? { id.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    guard let before = try view.stored(type, id) else { throw .refused(.notFound(type, id)) }
    let standing = try PatientLinkRowCache.standing(ofOrder: before.body, in: &view).link
    guard standing != .unknown else {
      throw .refused(EncounterError(.unavailable, "the resource's call cannot be read"))
    }
    guard let subject = standing.subject else { return Written([]) }
    if before.body.encounterReferred?.isAtHome(in: view.home) == false { try view.requireMeaning(of: subject) }
    view.note(encounter: before.body.encounterReferred, patient: subject.referenced(R4.Patient.type))
    view.stage(
      Staged(
        type: type, id: id, before: before, body: before.body.naming(patient: subject), isHidden: before.head.isHidden,
        isImported: before.head.isImported))
    return Written([VersionedID(type: type, id: id, version: before.head.version + 1)])
  }
}

/// Queues a message to a pharmacy or clinic with the corrected patient of a prescription or booking.
struct NotifyOfRelink: EncounterOperation {
  static let name = "tellOfLink"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  var encounter: ResourceID
  var type: String
  var order: ResourceID
  /// The message's id. It is derived from the link and the order, so that only one message is created, whoever runs
  /// this.
  var message: ResourceID
  /// The pharmacy or clinic. Excluded from `CodingKeys`, because a retry with more permissions may identify it better
  /// and must still count as the same request.
  var recipient: JSONValue

  private enum CodingKeys: CodingKey { case encounter, type, order, message }

  var home: Nation? { encounter.home }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let call = try view.require(R4.Encounter.self, encounter).resource
    guard try view.fresh(Keys.head(R4.Communication.type, message)) == nil else { return Written([]) }
    view.note(encounter: encounter, patient: call.patient)
    var made = R4.Communication(
      type == R4.Appointment.type ? .postEvent : .prescriptions, about: .reference(type, order), encounter: encounter,
      patient: call.json["subject"], recipients: [], at: view.at)
    made.json.setMember("recipient", to: [recipient])
    made.setTopic(.correctPatient)
    return Written([try view.create(made, id: message)])
  }
}
