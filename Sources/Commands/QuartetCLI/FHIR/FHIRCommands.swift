import QuartetBase
import QuartetEncounters
import QuartetFHIR
import Glibc
import QuartetJSON
import QuartetNetwork
import QuartetClient
import QuartetImport
import Synchronization

/// `quartet fhir import` and `export`.
enum FHIRCommands {
  static let spec = CommandSpec(
    "fhir", "Import and export FHIR R4 resources",
    examples: [
      .init("quartet fhir import day.ndjson", "Report invalid resources and import the rest."),
      .init("quartet fhir export --out all.ndjson", "One resource per line, as stored."),
    ],
    children: [importSpec, exportSpec, AdoptCommand.command.spec])

  private static let importSpec = CommandSpec(
    "import", "Import bundles, single resources or NDJSON files",
    discussion: """
      A file holds one JSON text (a resource, or a Bundle of type transaction, batch, collection, document, message or \
      searchset), or one such text per line (NDJSON), in UTF-8, optionally gzipped. Every resource is \
      validated against the structure of FHIR R4. Invalid ones are reported by file, line, path and reason, and \
      skipped with everything that refers to them. Numbers are stored exactly as written, and extensions are kept. \
      Fields that R4 does not define are refused. Bundle entries are imported independently, whatever the bundle's \
      type.

      Two suppliers can use the same id, so each id is qualified by its source: the system that assigned it. Name the \
      source with --source; a bundle with fullUrl addresses names its own. The original id is stored with the record, \
      so that the next import finds the record, and other commands accept it as SOURCE/ID. If no source is named, a \
      resource keeps its id, but is refused if that id might belong to another supplier's resource. The id of a bundle \
      entry with the method POST is only a placeholder within that bundle. Quartet's own ids are kept, so that an \
      export can be imported again.

      If the system will also write to the FHIR server, use --as instead of --source. The ids and identifiers are then \
      that caller's own, so its writes and these imports update the same resources.

      A patient with a known NHS, CHI or H&C number is matched to that record, unless date of birth, given name, \
      gender or birth order contradict it. Then the patient is refused with the reasons, and so is what refers to the \
      patient. No record ever becomes another person's.

      References are resolved by fullUrl, relative or absolute, with a version, or by a search (Patient?identifier=…), \
      across all the files, in any order.

      Each resource goes to its patient's home nation. For a new patient, a tag of system \
      https://quartet.example/CodeSystem/home decides, or else the number (CHI: Scotland; H&C: Northern Ireland; NHS: \
      England, or Wales with --nation wales). The fallbacks are the bundle's other resources, then --nation, then \
      England with a warning.

      The same resource imported twice is stored once. Repeat the command to resume an interrupted import. A stored \
      resource with different content is not changed unless --replace is given.

      Exit code 0: all imported; 75: some were refused and are listed; 2 to 4 and above: it could not start or finish, \
      and can be repeated.
      """,
    arguments: [ArgumentSpec("FILE", "A file, or '-' for standard input. At least one.", .any)],
    options: [
      OptionSpec(
        "--source", "NAME[,NAME…]",
        "The source of the ids: a name of your choice or the address of a server. One for all files, or one for each."),
      AdoptCommand.callerOption,
      OptionSpec("--nation", "NATION", "The nation for resources with no known home.", .nation),
      OptionSpec("--id-table", "FILE", "Write a CSV file with each resource's id in its source, and its stored id."),
      OptionSpec("--replace", nil, "Update previously imported resources that differ."),
      OptionSpec(
        "--strict", nil, "Refuse invalid identifiers (check digits, ranges) instead of warning."),
      OptionSpec("--unknown-types", nil, "Accept resource types outside R4, with minimal validation."),
      OptionSpec("--from-start", nil, "Start from the beginning instead of resuming."),
      OptionSpec(
        "--in-flight", "N", "Concurrent transactions. Default 8; more are faster, but delay live calls.", .wholeNumber),
      IndexKeyFile.option,
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet fhir import day.ndjson", "Import a file that 'quartet generate' wrote."),
      .init("quartet fhir import a/*.ndjson --source supplier-a", "All files of one supplier."),
      .init("quartet fhir import a.ndjson b.ndjson --source a,b", "Files of two suppliers."),
      .init("quartet fhir import history.ndjson --as b/service/feed", "A history that this caller will update over FHIR."),
      .init("quartet fhir import - --json < bundle.json", "The report as JSON."),
    ],
    action: .asynchronous { try await runImport($0) })

