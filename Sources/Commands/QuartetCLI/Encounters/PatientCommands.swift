import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// `quartet patient …`: who it is about.
enum PatientCommands {
  static let group = DeskGroup(
    "patient", "Find patients in all nations, link callers to them, merge records",
    discussion: """
      Patients' numbers and names are indexed by keyed hashes, so they never appear in row keys. To get a patient's \
      whole record, run 'quartet fhir export --patient ID'.
      """,
    examples: [
      .init("quartet patient find 9434765919", "Search all four nations."),
      .init("quartet patient link ID --encounter ENCOUNTER",
        "Assign an unidentified caller's encounter to this patient."),
    ],
    commands: [find, match, list, accesses, register, amend, correctNumber, link, merge, release, hold, holds, erase])

  static let patient = ArgumentSpec("PATIENT", "Its id, or Patient/ID.")

  private static let find = DeskCommand(
    "find", "Find patients by NHS, CHI or H&C number",
    discussion: "Searches all four nations in parallel. Exit code 1: no match.",
    arguments: [ArgumentSpec("NUMBER", "NHS, CHI or H&C number.")], options: DeskWords.asking,
    examples: [.init("quartet patient find 943-476-5919", "Spaces and hyphens are ignored.")],
    work: { desk in
      let number = try desk.patientNumber(desk.invocation.required(0), called: "NUMBER")
      let timeout = try desk.invocation.timeout()
      return try desk.print(
        try await desk.reading { () async throws(EncounterError) in
          try await desk.store.within(timeout).findPatients(number)
        })
    })

  private static let match = DeskCommand(
    "match", "Find patients by demographic details",
    discussion: """
      Lists records in all four nations that match at least three of the five details, best first. Give at least \
      three. Exit code 1: no match.
      """,
    options: [
      OptionSpec("--given", "NAME", "First name."), OptionSpec("--family", "NAME", "Last name."),
      OptionSpec("--birth-date", "DATE", "As 12/4/1961 or 1961-04-12: the day before the month.", .day),
      OptionSpec("--gender", "GENDER", "male, female, other or unknown.", .gender),
      OptionSpec("--postcode", "POSTCODE", "Home postcode.", .postcode),
    ] + DeskWords.asking,
    examples: [
      .init("quartet patient match --given Ada --family Test --birth-date 1961-04-12", "Shows how many details match.")
    ],
    work: { try await $0.matchPatients() })

  private static let register = DeskCommand.operation(
    "register", "Register a patient",
    discussion: "A verified number that another active patient has is refused, and that patient named.",
    options: [
      OptionSpec("--nation", "NATION", "The record's home nation.", .nation),
      OptionSpec("--patient-file", "FILE", "A Patient resource without an id; '-' for standard input."),
      OptionSpec("--number", "NUMBER", "Instead of a file: NHS, CHI or H&C number."),
      OptionSpec("--verified", nil, "With --number: it was verified (traced) as this person's."),
    ] + DeskWords.making,
    examples: [.init("quartet patient register --nation wales --patient-file patient.json", "Prints the record's id.")],
    make: { try $0.registering() },
    answer: { _, patient in DeskAnswer("patient", patient, "\(patient.id)") })

