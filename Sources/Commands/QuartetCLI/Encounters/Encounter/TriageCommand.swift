import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let triage = DeskCommand(
    "triage", "Save triage answers, a disposition, or both",
    discussion: """
      Saving the first answers sets the encounter's status to in-progress. Saving a disposition (the outcome of \
      triage) sets it to triaged.

      A repeat caller must get at least a callback from a clinician. If --priority is less urgent than that, the \
      command stores the priority of such a callback instead, and says so.

      If the encounter has an open ambulance task or callback that is less urgent than the disposition, it is upgraded \
      too.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--answers", "FILE", "A QuestionnaireResponse; '-' for standard input."),
      OptionSpec(
        "--replacing", "ID",
        "With --answers: the earlier response to replace. --expect-version is then its version."),
      OptionSpec("--disposition", "CODE", "For example Dx06."),
      OptionSpec("--disposition-system", "URI", "Its code system. Default that of NHS Pathways."),
      DeskWords.priority,
      OptionSpec("--advice", "TEXT", "Advice given."),
    ] + DeskWords.writing,
    examples: [
      .init("quartet encounter triage ID --answers answers.json", "Save the questions and answers so far."),
      .init(
        "quartet encounter triage ID --disposition Dx06 --priority primary-care-6h",
        "Record that the patient needs primary care within six hours."),
    ],
    work: { try await $0.triage() })
}

extension EncounterDesk {
  fileprivate func triage() async throws -> ExitCode {
    let disposition = try disposition()
    let encounter = try await resource(R4.Encounter.type, invocation.required(0), called: "ENCOUNTER")
    let answers = try document("--answers", as: R4.QuestionnaireResponse.self)
    guard answers != nil || disposition != nil else {
      throw CommandFailure.usage("give --answers FILE, or --disposition with --priority, or both")
    }
    var setting: SetDisposition?
    if let disposition {
      guard let nation = encounter.home, let priority = try priority(nation) else {
        throw CommandFailure.usage("--priority is needed with --disposition")
      }
      setting = SetDisposition(
        encounter, disposition, priority: priority,
        advice: invocation.text("--advice").map { R4.CarePlan(advice: $0) })
    } else if invocation.text("--priority") != nil || invocation.text("--advice") != nil {
      throw CommandFailure.usage("--priority and --advice can be used only with --disposition")
    }
    var saved: Performed<Arranged>?
    if let answers {
      let replacing = try await resource(R4.QuestionnaireResponse.type, option: "--replacing")
      saved = try await perform(RecordTriage(encounter, answers, replacing: replacing))
    }
    let response = saved?.result.made["response"]
    let responseMembers = response.map { [JSONMember("response", $0.json)] } ?? []
    if let saved, setting == nil {
      report(saved, [JSONMember("encounter", saved.result.encounter.json)] + responseMembers, [response?.id.text ?? ""])
    }
    guard let setting else { return .ok }
    var set = try await perform(setting, step: answers == nil ? nil : "disposition")
    set.warnings = (saved?.warnings ?? []) + set.warnings
    let result = set.result
    let kind = set.warnings.contains { $0.code == .noAmbulance } ? "callback" : "task"
    report(
      set,
      [
        JSONMember("encounter", result.encounter.json), JSONMember("rank", .integer(result.rank)),
        JSONMember("raised", .bool(result.wasRaised)),
        JSONMember("raised_tasks", .array(result.raisedTasks.map(\.json))),
      ] + responseMembers,
      [
        "rank \(result.rank)"
          + (result.wasRaised ? ", raised to a clinician's callback because the patient is a repeat caller" : "")
      ]
        + result.raisedTasks.map { "\(kind) \($0.id) also had its priority raised" })
    return .ok
  }

  /// Parses `--disposition` as an NHS Pathways code. With `--disposition-system`, the code is not validated.
  private func disposition() throws(CommandFailure) -> Coding? {
    guard let code = invocation.text("--disposition")?.trimmed else { return nil }
    if let system = invocation.text("--disposition-system") { return Coding(system: system, code: code) }
    let digits = code.dropFirst(2)
    guard code.lowercased().hasPrefix("dx"), !digits.isEmpty, digits.utf8.allSatisfy({ (0x30...0x39).contains($0) })
    else {
      throw .usage(
        "--disposition takes an NHS Pathways code, such as Dx06; for another code system, add --disposition-system")
    }
    return Coding(system: Vocabulary.pathwaysDisposition, code: "Dx\(digits)")
  }
}
