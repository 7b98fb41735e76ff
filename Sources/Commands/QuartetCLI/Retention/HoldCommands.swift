import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetRetention

extension PatientCommands {
  /// `quartet patient hold`
  static let hold: DeskCommand = DeskCommand(
    "hold", "Place or release a legal hold, which forbids erasing a patient",
    discussion: """
      It needs an administrator. A hold covers the records that are merged with the patient's, and those that are or \
      may be the same person's. A patient can have several holds, one for each legal case, and each is released \
      separately. The reason is stored unencrypted, so give the case's reference and not a person's name.
      """,
    arguments: [patient],
    options: [
      OptionSpec("--reason", "TEXT", "The case's reference."),
      OptionSpec("--release", nil, "Release the hold with this reason."),
      RetentionOptions.user,
    ] + DeskWords.reading,
    examples: [
      .init(
        "quartet patient hold ID --reason 'inquest 2027/114'",
        "Prevent the patient's erasure until this hold is released.")
    ],
    work: { try await $0.changeHold() })

  /// `quartet patient holds`
  static let holds: DeskCommand = DeskCommand(
    "holds", "List legal holds", discussion: "It needs an auditor or an administrator.",
    arguments: [ArgumentSpec("PATIENT", "Only those that cover this patient.", .optional)], options: DeskWords.reading,
    examples: [.init("quartet patient holds", "List all legal holds.")], work: { try await $0.listHolds() })
}

extension EncounterDesk {
  func legalHolds() throws -> LegalHoldStore {
    guard let system else {
      throw CommandFailure.internal("the legal holds cannot be read without the keyspace 'system'")
    }
    return LegalHoldStore(system: system, timeout: try invocation.timeout())
  }

  func patientAddress() async throws(CommandFailure) -> ResourceAddress {
    let id: ResourceID = try await subject(R4.Patient.type, "PATIENT")
    guard let home = id.home else { throw .internal("the patient's nation is not known") }
    return ResourceAddress(R4.Patient.type, id, in: home)
  }

  func reference(_ meaning: String) throws(CommandFailure) -> String {
    let reason: String = try need("--reason", meaning).trimmed
    guard (1...255).contains(reason.utf8.count) else { throw .usage("--reason must be 1 to 255 bytes long") }
    return reason
  }

  fileprivate func changeHold() async throws -> ExitCode {
    let reason: String = try reference("the case's reference")
    let patient: ResourceAddress = try await patientAddress()
    let holds: LegalHoldStore = try legalHolds()
    let records: [ResourceAddress] = try await retention().records(of: patient)
    let same: [LegalHold] = try await holds.list(of: records).filter { $0.reason.lowercased() == reason.lowercased() }
    if invocation.has("--release") {
      guard !same.isEmpty else {
        throw EncounterError(
          .notFound,
          "this record has no hold with this reason: give the id and reason that 'quartet patient holds' lists")
      }
      for hold in same { try await holds.release(hold) }
      if !invocation.isJSON { console.line("The hold is released.") }
      return print(try await retention().holds(covering: records, in: holds))
    }
    if !same.contains(where: { $0.patient == patient }) {
      try await holds.place(
        LegalHold(patient, reason: reason, user: retentionAgent().user, time: clusterTime(patient.nation)))
    }
    let related: [ResourceAddress] = try await retention().relatedRecords(of: patient).sorted()
    let others: [String] = related.filter { $0 != patient }.map(\.description)
    if !invocation.isJSON, !others.isEmpty { console.line("The hold also covers \(others.joined(separator: ", ")).") }
    return print(try await holds.list(of: related))
  }

  fileprivate func listHolds() async throws -> ExitCode {
    guard !invocation.command.arguments.isEmpty else { return print(try await legalHolds().list(of: nil)) }
    let cluster: RetentionClient = try retention()
    return print(try await cluster.holds(covering: cluster.records(of: patientAddress()), in: legalHolds()))
  }

  private func print(_ holds: [LegalHold]) -> ExitCode {
    var table: TextTable = TextTable(["PATIENT", "SINCE", "BY", "REASON"])
    for hold in holds { table.add(["\(hold.patient)", hold.time.shown, hold.user, hold.reason]) }
    return invocation.report(
      ["holds": .array(holds.map(\.json))],
      holds.isEmpty
        ? [invocation.command.arguments.isEmpty ? "There are no legal holds." : "No legal hold covers this patient."]
        : table.lines)
  }
}

extension LegalHold {
  var json: JSONValue {
    [
      "patient": .string("\(patient)"), "keyspace": .string("\(patient.nation)"), "since": .string("\(time)"),
      "user": .string(user), "reason": .string(reason),
    ]
  }
}
