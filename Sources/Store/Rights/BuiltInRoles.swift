import QuartetWire

// The built-in roles. Tests check their permissions by running the operations and commands with one role at a time.
extension Role {
  public static let builtIn: [Role] = [
    administrator, callHandling, dispatch, booking, prescribing, safetyReader, records, auditor, serve,
  ]

  /// Returns the roles in force. A stored role keeps its meaning if a later release builds in a role of its name.
  package static func all(custom: [Role]) -> [Role] {
    builtIn.filter { role in role.isReserved || !custom.contains { $0.name == role.name } } + custom
  }

  /// Whether no custom role can have this built-in role's name.
  package var isReserved: Bool { name != Self.safetyReader.name }

  static let desks: [Role] = [callHandling, dispatch, booking, prescribing]

  /// Returns the least privileged built-in roles that satisfy `suffices`. The four service roles (`desks`) rank
  /// equally.
  static func least(where suffices: (Role) -> Bool) -> [Role] {
    for rank in [desks, [auditor], [records]] {
      let sufficient = rank.filter(suffices)
      if !sufficient.isEmpty { return sufficient }
    }
    return [administrator]
  }

  /// This role is required to compact history, transfer leadership or administer the cluster.
  public static let administrator = Role(
    "administrator",
    [
      Right(.deleteRanges, KeyPrefix.everything),
      Right(.deleteRanges, in: AccessRules.system, KeyPrefix.everything),
    ], share: Share.unbounded)

  private static let callHandling = desk(
    "call-handling",
    reads: KeyPrefix.resources("Appointment", "Flag") + [KeyPrefix.units],
    writes: KeyPrefix.resources(
      "Encounter", "Patient", "QuestionnaireResponse", "Task", "ServiceRequest", "Location",
      "Communication", "CarePlan")
      + KeyPrefix.findings + [KeyPrefix.claimFences, KeyPrefix.knownQueues],
    deletes: [
      KeyPrefix.allQueues,
      KeyPrefix.outbox,
      KeyPrefix.callerMarks,
      KeyPrefix.callsByNumber,
      KeyPrefix.callsByPatient,
      KeyPrefix.callsByDemographics,
      KeyPrefix.encountersByPatient,
      KeyPrefix.patientsByNumber,
      KeyPrefix.patientsByDemographics,
      KeyPrefix.tasksByNeed,
      KeyPrefix.openWorkByEncounter,
      KeyPrefix.patientNumberClaims,
    ])

  private static let dispatch = desk(
    "dispatch",
    reads: KeyPrefix.resources("QuestionnaireResponse", "CarePlan", "Flag")
      + [KeyPrefix.allQueues],
    // Communication and the outbox are writable because closing an encounter queues a message for the GP practice.
    writes: KeyPrefix.resources("Task", "ServiceRequest", "Location", "Encounter", "Communication")
      + KeyPrefix.findings + [KeyPrefix.knownQueues, KeyPrefix.outbox],
    deletes: [
      // Correcting a closed call withdraws its unsent message.
      KeyPrefix.postEventMessages,
      // Cancelling a call as a duplicate removes it from the repeat-caller indexes.
      KeyPrefix.callerMarks,
      KeyPrefix.callsByNumber,
      KeyPrefix.callsByPatient,
      KeyPrefix.callsByDemographics,
      KeyPrefix.units,
      KeyPrefix.dispatchQueues,
      KeyPrefix.deadlineQueues,
      KeyPrefix.openEncounters,
      KeyPrefix.encountersByPatient,
      KeyPrefix.tasksByNeed,
      KeyPrefix.openWorkByEncounter,
    ])

  private static let booking = desk(
    "booking",
    reads: KeyPrefix.resources("HealthcareService"),
    writes: KeyPrefix.resources("Schedule", "Slot", "Appointment") + [KeyPrefix.slotStarts],
    deletes: [KeyPrefix.slotsByService, KeyPrefix.slotClaims])

