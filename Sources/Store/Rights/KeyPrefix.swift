/// The key prefixes that the built-in roles are made of.
///
/// The nations' keys are defined by `Keys.swift` in Encounters, which this layer cannot import.
enum KeyPrefix {
  static let everything = ""

  // MARK: Resources

  static let bodies = "r/"
  /// The prefix of heads. A head is a row that holds a FHIR resource's version, status and hash chain digest,
  /// separately from its content (the body).
  static let heads = "v/"
  static let oldBodies = "h/"
  static let oldHeads = "hv/"
  static let allResources = [bodies, heads, oldBodies, oldHeads]

  /// Returns the prefixes of all versions of the resources of these types.
  static func resources(_ types: String...) -> [String] {
    types.flatMap { type in allResources.map { "\($0)\(type)/" } }
  }

  static let findings = resources("Observation", "Condition", "Procedure", "AllergyIntolerance")

  /// The current versions of what a safety summary shows besides allergies and calls.
  static let flagsAndMedicines: [String] = [
    "Flag", "Medication", "MedicationRequest", "MedicationStatement", "MedicationAdministration", "MedicationDispense",
  ].flatMap { ["\(bodies)\($0)/", "\(heads)\($0)/"] }

  /// The heads (version records) of directory resources such as organisations. Services read a head to check that a
  /// referenced resource exists.
  ///
  /// This list gives access to heads without their bodies. Do not add resource types that belong to an encounter,
  /// because for those types services assume that a readable head implies a readable body.
  static let directoryHeads = [
    "Organization", "Practitioner", "PractitionerRole", "HealthcareService", "Location", "Device",
  ].map { "\(heads)\($0)/" }

  // MARK: Requests

  static let requestRecords = "rq/"
  /// The audit index, which lists for each patient the requests that changed their data.
  static let auditTrails = "ix/au/"

  // MARK: Claims

  static let allClaims = "un/"
  static let patientNumberClaims = "un/pid/"
  static let prescriptionClaims = "un/rx/"
  static let slotClaims = "un/slot/"
  /// Fence rows, which let the former owner of a uniqueness claim detect that it was released.
  static let claimFences = "un/fence/"

  // MARK: Indexes

  static let allIndexes = "ix/"
  static let patientsByNumber = "ix/pid/"
  static let patientsByDemographics = "ix/pd/"
  static let encountersByPatient = "ix/pat/"
  static let resourcesByEncounter = "ix/enc/"
  static let openWorkByEncounter = "ix/open/"
  static let tasksByNeed = "ix/need/"
  static let slotsByService = "ix/slot/"
  static let itemsByPharmacy = "ix/rx/"
  static let itemsByPrescription = "ix/rxi/"

  // MARK: Repeat callers

  /// These rows record the identifiers under which each call is indexed, for recognising repeat callers.
  static let callerMarks = "rc/"
  static let callsByNumber = "ix/rc/"
  static let callsByPatient = "ix/rcp/"
  static let callsByDemographics = "ix/rcd/"

  // MARK: Queues

  static let allQueues = "q/"
  static let dispatchQueues = "q/disp/"
  /// These queues order the waiting tasks by when they must be answered.
  static let deadlineQueues = "q/due/"
  static let openEncounters = "q/enc/"
  /// These rows hold the current task of each unit, such as an ambulance.
  static let units = "u/"
  static let outbox = "ob/"
  static let postEventMessages = "ob/pem/"

  // MARK: Bookkeeping

  static let allMetadata = "meta/"
  /// This row holds the fingerprint of the secret keys with which the index rows were computed.
  static let indexKeySeal = "meta/index-keys"

  /// New kinds of row go under this prefix. Under one of the older prefixes, earlier versions of the consistency
  /// checker would report them as unknown rows.
  static let allNewerRows = "quartet/"
  /// This row marks a keyspace as having the index rows that version 0.3.0 introduced.
  static let fullyIndexedMark = "quartet/indexed"
  /// An index from each patient to the resources that refer to that patient.
  static let patientFilings = "quartet/of/"
  static let knownQueues = "quartet/queues/"
  static let slotStarts = "quartet/slots/"
  static let importedDispenses = "quartet/dispensed/"

  // MARK: The keyspace `system`

  static let controlRows = "c/"
  static let imports = "import/"
}
