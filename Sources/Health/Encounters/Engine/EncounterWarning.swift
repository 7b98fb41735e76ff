import QuartetJSON

/// Something that the caller must know about a request that was carried out.
public struct EncounterWarning: Hashable, Sendable, CustomStringConvertible {
  /// An open set: later versions add reasons.
  public struct Code: Hashable, Sendable, CustomStringConvertible {
    public let name: String
    init(_ name: String) { self.name = name }

    /// The request was merged into a task that waits with another service than the one that it named.
    public static let inAnotherQueue = Code("in-another-queue")
    /// No earlier task of the service is known, so its code may be mistyped.
    public static let firstTask = Code("first-task")
    /// An encounter with an ambulance's priority has ended, and none was requested.
    public static let noAmbulance = Code("no-ambulance")
    /// An encounter with a callback's priority has ended, and none was requested.
    public static let noCallback = Code("no-callback")
    /// The request joined a task that already has its unit or clinician, so nothing was queued.
    public static let alreadyAssigned = Code("already-assigned")
    /// A task was stood down, and its call has another ambulance task in that nation.
    public static let taskStands = Code("task-stands")
    /// A supporting unit has left the task, and nothing is queued in its place.
    public static let notRequeued = Code("not-requeued")
    /// A request has replaced the address of an amended call.
    public static let addressChanged = Code("address-changed")
    /// A request gave an address that had been corrected since, so the corrected one stays.
    public static let addressKept = Code("address-kept")
    /// A claim, allocation or stand-down first brought the task a change from another nation.
    public static let taskChanged = Code("task-changed")
    /// The recorded dispenses add up to more than was prescribed.
    public static let overSupplied = Code("over-supplied")
    /// A claimed message would issue items that were cancelled, or dispensed elsewhere.
    public static let superseded = Code("superseded")
    /// A dispense was voided, and its item stays ended.
    public static let notReopened = Code("not-reopened")
    /// A cluster with TLS is bound to the public development keys.
    public static let developmentKeys = Code("development-index-keys")
    /// An encounter was entered in error, and something that it had ordered still stands.
    public static let notWithdrawn = Code("not-withdrawn")
    /// The request ended a claim without naming it.
    public static let claimEnded = Code("claim-ended")
    /// The slot is over.
    public static let slotOver = Code("slot-over")
    /// The record says that the patient has died.
    public static let deceased = Code("deceased")
    /// The patient's record is restricted.
    public static let restricted = Code("restricted")
    /// The patient's record was not checked for a death, a restriction or all allergies. The message says why.
    public static let unchecked = Code("unchecked")
    /// The facts of two records contradict each other, or their merge could not be made.
    public static let contradiction = Code("contradiction")
    /// Another record has the same number.
    public static let sharedNumber = Code("shared-number")
    /// A record has gained, kept or lost a death or restriction through another record.
    public static let alertChanged = Code("alert-changed")
    /// Another source says things about a patient that were not stored.
    public static let factsLeftOut = Code("facts-left-out")
    /// An imported version or a fact on a paper form was skipped, because the stored one is newer.
    public static let olderVersion = Code("older-version")
    /// An import has recorded a dispense of the item.
    public static let givenOutBefore = Code("given-out-before")
    /// A resource that the operation would have read or changed beside its own is damaged.
    public static let damaged = Code("damaged")
    /// A member of the caller's resource was not stored as it was given. The message names it.
    public static let replaced = Code("replaced")
    /// Not all earlier calls are known, so the caller may be a repeat caller.
    public static let unheard = Code("unheard")
    /// The patient has an active allergy.
    public static let allergy = Code("allergy")
    /// The same, with the hint that an item has the allergy's code or name. ``allergy`` is no less serious.
    public static let allergyToItem = Code("allergy-to-item")
    /// A triage is more urgent than a waiting task, which could not be raised.
    public static let notRaised = Code("not-raised")
    /// A repeat caller's encounter has ended, and no clinician is known to have dealt with it.
    public static let noClinician = Code("no-clinician")
    /// The other nation's service has not got the task. It waits in the encounter's nation.
    public static let notHandedOver = Code("not-handed-over")
    /// A task or call has gone to another nation, which may not know that.
    public static let notConfirmed = Code("not-confirmed")
    /// The request went to a task that another service has taken over.
    public static let handedOver = Code("handed-over")
    /// A task that another nation's service has taken over may lack the new priority or place.
    public static let notPassedOn = Code("not-passed-on")
    /// A request is less urgent than the triage, or a duplicate call was more urgent than the one that is kept.
    public static let belowTriage = Code("below-triage")
    /// A link has left the record that was made with the call unmerged.
    public static let notMerged = Code("not-merged")
    /// An encounter was entered in error, and something that was recorded in it is not marked.
    public static let notMarked = Code("not-marked")
    /// A code or an identifier breaks the rules of its system. It is stored as it was given.
    public static let doubtfulCode = Code("doubtful-code")
    /// An open encounter names its service without an ODS code, so it is in no service's list.
    public static let notListed = Code("not-listed")
    /// A record that may be the patient's has an active allergy.
    public static let possibleAllergy = Code("possible-allergy")
    /// Another record may be the patient's.
    public static let possibleRecord = Code("possible-record")
    /// No record is certainly the patient's, so a new one was made.
    public static let newRecord = Code("new-record")
    /// The patient has a prescription that must be checked against an allergy.
    public static let openPrescription = Code("open-prescription")
    /// A hint that another item has the same code or name. Its absence says nothing.
    public static let sameMedicine = Code("same-medicine")
    /// A prescription has expired, or is not valid yet.
    public static let notValid = Code("not-valid")
    /// A prescription lacks its quantity or prescriber, or a request for an ambulance its address.
    public static let incomplete = Code("incomplete")
    /// An order was made before its call was linked to the present patient.
    public static let relinked = Code("relinked")
    /// Something has not followed a link, a transfer or the cancelling of a duplicate call.
    public static let notMoved = Code("not-moved")
    /// A change has not reached another task of the call.
    public static let notUpdated = Code("not-updated")
    /// A change has reached another task than the one that the request named.
    public static let alsoChanged = Code("also-changed")
    /// A call was cancelled, was entered in error or became more urgent, and an order of it still stands.
    public static let orderStands = Code("order-stands")
    /// The reopened call had been cancelled as a duplicate.
    public static let wasDuplicate = Code("was-duplicate")
    /// A call has changed after a unit was sent.
    public static let tellCrew = Code("tell-crew")
    /// A unit was sent to a scene that is unsafe.
    public static let unsafeScene = Code("unsafe-scene")
    /// A call was entered from paper, and its ambulance was requested without the form's time.
    public static let clockStartsNow = Code("clock-starts-now")
    /// The leading unit has left a task, which goes on with another.
    public static let leadPassed = Code("lead-passed")
    /// A unit was freed whose last status says that it carries the patient.
    public static let patientOnBoard = Code("patient-on-board")
    /// A task was completed, and no unit had reported that it reached the patient.
    public static let notReached = Code("not-reached")
    /// A reference leads to no stored resource, and was kept as it is.
    public static let unresolved = Code("unresolved")
    /// The answer lacks what was moved to the archive.
    public static let archived = Code("archived")
    /// Only earlier releases return it, when they repeat a request of this one.
    public static let unfinished = Code("unfinished")

