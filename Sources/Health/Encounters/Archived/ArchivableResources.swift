import QuartetBase
package import QuartetJSON

/// Defines which resources are archived with their call. All others stay in the cluster, because they may matter for
/// later care.
package enum ArchivableResources {
  package static let types: Set<String> = [
    "Appointment", "CarePlan", "Communication", "Condition", "Location", "MedicationDispense", "MedicationRequest",
    "Observation", "Procedure", "QuestionnaireResponse", "ServiceRequest", "Slot", "Task",
  ]

  /// The types for which ``includes(_:isImported:)`` does not depend on the resource's content.
  package static let alwaysArchivedTypes: Set<String> = types.subtracting([
    "CarePlan", "Condition", "MedicationRequest", "ServiceRequest",
  ])

  package static func includes(_ resource: JSONValue, isImported: Bool) -> Bool {
    switch resource.resourceType {
    case "Condition":
      let categories: Set<String> = Set(resource.elements("category").flatMap(\.codes))
      let statuses: Set<String> = resource["clinicalStatus"]?.codes ?? []
      let isLasting: Bool = !statuses.isDisjoint(with: ["active", "recurrence", "relapse"])
      return !categories.contains("problem-list-item") && (!isLasting || categories.contains("encounter-diagnosis"))
    case "CarePlan", "MedicationRequest", "ServiceRequest":
      // If the resource was created during a call, archive it whatever its status, because such resources can stay
      // `active` for ever.
      //
      // If it was imported, keep it in the cluster while it is in force. Also keep it if it refers to a patient's
      // Location: the Location is not archived, and this resource is needed to find out whether it belongs to a
      // restricted patient.
      let isInForce: Bool = ["active", "on-hold"].contains(resource["status"]?.string)
      return !isImported || !isInForce && resource.patientPlaces.isEmpty
    case let type: return types.contains(type ?? "")
    }
  }
}

/// Work that keeps a call from being archived, and its patient from being erased.
package enum UnfinishedCareWork: String, Sendable {
  case call = "open-call"
  case task = "open-task"
  case message = "unsent-message"
  case booking = "future-booking"
  case item = "active-prescription"
  case move = "unfinished-handover"

  /// How long after its last change an open prescription item prevents archiving and erasure. An item that is still
  /// valid prevents them for longer. The limit is needed because a paper prescription might never be reported as
  /// dispensed.
  private static let itemSeconds: Int64 = 365 * 86_400

  /// Classifies a resource. Returns nil if it does not represent open work.
  package init?(in resource: JSONValue, changed: Instant, now: Instant) {
    func isAhead(_ time: JSONValue?) -> Bool { PartialDateTime(time?.string).latest.orEarliest > now }
    if R4.Task(json: resource)?.intent != nil || resource.ownIntent != nil {
      self = .move
    } else if let call = R4.Encounter(json: resource), call.status?.isTerminal == false, call.status != .unknown {
      self = .call
    } else if R4.Task(json: resource)?.status?.isOpen == true {
      self = .task
    } else if let message = R4.Communication(json: resource), message.channel != nil, message.status?.isQueued == true {
      self = .message
    } else if resource.isOpenOrder, isAhead(resource["end"] ?? resource["start"]) {
      self = .booking
    } else if resource.isOpenOrder, resource.resourceType == R4.MedicationRequest.type,
      now.seconds(since: changed) < Self.itemSeconds || isAhead(resource["dispenseRequest"]?["validityPeriod"]?["end"])
    {
      self = .item
    } else {
      return nil
    }
  }
}