  private static let exportSpec = CommandSpec(
    "export", "Export resources as stored, one per line",
    discussion: """
      Each nation's keyspace is exported at one revision, which is reported on standard error. Resources entered in \
      error are included. What was imported comes out as it went in, with its references resolved. Each resource \
      has its version, time and home nation in meta.

      An export needs a quorum, unless --max-age is given. Then each keyspace comes from one node's own state, and the \
      report names the node and says how old that state was when its export began. Newer writes are missing.
      """,
    options: [
      OptionSpec("--type", "TYPE[,TYPE…]", "Only these types. Default all."),
      OptionSpec("--nation", "NATION", "Only this nation's keyspace. Default all four.", .nation),
      OptionSpec("--patient", "ID", "Only this person's whole record, with merged records; ID or SOURCE/ID."),
      OptionSpec("--encounter", "ID", "Only this Encounter and what refers to it; ID or SOURCE/ID."),
      OptionSpec("--revision", "REV", "Export at this revision. Needs --nation, as revisions are per keyspace.", .wholeNumber),
      OptionSpec("--max-age", "TIME", "Allow a stale read from one node, up to this age. Needs no quorum.", .duration),
      OptionSpec("--node", "NAME", "With --max-age: ask this node only."),
      OptionSpec("--out", "FILE", "The output file. Default standard output."), DeskWords.purpose, DeskWords.reader,
      IndexKeyFile.option,
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet fhir export --out all.ndjson", "Export all four nations to a file."),
      .init("quartet fhir export --type Patient,Encounter --nation wales",
        "Print the patients and encounters of Wales."),
      .init("quartet fhir export --max-age 30d --node wales-1 --out all.ndjson",
        "Export one node's copy of the data, without a quorum."),
    ],
    action: .asynchronous { try await FHIRExport($0).run() })

  // MARK: Import