    public var description: String { name }
  }

  public var code: Code
  /// What happened and what to do, for people. It never holds a patient's data.
  public var message: String
  /// Resources concerned, as `Type/id`.
  public var about: [String]
  /// What the patient reacts to, if the warning is of an allergy. **This is patient data**: show it, but never log it.
  public var substance: String?
  /// The patient on whose record ``substance`` stands.
  package var owner = Uncompared<ResourceID>()

  /// The ``substance`` of an allergy that cannot be read, or that a search must not show.
  package static let withheldSubstance = "not shown"

  package init(_ code: Code, _ message: String, about: [String] = []) {
    self.code = code
    self.message = message
    self.about = about
  }

  public var description: String { message + (about.isEmpty ? "" : " (\(about.joined(separator: ", ")))") }

  /// As commands print it.
  package var json: JSONValue {
    .object(present: [
      "code": .string(code.name), "message": .string(message), "about": .array(about.map { .string($0) }),
      "substance": substance.map { .string($0) },
    ])
  }

  /// Roles that may not read allergies may read request records, so these only say that there was a substance.
  var recorded: JSONValue {
    var recorded = json
    if substance != nil { recorded.setMember("substance", to: true) }
    return recorded
  }

  init?(_ json: JSONValue) {
    guard let code = json["code"]?.string, let message = json["message"]?.string else { return nil }
    self.init(Code(code), message, about: (json["about"]?.array ?? []).compactMap(\.string))
    if json["substance"] != nil { substance = Self.withheldSubstance }
  }
}