  private static let prescribing = desk(
    "prescribing",
    reads: KeyPrefix.resources("Medication", "Condition", "Observation") + KeyPrefix.flagsAndMedicines
      + [KeyPrefix.importedDispenses],
    writes: KeyPrefix.resources("MedicationRequest", "MedicationDispense", "Communication", "AllergyIntolerance")
      + [KeyPrefix.prescriptionClaims],
    deletes: [KeyPrefix.itemsByPharmacy, KeyPrefix.itemsByPrescription, KeyPrefix.outbox])

  /// Completes another role's view of the safety summary.
  private static let safetyReader = Role("safety-reader", KeyPrefix.flagsAndMedicines.map { Right(.read, $0) })

  private static let records: Role = {
    let writes = KeyPrefix.allResources + [KeyPrefix.requestRecords, KeyPrefix.allMetadata]
    let deletes = [
      KeyPrefix.allIndexes,
      KeyPrefix.allClaims,
      KeyPrefix.allQueues,
      KeyPrefix.units,
      KeyPrefix.outbox,
      KeyPrefix.callerMarks,
      KeyPrefix.allNewerRows,
    ]

    var rights = [
      Right(.read, KeyPrefix.everything),
      Right(.delete, in: AccessRules.system, KeyPrefix.imports),
    ]
    rights += writes.map { Right(.write, $0) }
    rights += deletes.map { Right(.delete, $0) }
    // This role has no write rate limit, so that imports are not throttled.
    return Role("records", rights, share: ResourceAmounts([.bytes: ResourceAmounts.unbounded]))
  }()

  private static let auditor = Role(
    "auditor",
    [
      Right(.read, KeyPrefix.everything),
      Right(.read, in: AccessRules.system, KeyPrefix.everything),
    ])

  /// The role for the certificate of `quartet serve`, which authorises its own callers. Its writes are recorded under
  /// those callers' names.
  public static let serve = Role(
    "serve",
    records.rights.filter { $0.keyspace == nil }
      + [Right(.read, in: AccessRules.system, KeyPrefix.controlRows)])

  /// A grant or token that names `serve.ROLE` gives ROLE only for requests through `quartet serve`, which strips this
  /// prefix. Nodes treat the prefixed name as an unknown role, so it allows nothing on a direct connection.
  package static let servePrefix = "serve."

  package static func plainName(_ name: String) -> String {
    name.hasPrefix(servePrefix) ? String(name.dropFirst(servePrefix.count)) : name
  }

  /// Builds a service role. It adds the permissions that every service needs: looking up patients and encounters, and
  /// recording its requests.
  private static func desk(
    _ name: String, reads: [String], writes: [String], deletes: [String]
  ) -> Role {
    let lookups = [
      KeyPrefix.encountersByPatient,
      KeyPrefix.patientsByNumber,
      KeyPrefix.patientsByDemographics,
      KeyPrefix.patientNumberClaims,
      KeyPrefix.claimFences,
    ]
    let bookkeeping = [
      KeyPrefix.requestRecords,
      KeyPrefix.auditTrails,
      KeyPrefix.resourcesByEncounter,
      KeyPrefix.indexKeySeal,
      KeyPrefix.fullyIndexedMark,
    ]
    let readable = reads + KeyPrefix.resources("Patient", "Encounter") + lookups + KeyPrefix.directoryHeads
    let writable = writes + bookkeeping
    let deletable = deletes + [KeyPrefix.patientFilings]

    // Permission to write or delete a key includes reading it, so skip prefixes that are already covered.
    var readOnly: [String] = []
    for prefix in readable where !(writable + deletes + readOnly).contains(prefix) {
      readOnly.append(prefix)
    }

    var rights = writable.map { Right(.write, $0) }
    rights += deletable.map { Right(.delete, $0) }
    rights += readOnly.map { Right(.read, $0) }
    return Role(name, rights)
  }
}
