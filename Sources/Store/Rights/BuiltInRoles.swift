// The prefixes are those of `Keys.swift` in Encounters. Tests run the operations and commands with each role alone.
extension Role {
  /// Only this role may compact, transfer leadership and steer the cluster.
  public static let administrator = Role(
    "administrator", [Right(.deleteRanges, ""), Right(.deleteRanges, in: AccessRules.system, "")])

  public static let builtIn: [Role] = [
    administrator, callHandling, dispatch, booking, prescribing, records, auditor, serve,
  ]

  private static let callHandling = desk(
    "call-handling",
    reads: resources("Appointment", "AllergyIntolerance", "Condition", "Flag", "Observation") + ["u/"],
    writes: resources(
      "Encounter", "Patient", "QuestionnaireResponse", "Task", "ServiceRequest", "Location", "Communication")
      + ["un/fence/", "quartet/queues/"],
    deletes: [
      "q/", "ob/", "rc/", "ix/rc/", "ix/rcp/", "ix/rcd/", "ix/pat/", "ix/pid/", "ix/pd/", "ix/need/", "ix/open/",
      "un/pid/",
    ])

  private static let dispatch = desk(
    "dispatch", reads: resources("QuestionnaireResponse", "AllergyIntolerance", "Flag") + ["q/"],
    writes: resources("Task", "ServiceRequest", "Location", "Encounter") + ["quartet/queues/"],
    deletes: ["u/", "q/disp/", "q/due/", "q/enc/", "ix/pat/", "ix/need/", "ix/open/"])

  private static let booking = desk(
    "booking", reads: resources("HealthcareService"),
    writes: resources("Schedule", "Slot", "Appointment") + ["quartet/slots/"], deletes: ["ix/slot/", "un/slot/"])

  private static let prescribing = desk(
    "prescribing", reads: resources("Medication", "AllergyIntolerance") + ["quartet/dispensed/"],
    writes: resources("MedicationRequest", "MedicationDispense", "Communication") + ["un/rx/"],
    deletes: ["ix/rx/", "ix/rxi/", "ob/"])

  private static let records = Role(
    "records",
    [Right(.read, ""), Right(.delete, in: AccessRules.system, "import/")]
      + ["r/", "v/", "h/", "hv/", "rq/", "meta/"].map { Right(.write, $0) }
      + ["ix/", "un/", "q/", "u/", "ob/", "rc/", "quartet/"].map { Right(.delete, $0) })

  private static let auditor = Role("auditor", [Right(.read, ""), Right(.read, in: AccessRules.system, "")])

  /// For the certificate of `quartet serve`, which checks its callers itself. Its writes are recorded under their names.
  public static let serve = Role(
    "serve", records.rights.filter { $0.keyspace == nil } + [Right(.read, in: AccessRules.system, "c/")])

  /// A grant or token may name a role behind this prefix. Nodes know no role of that name, so it counts at `quartet serve` alone.
  package static let servePrefix = "serve."

  package static func plainName(_ name: String) -> String {
    name.hasPrefix(servePrefix) ? String(name.dropFirst(servePrefix.count)) : name
  }

  /// Every desk finds patients and their encounters, and leaves a record of each request.
  private static func desk(_ name: String, reads: [String], writes: [String], deletes: [String]) -> Role {
    let finding = resources("Patient", "Encounter") + ["ix/pat/", "ix/pid/", "ix/pd/", "un/pid/", "un/fence/"]
    let recording = ["rq/", "ix/au/", "ix/enc/", "meta/index-keys", "quartet/indexed"]
    let changed = writes + recording + deletes
    return Role(
      name,
      (writes + recording).map { Right(.write, $0) } + (deletes + ["quartet/of/"]).map { Right(.delete, $0) }
        + (reads + finding).filter { !changed.contains($0) }.map { Right(.read, $0) })
  }

  private static func resources(_ types: String...) -> [String] {
    types.flatMap { type in ["r", "v", "h", "hv"].map { "\($0)/\(type)/" } }
  }
}
