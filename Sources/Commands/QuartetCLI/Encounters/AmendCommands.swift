import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// `quartet patient amend` and `correct-number`.
extension PatientCommands {
  static let amend = DeskCommand.operation(
    "amend", "Replace a patient's record",
    discussion: """
      The file replaces the whole record, so begin with the Patient that 'quartet fhir export --patient ID' writes. \
      Earlier versions are kept. It is refused if the record has changed since the version in the file's meta.versionId, \
      or in --expect-version. It is also refused if the file describes another person.

      A recorded death or access restriction is kept even if the file omits it. To remove a death, put \
      "deceasedBoolean": false in the file. To lift a restriction, give the resource the security label N (normal).
      """,
    arguments: [patient],
    options: [OptionSpec("--patient-file", "FILE", "The new Patient resource; '-' for standard input.")]
      + DeskWords.writing,
    examples: [
      .init(
        "quartet patient amend ID --patient-file patient.json --expect-version 2",
        "Replace the record, provided that it is still at version 2.")
    ],
    make: { desk in
      guard let record = try desk.document("--patient-file", as: R4.Patient.self) else {
        throw CommandFailure.usage("--patient-file is needed: specify the complete new Patient resource")
      }
      return AmendPatient(try await desk.subject(R4.Patient.type, "PATIENT"), to: record)
    },
    answer: { _, patient in DeskAnswer("patient", patient, "amended, version \(patient.version)") })

  static let correctNumber = DeskCommand(
    "correct-number", "Correct a patient's NHS, CHI or H&C number",
    discussion: """
      NUMBER replaces the record's number of the same kind (NHS, CHI or H&C). The wrong number is released, so that \
      its real owner can be registered with it. The command refuses a verified number that another active patient has. \
      If both records are the same person's, merge them instead.
      """,
    arguments: [patient, ArgumentSpec("NUMBER", "The correct NHS, CHI or H&C number.")],
    options: [OptionSpec("--verified", nil, "The number was verified (traced) as this person's.")] + DeskWords.writing,
    examples: [
      .init("quartet patient correct-number ID 9434765919 --verified", "Correct the number, and mark it as verified.")
    ],
    work: { desk in
      let number = try desk.patientNumber(desk.invocation.required(1), called: "NUMBER")
      let id = try await desk.subject(R4.Patient.type, "PATIENT")
      let done = try await desk.perform(
        CorrectNumber(of: id, to: number, isVerified: desk.invocation.has("--verified")))
      desk.report(done, DeskAnswer("patient", done.result, "corrected, version \(done.result.version)"))
      return .ok
    })
}
