import QuartetWire

// Tests run the operations and commands with each role alone.
extension Role {
  public static let builtIn: [Role] = [
    administrator, callHandling, dispatch, booking, prescribing, records, auditor, serve,
  ]

  static let desks: [Role] = [callHandling, dispatch, booking, prescribing]

  /// Returns the built-in roles that suffice and give least beyond that. No desk ranks below another.
  static func least(where suffices: (Role) -> Bool) -> [Role] {
    for rank in [desks, [auditor], [records]] {
      let sufficient = rank.filter(suffices)
      if !sufficient.isEmpty { return sufficient }
    }
    return [administrator]
  }

  /// Only this role may compact, transfer leadership and steer the cluster.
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
    // Closing an encounter leaves a message for the practice.
    writes: KeyPrefix.resources("Task", "ServiceRequest", "Location", "Encounter", "Communication")
      + KeyPrefix.findings + [KeyPrefix.knownQueues, KeyPrefix.outbox],
    deletes: [
      // A call that is cancelled as a duplicate no longer counts for its caller.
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
    reads: KeyPrefix.resources("Medication", "Condition", "Observation")
      + [KeyPrefix.importedDispenses],
    writes: KeyPrefix.resources("MedicationRequest", "MedicationDispense", "Communication", "AllergyIntolerance")
      + [KeyPrefix.prescriptionClaims],
    deletes: [KeyPrefix.itemsByPharmacy, KeyPrefix.itemsByPrescription, KeyPrefix.outbox])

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
    // An import must not be slowed.
    return Role("records", rights, share: ResourceAmounts([.bytes: ResourceAmounts.unbounded]))
  }()

  private static let auditor = Role(
    "auditor",
    [
      Right(.read, KeyPrefix.everything),
      Right(.read, in: AccessRules.system, KeyPrefix.everything),
    ])

  /// This role is for the certificate of `quartet serve`, which checks its callers itself.
  /// Its writes are recorded under their names.
  public static let serve = Role(
    "serve",
    records.rights.filter { $0.keyspace == nil }
      + [Right(.read, in: AccessRules.system, KeyPrefix.controlRows)])

  /// A grant or token may name a role behind this prefix. Nodes know no role of that name, so it
  /// counts at `quartet serve` alone.
  package static let servePrefix = "serve."

  package static func plainName(_ name: String) -> String {
    name.hasPrefix(servePrefix) ? String(name.dropFirst(servePrefix.count)) : name
  }

  /// Every desk finds patients and their encounters, and leaves a record of each request.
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

    // The right to change a key includes the right to read it.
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