  private static let link = DeskCommand.operation(
    "link", "Link an encounter to a patient",
    discussion: """
      Makes PATIENT the patient of the call, and repeats the repeat-caller check. If a placeholder patient record was \
      created with the call, it is merged into PATIENT's record, unless it describes somebody else. With --reason, the \
      command corrects the patient of any call, even one that has ended. The call's orders, findings and allergies \
      move to PATIENT too, and warnings name any that were not moved.
      """,
    arguments: [patient],
    options: [OptionSpec("--encounter", "ID", "Which encounter."), DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet patient link ID --encounter ENCOUNTER", "Identify the caller.")],
    make: { desk in
      _ = try desk.need("--encounter", "the encounter to link")
      let patient = try await desk.subject(R4.Patient.type, "PATIENT")
      guard let encounter = try await desk.resource(R4.Encounter.type, option: "--encounter") else {
        throw CommandFailure.usage("--encounter is needed: specify the encounter to link")
      }
      return LinkPatient(encounter: encounter, patient: patient, reason: desk.invocation.text("--reason"))
    },
    answer: { _, result in EncounterDesk.answer(result) })

  private static let merge = DeskCommand(
    "merge", "Merge two records of the same person",
    discussion: """
      DUPLICATE becomes inactive, and the two records are linked to each other. The encounters of DUPLICATE are not \
      changed. If one command merges A into B and another merges B into A, one of them is refused.

      Check both records first, because no command unmerges them. While neither has changed again, an administrator can \
      undo the merge with the command that it prints. Otherwise, 'quartet kv revert --since TIME --by WHO --plan' lists \
      its transactions, one or more in each record's nation, and --operations reverts those that you name.
      """,
    arguments: [ArgumentSpec("DUPLICATE", "The record to deactivate."), ArgumentSpec("SURVIVOR", "The record to keep.")],
    options: DeskWords.writing,
    examples: [.init("quartet patient merge OTHER ID", "Merge the record OTHER into the record ID.")],
    work: { try await $0.merge() })

  private static let release = DeskCommand(
    "release", "Release an NHS, CHI or H&C number whose record was never created",
    discussion: """
      An interrupted registration can leave a number reserved without a patient record. 'quartet encounters check' \
      reports such numbers. The command is refused while an active record has the number. Exit code 1: the number was \
      not reserved.
      """,
    arguments: [ArgumentSpec("NUMBER", "NHS, CHI or H&C number.")], options: DeskWords.reading,
    examples: [.init("quartet patient release 9434765919", "Free the number for another record.")],
    work: { desk in
      let number = try desk.patientNumber(desk.invocation.required(0), called: "NUMBER")
      let timeout = try desk.invocation.timeout()
      let wasTaken = try await desk.reading { () async throws(EncounterError) in
        try await desk.store.allowingEachRead(timeout).releaseClaim(on: number)
      }
      if desk.invocation.isJSON {
        desk.console.json(["released": .bool(wasTaken)])
      } else {
        desk.console.line(wasTaken ? "released" : "no record has this number")
      }
      return wasTaken ? .ok : .no
    })
}

extension EncounterDesk {
  func patientNumber(_ text: String, called name: String) throws(CommandFailure) -> PatientNumber {
    guard text.contains(where: \.isNumber) else {
      throw .usage("\(name) must be a ten-digit NHS, CHI or H&C number. To search by name, use 'quartet patient match'")
    }
    do throws(IdentifierFault) {
      return try PatientNumber(text)
    } catch {
      let fault = error == .date ? "is in the range of Scotland's CHI numbers, but \(error)" : "\(error)"
      throw .usage("\(name) \(fault): give a ten-digit NHS, CHI or H&C number, and check it with the patient")
    }
  }

