import QuartetBase
import QuartetJSON

/// The current patient link and status of the call behind an order (a prescription or booking). They are looked up when
/// the order is read, because a user who corrects the call may lack permission to update the order.
struct OrderCallStatus {
  var link: PatientLinkStatus
  var callStatus: EncounterStatus?

  /// Returns the order with its patient reference corrected, if the call was relinked.
  func corrected(_ order: JSONValue) -> JSONValue { link.subject.map(order.naming) ?? order }

  func warnings(of name: String, _ order: JSONValue) -> [EncounterWarning] {
    var warnings = [link.warning(of: name, order)].compactMap(\.self)
    if order.isOpenOrder, callStatus == .cancelled || callStatus == .enteredInError {
      let fate = callStatus == .cancelled ? "cancelled" : "entered in error"
      warnings.append(
        EncounterWarning(
          .orderStands, "the call for this order was \(fate): check that the order is still needed", about: [name]))
    }
    return warnings
  }
}

extension DecisionView {
  /// Corrects an order's patient if its call was relinked, and warns if the call was cancelled or entered in error.
  mutating func followLink<Order>(_ order: inout Loaded<Order>) throws(DecisionStop) {
    let json = order.resource.json
    let standing =
      request.isMinimal ? OrderCallStatus(link: .unknown) : try PatientLinkRowCache.standing(ofOrder: json, in: &self)
    warnings += standing.warnings(of: order.reference, json)
    guard let subject = standing.link.subject else { return }
    order.resource.json = standing.corrected(json)
    note(encounter: encounter, patient: subject.referenced(R4.Patient.type))
  }
}

extension PatientLinkStatus {
  fileprivate func warning(of name: String, _ resource: JSONValue) -> EncounterWarning? {
    switch self {
    case .asNamed: return nil
    case .unknown:
      return EncounterWarning(
        .unchecked,
        "the call for this order could not be read, and may since have been linked to another patient: "
          + "check who the order is for", about: [name])
    case .linkedAway(let subject, _):
      let patient: String? = subject["reference"]?.string
      return PendingStep.finishLink(call: resource.encounterReferred, order: name, patient: patient).stored
    }
  }
}
