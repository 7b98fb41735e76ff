import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let list = DeskCommand(
    "list", "List a service's or a patient's encounters",
    discussion: "Choose what to list with one of --open, --changed and --patient.",
    options: [
      OptionSpec("--open", "NATION/ODS", "Encounters that a service has open, oldest first.", .service),
      OptionSpec("--changed", "NATION/ODS", "A service's encounters that began or changed in a period.", .service),
      OptionSpec("--patient", "ID", "Encounters of a patient in all nations, latest first."),
      OptionSpec("--since", "TIME", "With --changed: the start of the period, by the time of recording.", .moment),
      OptionSpec("--before", "TIME", "With --changed: the end of the period. Default now.", .moment),
      DeskWords.limit, DeskWords.at,
    ] + DeskWords.asking,
    examples: [
      .init("quartet encounter list --open england/X26", "List the open encounters of the service X26."),
      .init(
        "quartet encounter list --changed england/RX6 --since 2026-01-10T09:30:00Z",
        "List the calls that the service RX6 must fetch after an outage."),
    ],
    work: { try await $0.list() })
}

extension EncounterDesk {
  fileprivate func list() async throws -> ExitCode {
    let ways = ["--open", "--changed", "--patient"]
    let given = ways.filter { invocation.text($0) != nil }
    guard given.count == 1 else { throw CommandFailure.usage("give one of \(ways.joined(separator: ", "))") }
    for option in ["--since", "--before"] where invocation.has(option) && given[0] != "--changed" {
      throw CommandFailure.usage("\(option) can be used only with --changed")
    }
    let limit = try readLimit()
    let timeout = try invocation.timeout()
    switch given[0] {
    case "--open":
      let service = try neededService("--open", "the service whose encounters to list")
      async let absent = try? store.silentNations(within: min(timeout, .seconds(1)))
      let open = try await store.within(timeout).openEncounters(at: service, limit: limit)
      // `absent` holds the unreachable nations, or nil if no nation answered in time. In that case, treat every nation
      // but the service's own as unreachable.
      let silent = (await absent ?? Nation.allCases).filter { $0 != service.nation }
      listEncounters(try limited(open), silent: silent)
      for nation in silent {
        console.warn(
          "'\(nation)' did not answer or you lack permission to read it, "
            + "so calls transferred from there may be missing or out of date")
      }
      return silent.isEmpty ? .ok : .partly
    case "--changed":
      try await listChanged()
      return .ok
    default:
      let patient = try await resource(R4.Patient.type, try need("--patient", "the patient's id"), called: "--patient")
      let found: PartialAnswer<(calls: [EncounterFound], warnings: [EncounterWarning])> = try await despiteSilence {
        let (calls, warnings): ([EncounterFound], [EncounterWarning]) = try await $0.within(timeout)
          .encountersAndWarnings(
            of: patient, limit: limit)
        // Check that the patient exists, so that a mistyped id does not read as "no calls".
        if calls.isEmpty { _ = try await $0.within(timeout).read(R4.Patient.self, patient, includingHidden: true) }
        return (calls, try await warnings + $0.within(timeout).archiveWarnings(about: calls.map(\.encounter)))
      }
      try noteAccess(to: patient)
      await warnIfNotRebuilt("encounters of merged records, or that name the patient by number, may be missing")
      listEncounters(try limited(found.value.calls), silent: found.silent, warnings: found.value.warnings)
      return report(silent: found.silent)
    }
  }

  private func listChanged() async throws {
    let service: Service = try neededService("--changed", "the service whose encounters to list")
    guard let start = try moment("--since") else {
      throw CommandFailure.usage("--since is needed: specify the start of the period")
    }
    for option in ["--at", "--max-age"] where invocation.has(option) {
      throw CommandFailure.usage("\(option) cannot be used with --changed: leave it out")
    }
    let limit: Int = try readLimit()
    var calls: [EncounterFound] = []
    var warnings: [EncounterWarning] = []
    var cursor: String?
    repeat {
      let page: EncounterFound.Page = try await store.allowingEachRead(invocation.timeout()).changedEncounters(
        at: service, since: start, before: moment("--before"), after: cursor)
      calls += page.encounters
      warnings += page.warnings.filter { !warnings.contains($0) }
      cursor = page.next
    } while cursor != nil && calls.count < limit
    listEncounters(try limited(calls), silent: [], warnings: warnings)
  }

  private func listEncounters(_ found: [EncounterFound], silent: [Nation], warnings: [EncounterWarning] = []) {
    if invocation.isJSON {
      print(
        warning: warnings,
        [
          "encounters": .array(
            found.map {
              [
                "encounter": .string("Encounter/\($0.encounter)"),
                "start": .time($0.start, isKnown: $0.isStartKnown, $0.partialStart),
                "status": .string($0.status.rawValue), "rank": $0.rank.map { .integer($0) } ?? .null,
              ]
            }), "silent": silent.json,
        ])
      return
    }
    var table = TextTable(["ENCOUNTER", "START", "STATUS", ">RANK"])
    for one in found {
      let start = one.start.shown(isKnown: one.isStartKnown, one.partialStart)
      table.add([one.encounter.text, start, one.status.rawValue, one.rank.map { "\($0)" } ?? "-"])
    }
    console.write(table.text)
    show(warnings)
    guard found.isEmpty, silent.isEmpty else { return }
    if invocation.has("--changed") { return reportEmptyList(check: "the service's nation and code, and the period") }
    reportEmptyList(
      check: invocation.has("--patient")
        ? "the patient's id with 'quartet patient find NUMBER'"
        : "the service's nation and code. For calls that have ended, use --patient instead of --open")
  }
}
