import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetSystem

extension EncounterCommands {
  static let report: DeskCommand = DeskCommand(
    "report", "Report a service's calls of a period, with their times",
    discussion: """
      Prints the count, mean and 90th centile of response times by category, and lists the calls that were closed \
      without a message to a practice. --out gets a row for each task, with all its times. A call belongs to the \
      period in which it began. Exit code 75: calls may be missing, and a warning says why.
      """,
    arguments: [DeskWords.queue],
    options: [
      OptionSpec("--since", "TIME", "The start of the period.", .moment),
      OptionSpec("--before", "TIME", "The end of the period. Default none.", .moment),
      OptionSpec("--out", "FILE", "Write the rows to this CSV file."), DeskWords.purpose, DeskWords.reader,
    ] + DeskWords.reading,
    examples: [
      .init(
        "quartet encounter report england/RX6 --since '10/1/2026 19:00' --out night.csv",
        "Report the calls since the start of the night shift.")
    ],
    work: { try await $0.reportCalls() })
}

extension EncounterDesk {
  fileprivate func reportCalls() async throws -> ExitCode {
    let service: Service = try service(invocation.required(0), called: "NATION/ODS")
    guard let start = try moment("--since") else {
      throw CommandFailure.usage("--since is needed: specify the start of the period")
    }
    let path: String? = invocation.text("--out")
    guard path != "-" else { throw CommandFailure.usage("--out takes a file, because the figures are printed") }
    let file: OutputFile? = try path.map { try OutputFile($0) }
    let timeout: Interval = try invocation.timeout()
    let silent: [Nation] = try await store.silentNations(within: min(timeout, .seconds(1)))
    let found: CallReport = try await store.allowingEachRead(timeout).report(
      of: service, since: start, before: moment("--before"), without: silent.filter { $0 != service.nation })
    try file?.write(found.csv)
    try file?.finish()
    let missing: [Nation] = silent.filter { $0 != service.nation }
    if invocation.isJSON {
      var summary: JSONValue = found.summary
      summary.setMember("silent", to: missing.json)
      print(warning: found.warnings, summary)
    } else {
      printFigures(of: found)
      show(found.warnings)
    }
    return report(silent: missing) == .partly || gaps.hasOmission ? .partly : .ok
  }

  private func printFigures(of report: CallReport) {
    guard report.callCount > 0 else { return reportEmptyList(check: "the service's nation and code, and the period") }
    func text(_ seconds: Int64?) -> String {
      seconds.map { "\($0 / 60) min \($0 % 60 < 10 ? "0" : "")\($0 % 60) s" } ?? "-"
    }
    console.line("calls: \(report.callCount)")
    var table = TextTable(["WORK", "CATEGORY", ">TASKS", ">ANSWERED", ">MEAN", ">90TH CENTILE"])
    for one in report.figures {
      table.add([
        one.work, one.category, "\(one.taskCount)", "\(one.answeredCount)", text(one.meanSeconds),
        text(one.centile90Seconds),
      ])
    }
    console.write(table.text)
    for task in report.impossible {
      console.warn("Task/\(task) was answered before it began to wait, so the figures omit it: correct its times")
    }
    guard !report.untold.isEmpty else { return }
    console.write(
      "\nClosed without a message to a practice. To queue one: quartet encounter correct ID --tell ODS --reason TEXT\n")
    var untold = TextTable(["ENCOUNTER", "START"])
    for row in report.untold { untold.add([row.call.text, row.start.shown]) }
    console.write(untold.text)
  }
}