  fileprivate func print(_ found: PatientsFound) throws(CommandFailure) -> ExitCode {
    for match in found.patients { try noteAccess(to: match.patient) }
    if !found.silent.isEmpty { gaps.noteOmission() }
    if invocation.isJSON {
      console.json([
        "patients": .array(
          found.patients.map {
            .object(present: [
              "patient": .string("Patient/\($0.patient)"), "verified": .bool($0.isVerified),
              "agreement": $0.agreement.map { .integer($0) }, "alerts": $0.alerts.json,
              "differences": .array($0.differences.map { .string($0) }),
              "name": .text(PatientLabel($0.record).name), "birth_date": .text(PatientLabel($0.record).born),
            ])
          }),
        "keyspaces": .array(
          found.revisions.map { ["name": .string($0.nation.description), "revision": .integer($0.revision.rawValue)] }),
        "silent": .array(found.silent.map { .string($0.description) }),
        "former_holders": .array(found.formerHolders.map { .string("Patient/\($0)") }),
      ])
    } else if found.patients.isEmpty {
      console.say(
        "no matching patient was found: check the details. 'quartet patient find' searches by number, "
          + "'quartet patient match' by name and date of birth, and 'quartet patient register' adds a patient")
    } else {
      var table = TextTable(["PATIENT", "KEYSPACE", "VERIFIED", ">MATCHES", "ALERTS", "BORN", "NAME"])
      for match in found.patients {
        table.add([
          match.patient.text, match.patient.home?.description ?? "-", match.isVerified ? "yes" : "no",
          match.agreement.map { "\($0) of 5" } ?? "-", match.alerts.text ?? "-",
          PatientLabel(match.record).born ?? "-", PatientLabel(match.record).name ?? "-",
        ])
      }
      console.write(table.text)
      for match in found.patients where !match.differences.isEmpty {
        console.warn("\(match.patient) may be somebody else: "
          + "the record differs in \(match.differences.joined(separator: ", "))")
      }
      for nation in found.silent {
        let isShown = found.patients.contains { $0.patient.home == nation }
        console.say(
          "'\(nation)' did not answer: other matching patients may be recorded there"
            + (isShown ? ". The records shown for that nation are from an old copy, and may lack new alerts" : ""))
      }
    }
    if !invocation.isJSON {
      for id in found.formerHolders { console.say("this is an old number of \(id), and does not identify that patient") }
    }
    return found.patients.isEmpty ? .no : .ok
  }

  fileprivate func matchPatients() async throws -> ExitCode {
    // This machine's clock may be slow, so that the cluster is asked before a day is refused.
    if let birthDate = invocation.text("--birth-date"), birthDate > "\(try time())",
      let now = try? await clusterTime(.england), birthDate > "\(now)"
    {
      throw CommandFailure.usage("--birth-date is in the future: check the year")
    }
    let demographics = Demographics(
      given: invocation.text("--given"), family: invocation.text("--family"),
      birthDate: invocation.text("--birth-date"), gender: invocation.text("--gender"),
      postcode: invocation.text("--postcode"))
    let timeout = try invocation.timeout()
    let found = try await reading { () async throws(EncounterError) in
      try await store.within(timeout).matchPatients(demographics)
    }
    await warnIfNotRebuilt("patients who match only by their former details may be missing")
    return try print(found)
  }

  fileprivate func merge() async throws -> ExitCode {
    let duplicate = try await subject(R4.Patient.type, "DUPLICATE")
    let survivor = try await resource(R4.Patient.type, invocation.required(1), called: "SURVIVOR")
    let done = try await perform(MergePatients(duplicate, into: survivor))
    report(done, DeskAnswer("patient", done.result, "replaced by \(survivor)"))
    guard !invocation.isJSON else { return .ok }
    // A merge across nations takes several transactions, and the result names only the last.
    if let revision = done.revision, duplicate.home == survivor.home {
      let revert = invocation.revertCommand(for: revision, in: "\(done.nation)")
      console.say("Until either record changes, an administrator can undo this: \(revert) --operations all")
    } else {
      console.say("If this was a mistake, tell an administrator at once, and see 'quartet patient merge --help'")
    }
    return .ok
  }

  fileprivate func registering() throws -> RegisterPatient {
    let nation = try neededNation("the record's home nation")
    switch (invocation.text("--number"), try document("--patient-file", as: R4.Patient.self)) {
    case (let text?, nil):
      let number = try patientNumber(text, called: "--number")
      return RegisterPatient(at: nation, R4.Patient(number, isVerified: invocation.has("--verified"), tracedIn: nation))
    case (nil, let patient?): return RegisterPatient(at: nation, patient)
    default: throw CommandFailure.usage("give --patient-file or --number to identify the patient")
    }
  }
}

extension [PatientAlert] {
  var json: JSONValue { .array(map { .string($0.name) }) }
  var text: String? { isEmpty ? nil : map(\.name).joined(separator: ", ") }
}
