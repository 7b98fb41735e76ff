import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON

extension DeskWords {
  static let purpose: OptionSpec = OptionSpec("--purpose", "TEXT", "Your purpose, for the access log.")
  static let reader: OptionSpec = OptionSpec(
    "--user", "ID", "The reader, for the access log. Default: the current user.")
}

extension PatientCommands {
  /// `quartet patient accesses`
  static let accesses: DeskCommand = DeskCommand(
    "accesses", "List a patient's access log of reads and writes, latest first",
    discussion: """
      It covers all four nations, merged records, and calls that were linked to the patient. The same reader and \
      purpose count once in ten minutes at each server. Queues, boards and full exports are logged under the patient \
      'everybody'.

      'quartet serve' and these commands record their reads. A program that holds the keys can read without a trace.
      """,
    arguments: [ArgumentSpec("PATIENT", "Its id, Patient/ID, or everybody.")],
    options: [DeskWords.limit, DeskWords.maxAge] + DeskWords.reading,
    examples: [.init("quartet patient accesses ID --limit 1000 --json", "For a privacy officer.")],
    work: { try await $0.listAccesses() })
}

extension EncounterDesk {
  /// Notes that the command shows this patient's data.
  func noteAccess(to patient: ResourceID?, near nation: Nation? = nil) throws(CommandFailure) {
    guard let patient else { return }
    accesses.note(try invocation.access(to: .patient(patient, near: nation ?? .england)))
  }

  /// Notes that the command shows a list, unless it has noted a patient.
  func noteList() throws(CommandFailure) {
    guard accesses.waitingCount == 0 else { return }
    let words =
      invocation.command.arguments + ["--nation", "--open", "--dispatch", "--callbacks"].compactMap(invocation.text)
    let nation = words.lazy.compactMap { Nation(String($0.prefix { $0 != "/" })) }.first
    accesses.note(try invocation.access(to: .everybody(nation ?? .england)))
  }

  fileprivate func listAccesses() async throws -> ExitCode {
    let isEverybody = invocation.required(0).lowercased() == Access.everybody
    guard let patient = isEverybody ? ResourceID(Access.everybody) : try await subject(R4.Patient.type, "PATIENT")
    else {
      preconditionFailure("'everybody' is an id")
    }
    let (limit, timeout) = (try limit(), try invocation.timeout())
    let found = try await despiteSilence { try await $0.accesses(to: patient, limit: limit + 1, timeout: timeout) }
    let shown = found.value.prefix(limit)
    if invocation.isJSON {
      console.json([
        "accesses": .array(shown.map(\.json)), "more": .bool(found.value.count > limit), "silent": found.silent.json,
      ])
      return report(silent: found.silent)
    }
    var table = TextTable(["WHEN", "DID", "USER", "BY WAY OF", "WHAT", "WHY"])
    for access in shown {
      let what =
        access.subjects.prefix(1) + (access.subjects.count > 1 ? ["and \(access.subjects.count - 1) more"] : [])
      let why = [
        access.purpose, access.breakGlass.map { "BREAK-GLASS: \($0)" },
        access.isUnchecked ? "restriction unchecked" : nil,
      ]
      let cells = [
        access.agent.user, access.agent.software, what.joined(separator: " "),
        why.compactMap(\.self).joined(separator: "; "),
      ]
      table.add([access.at.shown, access.operation] + cells.map { $0.isEmpty ? "-" : $0 })
    }
    console.write(table.text)
    if found.value.count > limit { console.say("There are earlier ones: give a greater --limit") }
    return report(silent: found.silent)
  }
}

extension RecordedAccess {
  fileprivate var json: JSONValue {
    [
      "at": .string("\(at)"), "operation": .string(operation), "request": .string("\(request)"),
      "patient": .string("Patient/\(patient)"), "keyspace": .string("\(nation)"), "user": .string(agent.user),
      "role": .string(agent.role), "organisation": .string(agent.organisation), "software": .string(agent.software),
      "subjects": .array(subjects.map { .string($0) }), "purpose": purpose.map { .string($0) } ?? .null,
      "break_glass": breakGlass.map { .string($0) } ?? .null, "unchecked": .bool(isUnchecked),
    ]
  }
}

extension Invocation {
  /// Without a key file there are no real patients, and scripts rely on a read that adds no rows.
  var recordsReads: Bool { has("--purpose") || IndexKeyFile.path(in: self) != nil }

  func access(to subject: Access.Subject) throws(CommandFailure) -> Access {
    Access(to: subject, by: try agent(), shown: command.path.joined(separator: " "), purpose: text("--purpose") ?? "")
  }

  /// Stores what a command has noted. The answer is printed already, so a failure only warns.
  func store(_ accesses: AccessLog<some KeyValueStore>) async {
    guard recordsReads else { return }
    do { try await accesses.flush(timeout: .seconds(1)) } catch {
      let message = "this read may not be on record: \(error.message)"
      if isJSON {
        console.say(json: ["warning": "not-recorded", "message": .string(message)])
      } else {
        console.say("warning: \(message)")
      }
    }
  }
}
