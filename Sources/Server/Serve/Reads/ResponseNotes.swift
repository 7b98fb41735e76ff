import QuartetEncounters
import QuartetJSON
import Synchronization

/// What the parts of a FHIR read add to its response, besides the resources.
final class ResponseNotes: Sendable {
  struct Facts {
    /// The time used as "now" to sort a callback queue. Nil if the order does not depend on the time.
    var orderedAt: Instant?
    /// The time at which the callback queue's order changes without a write, because a callback becomes due again.
    var reorderedAt: Instant?
    /// The warnings for the response's OperationOutcome entry.
    var warnings: [EncounterWarning] = []
    /// Further issues for that entry, which the server itself has found.
    var issues: [JSONValue] = []
    /// True if a search named a patient who does not exist. The response must say so, or its empty result could be
    /// mistaken for "no allergies".
    var isPatientUnknown: Bool = false
    var disclosure: DisclosedPatientData = DisclosedPatientData()
  }

  let facts: Mutex<Facts> = Mutex(Facts())
}
