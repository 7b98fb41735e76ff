/// The key prefixes that the built-in roles are made of.
///
/// The nations' keys are defined by `Keys.swift` in Encounters, which this layer cannot import.
enum KeyPrefix {
  static let everything = ""

  // MARK: Resources

  static let bodies = "r/"
  /// A head holds a resource's version, status and chain digest.
  static let heads = "v/"
  static let oldBodies = "h/"
  static let oldHeads = "hv/"
  static let allResources = [bodies, heads, oldBodies, oldHeads]

  /// Returns the prefixes of all versions of the resources of these types.
  static func resources(_ types: String...) -> [String] {
    types.flatMap { type in allResources.map { "\($0)\(type)/" } }
  }

  static let findings = resources("Observation", "Condition", "Procedure", "AllergyIntolerance")

  /// A desk reads a head to see that a reference leads somewhere. No type of an encounter's own
  /// resources may stand here, because desks take a readable head to mean a readable body.
  static let directoryHeads = [
    "Organization", "Practitioner", "PractitionerRole", "HealthcareService", "Location", "Device",
  ].map { "\(heads)\($0)/" }

  // MARK: Requests

  static let requestRecords = "rq/"
  /// These rows list the requests that wrote about a patient.
  static let auditTrails = "ix/au/"

  // MARK: Claims

  static let allClaims = "un/"
  static let patientNumberClaims = "un/pid/"
  static let prescriptionClaims = "un/rx/"
  static let slotClaims = "un/slot/"
  /// A fence tells an owner that its claim was released.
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

  /// These rows hold what each call was recognised by.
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
  /// These rows name the task that each unit is on.
  static let units = "u/"
  static let outbox = "ob/"

  // MARK: Bookkeeping

  static let allMetadata = "meta/"
  /// This key holds the seal of the keys with which the index rows were made.
  static let indexKeySeal = "meta/index-keys"

  /// Older checkers report unknown rows under the prefixes that they know, so newer rows go here.
  static let allNewerRows = "quartet/"
  /// This key says that the keyspace has the index rows of 0.3.0.
  static let fullyIndexedMark = "quartet/indexed"
  /// These rows lead from a patient to the resources that name the patient.
  static let patientFilings = "quartet/of/"
  static let knownQueues = "quartet/queues/"
  static let slotStarts = "quartet/slots/"
  static let importedDispenses = "quartet/dispensed/"

  // MARK: The keyspace `system`

  static let controlRows = "c/"
  static let imports = "import/"
}
