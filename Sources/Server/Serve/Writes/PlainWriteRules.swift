import QuartetEncounters
import QuartetJSON

/// Recognises resources that somebody must act on, such as open tasks, prescriptions and bookings. A plain POST or PUT
/// never stores these, because only their operations check for a duplicate ambulance, an allergy or a taken slot.
enum PlainWriteRules {
  /// The types that a plain write can never store. An AuditEvent could be mistaken for an access log entry, and a
  /// Bundle would hide its patients from the restriction check.
  static let unwritableTypes: Set<String> = [
    AuditEventEndpoint.type, "Bundle", "Subscription", R4.MedicationDispense.type, R4.Slot.type,
  ]

  private static let endedStatuses: Set<String> = [
    "completed", "cancelled", "stopped", "failed", "rejected", "revoked", "fulfilled", "noshow", "not-done",
    "entered-in-error",
  ]
  /// The codes for referrals to an ambulance service in the NHS Booking and Referral Standard.
  private static let ambulanceReferrals: Set<String> = ["a6t1", "a6t2", "a6t3"]

  /// Returns why the resource is refused, with the operations to use, or nil.
  static func refusal(of resource: JSONValue) -> String? {
    let type: String = resource["resourceType"]?.string ?? ""
    let isOpen: Bool = isOpen(resource)
    switch type {
    case R4.Task.type where isOpen:
      return advice("an open task", creating: type)
        + "; any other kind of task can be stored once it has ended"
    case R4.ServiceRequest.type where isOpen && isForAmbulance(resource):
      return advice("an ambulance request", creating: type)
    case R4.MedicationRequest.type where isOpen: return advice("a live prescription", creating: type)
    case R4.MedicationDispense.type: return advice("a dispense", creating: type)
    case R4.Slot.type: return advice("a slot", creating: type)
    case R4.Appointment.type where isOpen || resource["slot"] != nil && resource["status"] != "cancelled":
      return advice("a booking", creating: type)
    case R4.Communication.type where isOpen && R4.Communication(json: resource)?.channel != nil:
      return advice("a message for the outbox", creating: type)
    case "Bundle":
      return "a Bundle is not stored whole: POST its entries as a transaction, or use 'quartet fhir import'"
    default: return unwritableTypes.contains(type) ? "the type \(type) can only be read" : nil
    }
  }

  /// Warns that an open ServiceRequest enters no queue. It might be an ambulance request with an unrecognised code.
  static func warning(of entry: ReceiveResources.Entry) -> EncounterWarning? {
    guard entry.type == R4.ServiceRequest.type, entry.action != .keep, isOpen(entry.json) else { return nil }
    let text: String =
      "the ServiceRequest was stored but not queued, so no dispatcher or clinician is asked to act on it"
    return EncounterWarning(.notListed, text, about: [entry.reference])
  }

  private static func isOpen(_ resource: JSONValue) -> Bool {
    !endedStatuses.contains(resource["status"]?.string ?? "")
  }

  private static func isForAmbulance(_ request: JSONValue) -> Bool {
    let concepts: [JSONValue] =
      request.elements("category") + [request["code"], request["performerType"]].compactMap(\.self)
    return concepts.contains { concept in
      concept.text().lowercased().contains("ambulance")
        || concept.elements("coding").contains {
          ambulanceReferrals.contains($0["code"]?.string?.lowercased() ?? "")
            || $0["system"]?.string?.hasPrefix("https://quartet.example/") == true
        }
    }
  }

  private static func advice(_ what: String, creating type: String) -> String {
    let routes: [String] = FHIROperation.all.filter { $0.creates.contains(type) }.map(\.route)
    return "\(what) must be created with the operation \(routes.joined(separator: " or "))"
  }
}
