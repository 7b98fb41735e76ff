public import QuartetJSON

/// The reason why an open resource does not appear in the queue or list where staff would look for it.
public struct ListingGap: Hashable, Sendable {
  /// The message for the user.
  public var reason: String
  /// True if the resource is a task. A patient is then waiting for an ambulance or callback that no dispatcher can see.
  public var isUrgent: Bool

  static let adviceOnService: String =
    "give 'serviceProvider' the service's ODS code, as an identifier with system \(Vocabulary.odsCode)"

  /// Nil if the resource is listed, or belongs to no list.
  public init?(of resource: JSONValue) {
    self.init(Self.reason(of: resource), resource)
  }

  private init?(_ reason: String?, _ resource: JSONValue) {
    guard let reason else { return nil }
    self.reason = reason
    isUrgent = resource.resourceType == R4.Task.type
  }

  /// Like ``init(of:)``, but also checks slots and schedules. The resource must be in its stored form, in which
  /// references are resolved and an import has added the healthcare service to each slot.
  package init?(ofStored resource: JSONValue) {
    if let slot = R4.Slot(json: resource), slot.status == .free, keyPart(slot.dosService) == nil {
      let reason = "the free slot cannot be listed without its healthcare service: import the slot with its schedule"
      self.init(reason, resource)
    } else if let schedule = R4.Schedule(json: resource), schedule.dosService == nil, schedule.healthcareService == nil
    {
      self.init("the schedule's slots cannot be listed: 'Schedule.actor' names no healthcare service", resource)
    } else {
      self.init(of: resource)
    }
  }

  private static func reason(of resource: JSONValue) -> String? {
    switch resource.resourceType {
    case R4.Task.type:
      guard let task = R4.Task(json: resource), task.kind != nil, task.status?.isQueued == true,
        keyPart(task.service) == nil
      else { return nil }
      return "the waiting task is not listed in any queue, because it does not name the service that must respond"
    case R4.MedicationRequest.type:
      guard let item = R4.MedicationRequest(json: resource), item.status == .active,
        resource["dispenseRequest"]?["performer"] != nil, keyPart(item.pharmacy) == nil
      else { return nil }
      return
        "the active item is not in any pharmacy's list: it lacks the pharmacy's ODS code (dispenseRequest.performer)"
    case R4.Encounter.type:
      guard let encounter = R4.Encounter(json: resource), encounter.status?.isTerminal == false,
        keyPart(encounter.service) == nil
      else { return nil }
      return "the open encounter is not in any service's list: \(adviceOnService)"
    case R4.Communication.type:
      guard let message = R4.Communication(json: resource), message.channel != nil, message.status?.isQueued == true,
        message.due == nil
      else { return nil }
      return "the unsent message is not listed in the outbox, because it has no due time"
    default: return nil
    }
  }
}