  private static func runImport(_ invocation: Invocation) async throws -> ExitCode {
    let words = invocation.command.arguments
    guard !words.isEmpty else { throw CommandFailure.usage("give at least one FILE, or '-' for standard input") }
    guard words.count(where: { $0 == "-" }) <= 1 else { throw CommandFailure.usage("'-' can be given once") }
    var options = ImportOptions()
    options.nation = try nation(invocation)
    options.sources = try sources(invocation, files: words.count)
    options.replaces = invocation.has("--replace")
    options.isStrict = invocation.has("--strict")
    options.takesUnknownTypes = invocation.has("--unknown-types")
    options.isFromStart = invocation.has("--from-start")
    options.inFlightMax = try invocation.integer("--in-flight", in: 1...512) ?? options.inFlightMax
    options.timeout = try invocation.interval("--timeout") ?? options.timeout
    if let caller = invocation.text("--as") {
      guard options.sources.isEmpty else { throw CommandFailure.usage("give either --as or --source") }
      options.caller = try await invocation.sender(named: caller).caller
    }
    let hasRetried = Atomic(false)
    options.onRetry = { [console = invocation.console, patience = options.patience] reason in
      guard !hasRetried.exchange(true, ordering: .relaxed) else { return }
      console.say("retrying for up to \(Quantities.text(seconds: patience.milliseconds / 1_000)), because \(reason)")
    }
    let chosen = options
    let files = words.map { ImportFile($0) }
    // A file that is not there is found before the first is begun.
    try invocation.advising("Give JSON or NDJSON files, such as DIR/*.ndjson, or '-' for standard input") {
      for file in files { try file.check() }
    }
    let table: IDTable? = try invocation.text("--id-table").map { try IDTable(at: $0) }
    let begun = Clock.now()
    let console = invocation.console
    let report = try await invocation.withClient { client, cluster in
      let keys = try IndexKeyFile(invocation, cluster: cluster, usesTLS: client.usesTLS)
      let meter = ProgressMeter(console)
      let warning = SealWarning(keys, cluster: cluster, invocation)
      let store = StoreContext(client, secrets: keys.keys).guarded(by: warning)
      var importer = Importer(
        encounters: store, system: client.keyspace("system"), options: chosen, agent: agent,
        clock: now,
        onRefusal: { refusal in
          if !invocation.isJSON { for line in refusal.lines { meter.say(line) } }
        },
        onProgress: { meter.show($0) })
      do {
        try await importer.run(files)
      } catch {
        meter.end()
        let stopped = importer.report.stored + importer.report.storedBefore
        let isRefused = [EncounterError.Code.conflict, .unauthorised].map(\.name).contains(CommandFailure(error).code)
        if !invocation.isJSON, stopped > 0 || !isRefused {
          console.say("stopped after importing \(stopped) resources: repeat the command to resume")
        }
        throw error
      }
      meter.end()
      try table?.write(idsOf: importer)
      return importer.report
    }
    let took = Clock.now() - begun
    if invocation.isJSON {
      console.json(report.json(took: took))
    } else {
      for warning in report.warned { for line in warning.lines { console.warn(line) } }
      console.write(report.text(took: took))
    }
    return report.isAllIn ? .ok : .partly
  }

  private static var agent: Agent {
    let user = getenv("USER").map { String(cString: $0) } ?? "uid \(getuid())"
    return Agent(
      user: String(user.prefix(64)), role: "import", organisation: "", software: "quartet \(Versions.program)")
  }

  @Sendable static func now() -> Instant {
    let now = Clock.wall()
    guard let instant = Instant(milliseconds: now.milliseconds) else {
      preconditionFailure("this machine's clock stands at \(now.milliseconds) ms since 1970")
    }
    return instant
  }

  static func nation(_ invocation: Invocation) throws(CommandFailure) -> Nation? {
    guard let text = invocation.text("--nation") else { return nil }
    guard let nation = Nation(text) else {
      throw .usage("--nation takes \(Nation.allCases.map(\.description).joined(separator: ", "))")
    }
    return nation
  }

  private static func sources(_ invocation: Invocation, files: Int) throws(CommandFailure) -> [String] {
    guard let text = invocation.text("--source") else { return [] }
    let names = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    guard names.allSatisfy(ImportOptions.isSourceName) else {
      throw .usage("--source takes a name of letters, digits, '-' and '.' that is not a nation or resource type, or a URL without a slash at its end"
      )
    }
    guard names.count == 1 || names.count == files else {
      throw .usage("--source names \(names.count) sources for \(files) files: give one for all, or one for each")
    }
    return names
  }
}

/// Shows how an import goes, not more often than can be read.
private final class ProgressMeter {
  private let console: Console
  private var last = Moment.zero
  private var begun = Clock.now()
  private var isShown = false

  init(_ console: Console) { self.console = console }

  func show(_ report: ImportReport) {
    let now = Clock.now()
    guard now - last > .milliseconds(250) else { return }
    last = now
    let rate = Int64(report.stored) * 1_000 / max((now - begun).milliseconds, 1)
    let refused = report.refused > 0 ? ", \(report.refused) refused" : ""
    let text = report.stored == 0 ? "\(report.read) lines and entries read" : "\(report.stored) resources imported, \(rate) per second"
    console.progress(text + refused, isMilestone: false)
    isShown = true
  }

  /// A line of its own, whatever is shown.
  func say(_ text: String) {
    if isShown { console.clearProgress() }
    console.say(text)
    isShown = false
  }

  func end() { if isShown { console.clearProgress() } }
}
