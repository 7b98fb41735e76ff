import QuartetAdministration
import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import QuartetRights

/// `quartet fhir adopt`
enum AdoptCommand {
  private typealias Adoption = SourceAdoption

  static let callerOption: OptionSpec = OptionSpec(
    "--as", "CALLER",
    "The caller of the FHIR server whose ids these are: SUPPLIER/service/NAME, SUPPLIER/token/NAME, or 'anonymous' "
      + "without TLS. Needs an administrator.")

  static let command: DeskCommand = DeskCommand(
    "adopt", "Give a caller of the FHIR server the ids of an earlier import",
    discussion: """
      The caller can then update what was imported from SOURCE, as if it had been imported with --as. No resource \
      changes. Repeat the command if it is interrupted. Later imports need --as.

      An id or identifier that the caller already uses for another resource keeps that meaning. Both resources are \
      listed, and the exit code is 75. They are usually duplicates: merge the patients, and mark any other imported \
      copy as entered in error.
      """,
    arguments: [ArgumentSpec("SOURCE", "The import's --source, or the base URL of its bundles' entries.")],
    options: [
      callerOption, OptionSpec("--undo", nil, "Take the ids from the caller again. What it has written stays."),
      RetentionOptions.plan, RetentionOptions.user,
    ] + DeskWords.reading,
    examples: [
      .init("quartet fhir adopt supplier-b --as b/service/feed", "Let this caller update supplier B's history.")
    ],
    work: { try await run($0) })

  private static func run(_ desk: EncounterDesk) async throws -> ExitCode {
    let source: String = desk.invocation.required(0)
    guard ImportOptions.isSourceName(source) else {
      throw CommandFailure.usage("SOURCE must be the import's --source, or a URL without a slash at its end")
    }
    let sender: ResourceSender = try await desk.invocation.sender(named: desk.need("--as", "the caller"))
    guard let system = desk.system else { throw CommandFailure.internal("the keyspace 'system' is not connected") }
    let isPlan: Bool = desk.invocation.has("--plan")
    var adoption: Adoption = try Adoption(
      of: source, by: sender, in: desk.store, as: desk.retentionAgent(), timeout: desk.invocation.timeout())
    adoption.isUndo = desk.invocation.has("--undo")
    let show: (@autoclosure () -> String) -> Void = desk.progressLine()
    let report: Adoption.Report
    do {
      defer { desk.console.clearProgress() }
      report = try await adoption.run(system: system, isPlan: isPlan) { show("\($0.changed + $0.unchanged) ids") }
    } catch {
      var failure: CommandFailure = CommandFailure(error)
      if [.unavailable, .unknown].contains(failure.exit) { failure.message += "; run the command again to finish" }
      throw failure
    }
    let conflicts: [JSONValue] = report.conflicts.map {
      [
        "imported": .string($0.imported), "callers": .string($0.callers),
        "shared": $0.isOfIdentifier ? "identifier" : "id",
      ]
    }
    let json: JSONValue = [
      "source": .string(source), "caller": .string(sender.caller), "plan": .bool(isPlan),
      "undo": .bool(adoption.isUndo), "changed": .integer(report.changed), "unchanged": .integer(report.unchanged),
      "matched_patients": .integer(report.matchedPatients), "conflicts": .array(conflicts),
    ]
    let summary: String =
      "Ids \(isPlan ? "that would be " : "")\(adoption.isUndo ? "taken from" : "given to") \(sender.caller): "
      + "\(report.changed). Unchanged: \(report.unchanged). Conflicts: \(conflicts.count)."
    let matched: String =
      "Patients who share somebody else's record: \(report.matchedPatients). "
      + "Import the patients again with --as, so that the caller's identifiers find them."
    _ = desk.invocation.report(
      json, [summary] + (report.matchedPatients > 0 ? [matched] : []) + lines(of: report.conflicts))
    return conflicts.isEmpty ? .ok : .partly
  }

  private static func lines(of conflicts: [Adoption.Conflict]) -> [String] {
    guard !conflicts.isEmpty else { return [] }
    var table: TextTable = TextTable(["IMPORTED", "THE CALLER'S", "SHARED"])
    for conflict in conflicts {
      table.add([conflict.imported, conflict.callers, conflict.isOfIdentifier ? "identifier" : "id"])
    }
    return table.lines + [
      "What each pair shares still names the caller's resource. Merge duplicate patients, and mark other imported "
        + "duplicates as entered in error. The pairs stay in this list afterwards."
    ]
  }
}

extension Invocation {
  /// Parses the value of `--as`. Refuses a name under which nobody can call the FHIR server, because resources that are
  /// stored under a mistyped name would be duplicated by the real caller.
  func sender(named typed: String) async throws -> ResourceSender {
    let name: String = Self.principalText(typed)
    let usesTLS: Bool = try credentials() != nil
    guard let sender = ResourceSender(caller: name), usesTLS == (Principal(name) != nil) else {
      throw CommandFailure.usage(
        usesTLS
          ? "--as takes SUPPLIER/service/NAME or SUPPLIER/token/NAME, as 'quartet grant' and 'quartet token list' show"
          : "without TLS all callers share one name: use --as anonymous")
    }
    // A caller whose token was revoked has no role, but its adoption must still be undone.
    guard !has("--undo"), let principal = Principal(name) else { return sender }
    let rules: AccessRules
    do { rules = try await controlRows().accessAtServe } catch let error as QuartetError
      where error.code == .unauthorised
    {
      throw EncounterError(.unauthorised, "only an administrator may use --as")
    }
    guard principal.kind != .node, !rules.lacksRole(principal) else {
      throw EncounterError(
        .notFound, "\(principal) has no role: check the name, or first grant it one or create its token")
    }
    return sender
  }
}
