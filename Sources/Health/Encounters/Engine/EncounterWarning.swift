import QuartetJSON

/// Something that the caller must know about a request that was carried out.
public struct EncounterWarning: Hashable, Sendable, CustomStringConvertible, Encodable {
  /// The kind of a warning. Later versions may add codes.
  public struct Code: Hashable, Sendable, CustomStringConvertible, Encodable {
    public let name: String
    init(_ name: String) { self.name = name }

    /// The request was merged into an existing task, which is queued at a different service from the requested one.
    public static let inAnotherQueue = Code("in-another-queue")
    /// The task seems to be the first queued for this service, which suggests that the service's code was mistyped.
    public static let firstTask = Code("first-task")
    /// An encounter was triaged as needing an ambulance, but none was requested.
    public static let noAmbulance = Code("no-ambulance")
    /// An encounter that was triaged as needing a callback has ended without one being requested.
    public static let noCallback = Code("no-callback")
    /// The request was merged into a task that a unit or clinician is already handling, so nothing new was queued.
    public static let alreadyAssigned = Code("already-assigned")
    /// A task was stood down, but the call has another ambulance task in the same nation. Or a task was queued beside
    /// one of the same call that is still waiting.
    public static let taskStands = Code("task-stands")
    /// The request raised the priority of a task that had been downgraded.
    public static let downgradeUndone = Code("downgrade-undone")
    /// A dispense was recorded although the item does not permit it, because it has already happened.
    public static let pastSupply = Code("past-supply")
    /// A supporting unit has left the task, and nothing is queued in its place.
    public static let notRequeued = Code("not-requeued")
    /// An ambulance request gave a new address. The one that was set by amending the call is shown with it.
    public static let addressChanged = Code("address-changed")
    /// An ambulance request gave an outdated address. It was ignored, and the call keeps its corrected address.
    public static let addressKept = Code("address-kept")
    /// The task received a pending change from another nation while it was being claimed, allocated or stood down.
    public static let taskChanged = Code("task-changed")
    /// The recorded dispenses add up to more than was prescribed.
    public static let overSupplied = Code("over-supplied")
    /// A claimed outbox message is for prescription items that have since been cancelled, or dispensed elsewhere. Or
    /// a call was corrected after its message had been given up.
    public static let superseded = Code("superseded")
    /// A dispense was voided, but its prescription item had already ended and was not reopened.
    public static let notReopened = Code("not-reopened")
    /// An encounter was entered in error, but a prescription or booking may not have been cancelled, or the pharmacy
    /// was not told.
    public static let notWithdrawn = Code("not-withdrawn")
    /// The slot's end time has already passed.
    public static let slotOver = Code("slot-over")
    /// The record says that the patient has died.
    public static let deceased = Code("deceased")
    /// The patient's record is restricted.
    public static let restricted = Code("restricted")
    /// A check was skipped, was incomplete or used stale data, for example of alerts, allergies, prescriptions or a
    /// task's call. The message says which.
    public static let unchecked = Code("unchecked")
    /// A Patient record conflicts with another record or with submitted details, or two records could not be merged.
    public static let contradiction = Code("contradiction")
    /// Another Patient record has the same NHS, CHI or H&C number.
    public static let sharedNumber = Code("shared-number")
    /// A patient's alert (deceased or restricted) was added, kept, removed or not carried over, or a call's allergies
    /// were marked as entered in error.
    public static let alertChanged = Code("alert-changed")
    /// Some submitted details differ from the patient's record, and are kept beside it. Also used if an imported
    /// item stays open because EPS has not confirmed its cancellation.
    public static let factsLeftOut = Code("facts-left-out")
    /// An imported version or a fact on a paper form was skipped, because the stored one is newer.
    public static let olderVersion = Code("older-version")
    /// A sender's new version of a patient omits an NHS, CHI or H&C number, which stays in the record.
    public static let numberKept = Code("number-kept")
    /// A sender's new resource seems to duplicate one that was imported with the same id, under a source's name.
    public static let importedBefore = Code("imported-before")
    /// According to imported data, the prescription item has already been dispensed.
    public static let givenOutBefore = Code("given-out-before")
    /// The operation skipped a related resource because it is corrupt.
    public static let damaged = Code("damaged")
    /// A submitted value was not stored as given, or a dispense changed the item's pharmacy.
    public static let replaced = Code("replaced")
    /// Some earlier calls could not be checked, so a repeat caller may have gone undetected.
    public static let unheard = Code("unheard")
    /// The patient has an active allergy.
    public static let allergy = Code("allergy")
    /// The patient has an active allergy whose code or name matches a prescribed item. The match is only a hint, and
    /// ``allergy`` is just as serious.
    public static let allergyToItem = Code("allergy-to-item")
    /// A waiting task may be less urgent than the new triage, and was not upgraded.
    public static let notRaised = Code("not-raised")
    /// A repeat caller's encounter has ended, and no clinician is known to have dealt with it.
    public static let noClinician = Code("no-clinician")
    /// The handover to another nation's service failed, so the task stays in the encounter's nation.
    public static let notHandedOver = Code("not-handed-over")
    /// A task or call was passed to another nation, which has not confirmed receiving it.
    public static let notConfirmed = Code("not-confirmed")
    /// The request went to a task that another service has taken over.
    public static let handedOver = Code("handed-over")
    /// A task that another nation's service took over may lack the new priority or address, or has ended, so that no
    /// ambulance is coming.
    public static let notPassedOn = Code("not-passed-on")
    /// A request is less urgent than the triage, or a kept call may lack its duplicate's priority, ambulance or
    /// callback.
    public static let belowTriage = Code("below-triage")
    /// A call was linked to a patient, but the Patient record created with the call was not merged into theirs.
    public static let notMerged = Code("not-merged")
    /// An encounter was entered in error, but some of its resources were not marked as such.
    public static let notMarked = Code("not-marked")
    /// A code, identifier, period or text breaks the rules for its kind. It is stored as it was given.
    public static let doubtfulCode = Code("doubtful-code")
    /// A resource was stored but is missing from a queue, list or index, such as an open encounter whose service has no
    /// ODS code.
    public static let notListed = Code("not-listed")
    /// A record that may be the patient's has an active allergy.
    public static let possibleAllergy = Code("possible-allergy")
    /// Another record may be the patient's.
    public static let possibleRecord = Code("possible-record")
    /// No record is certainly the patient's, so a new one was made.
    public static let newRecord = Code("new-record")
    /// The patient has a prescription that must be checked against an allergy.
    public static let openPrescription = Code("open-prescription")
    /// Another prescribed item or supply has the same code or name. This is only a hint, and its absence does not rule out
    /// duplicates.
    public static let sameMedicine = Code("same-medicine")
    /// A prescription has expired, or is not valid yet.
    public static let notValid = Code("not-valid")
    /// Details are missing: a prescription has no quantity or prescriber, or an address is absent or partial.
    public static let incomplete = Code("incomplete")
    /// A prescription or booking was made before its call was linked to the current patient.
    public static let relinked = Code("relinked")
    /// A resource or detail was not carried over by a patient link, a transfer or the cancellation of a duplicate call.
    public static let notMoved = Code("not-moved")
    /// A change has not reached another task of the call, or the patient's record.
    public static let notUpdated = Code("not-updated")
    /// The change was also applied to other tasks of the call.
    public static let alsoChanged = Code("also-changed")
    /// A prescription or booking may still be open, although its call was cancelled, entered in error, made more urgent
    /// or given another booking.
    public static let orderStands = Code("order-stands")
    /// The reopened call had been cancelled as a duplicate.
    public static let wasDuplicate = Code("was-duplicate")
    /// A call's details changed after a unit was sent, so the crew must be told.
    public static let tellCrew = Code("tell-crew")
    /// A unit was sent to a scene that is unsafe.
    public static let unsafeScene = Code("unsafe-scene")
    /// A call was entered from a paper form, but its ambulance request did not give the form's time. The task's waiting
    /// time therefore starts at the request, and omits the earlier wait.
    public static let clockStartsNow = Code("clock-starts-now")
    /// The leading unit has left the task, and a supporting unit has taken the lead.
    public static let leadPassed = Code("lead-passed")
    /// A unit was released from its task although, by its last status, it still has the patient on board.
    public static let patientOnBoard = Code("patient-on-board")
    /// No unit has reported that it reached the patient, so a task has returned to the queue, or a call has ended unserved.
    public static let notReached = Code("not-reached")
    /// A reference leads to no stored resource, and was kept as it is.
    public static let unresolved = Code("unresolved")
    /// The result may be incomplete, or entries of a transaction were not stored, because some data has been archived.
    public static let archived = Code("archived")
    /// The result may be incomplete, because an erasure of the patient's record has begun.
    public static let beingErased = Code("being-erased")
    /// The list of a period may lack calls, because history was compacted or the caller may not read some types.
    public static let partialList = Code("partial-list")
    /// The steps after the request's transaction were not run. Callers see this only when an earlier release retries a
    /// request that this release began.
    public static let unfinished = Code("unfinished")

    public var description: String { name }

    public func encode(to encoder: any Encoder) throws { try name.encode(to: encoder) }
  }

  public var code: Code
  /// A human-readable description of what happened and what to do. It must not contain patient data.
  public var message: String
  /// Resources concerned, as `Type/id`.
  public var about: [String]
  /// What the patient reacts to, if the warning is of an allergy. **This is patient data**: show it, but never log it.
  public var substance: String?
  /// The Patient record that holds the allergy to ``substance``.
  package var owner = Uncompared<ResourceID>()
  /// Set by ``StoredContent``. The request record does not store it.
  package var importIssue = Uncompared<ImportIssue>()

  /// The placeholder for ``substance`` if the allergy cannot be read, or must be hidden from a search.
  package static let withheldSubstance = "not shown"

  package init(_ code: Code, _ message: String, about: [String] = []) {
    self.code = code
    self.message = message
    self.about = about
  }

  public var description: String { message + (about.isEmpty ? "" : " (\(about.joined(separator: ", ")))") }

  /// The warning as it appears in the commands' JSON output.
  package var json: JSONValue {
    .object(present: [
      "code": .string(code.name), "level": .string(level.rawValue), "message": .string(message),
      "about": .array(about.map { .string($0) }), "substance": substance.map { .string($0) },
    ])
  }

  /// The warning as it is stored in a request record. The substance is replaced by `true`, because roles that may not
  /// read allergies can read request records.
  var recorded: JSONValue {
    var recorded = json
    recorded.setMember("level", to: nil)
    if substance != nil { recorded.setMember("substance", to: true) }
    return recorded
  }

  init?(_ json: JSONValue) {
    guard let code = json["code"]?.string, let message = json["message"]?.string else { return nil }
    self.init(Code(code), message, about: (json["about"]?.array ?? []).compactMap(\.string))
    if json["substance"] != nil { substance = Self.withheldSubstance }
  }

  private enum CodingKeys: CodingKey { case code, message, about, substance }
}
