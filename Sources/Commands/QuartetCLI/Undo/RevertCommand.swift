import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetOperating
import QuartetTopology

/// `quartet kv revert`
enum RevertCommand {
  static let spec = CommandSpec(
    "revert", "Undo selected transactions",
    discussion: """
      Shows the plan and, on a terminal, asks for confirmation. Then it writes the earlier values back, undoing the \
      newest transaction first, while services keep running. The plan includes the options that repeat the same \
      revert. It cannot revert the keyspace 'system', or changes whose earlier values have been compacted away.

      A transaction is reverted entirely or not at all. If somebody else has changed one of its keys since, it is \
      listed and skipped. As an exception, a deletion of more than 128 keys is reverted key by key.

      Two kinds of transaction are listed but not reverted, unless you name them in --operations. The first is \
      encounter operations, such as a booking: the legitimate service uses the same key as a thief, so they could be \
      real work. The second is writes that the nodes of the supplier in --by only forwarded for other callers.

      Reverting an operation also deletes its request record, so a retry of that request would run again. Exit code 1: \
      later changes conflict with some transactions.
      """,
    arguments: [ArgumentSpec("PREFIX", "With --prefix: only transactions with a key under this prefix.", .optional)],
    options: [
      OptionSpec("--keyspace", "NAME", "Only this keyspace. Revisions need it. Default: the four nations.", .keyspace),
      OptionSpec("--after", "REVISION", "The last good revision.", .wholeNumber),
      OptionSpec("--through", "REVISION", "The last revision to revert.", .wholeNumber),
    ] + AuditCommand.selectingOptions + [
      OptionSpec("--prefix", nil, "Filter by PREFIX."),
      OptionSpec("--operations", "NAMES", "Also revert these listed operations, comma-separated, or 'all'."),
      OptionSpec("--without-request-record", nil, "Revert only what has no request record. This is the default."),
      OptionSpec(
        "--key-by-key", nil,
        "If some of a transaction's keys have changed since, revert the rest instead of skipping the transaction."),
      OptionSpec("--plan", nil, "Show what would change, and change nothing."),
      OptionSpec("--yes", nil, "Do not ask for confirmation."),
      OptionSpec("--index-keys", "FILE", "With these keys the plan says what encrypted operations did."),
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init(
        "quartet kv revert --by b/service/booking --since 2h --plan",
        "Preview reverting what this service wrote in the last two hours."),
      .init(
        "quartet kv revert --keyspace england --after 412000 --through 412388", "Revert the revisions 412001 to 412388."
      ),
    ],
    action: .asynchronous { try await run($0) })

  /// The batch size for reading operations. It is small, because one operation's values may take megabytes.
  private static let operationsReadAtOnce = 32

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    var selection = try selection(invocation)
    let keyspaces = try keyspaces(invocation)
    var operations = try OperationsToRevert(invocation)
    selection.treatment = { rows, isPassedOn in
      operations.treatment(of: rows, isPassedOn: isPassedOn)
    }

    return try await invocation.withClient { client, _ in
      var reverts = try await plan(selection, in: keyspaces, client, invocation.console)
      if let name = operations.unseen.min() {
        throw CommandFailure.usage("operation \(name) was not found in the selected transactions")
      }

      var report = RevertReport(invocation: invocation)
      for revert in reverts {
        report.accounts[revert.keyspace] = try await accounts(of: revert, invocation)
      }
      report.showPlan(reverts)
      if invocation.has("--plan") { return report.finish(reverts, isDone: false) }

      try await carryOut(&reverts, invocation)
      return report.finish(reverts, isDone: true)
    }
  }

  private static func plan(
    _ selection: TransactionReverter.Selection, in keyspaces: [String], _ client: QuartetClient,
    _ console: Console
  ) async throws -> [TransactionReverter] {
    var reverts: [TransactionReverter] = []
    for keyspace in keyspaces {
      let revert = try await TransactionReverter(selection, of: keyspace, client) {
        console.progress($0, isMilestone: false)
      }
      reverts.append(revert)
    }
    console.clearProgress()
    return reverts
  }

  /// Reads the rows of each encounter operation in the plan, and returns a description of each, by revision.
  private static func accounts(of revert: TransactionReverter, _ invocation: Invocation) async throws -> [Revision:
    OperationSummary]
  {
    let (console, cipher) = (invocation.console, try invocation.cipher(of: revert.keyspace))
    let plan = revert.plan
    let units = plan.operations + plan.undone + plan.conflicts.map(\.unit)
    let operations = units.filter { OperationSummary.mayApply(to: $0.keys) }

    var accounts: [Revision: OperationSummary] = [:]
    for start in stride(from: 0, to: operations.count, by: operationsReadAtOnce) {
      console.progress("\(revert.keyspace): operation \(start) of \(operations.count)", isMilestone: false)
      let batch = Array(operations[start...].prefix(operationsReadAtOnce))
      let rows = try await revert.rows(of: batch)
      let earlier = try await revert.earlierValues(of: batch, where: OperationSummary.needsEarlierValue(of:))
      for (place, unit) in batch.enumerated() {
        accounts[unit.revision] = OperationSummary(rows[place], earlier: earlier[place], cipher: cipher)
      }
    }
    console.clearProgress()
    return accounts
  }

  private static func carryOut(_ reverts: inout [TransactionReverter], _ invocation: Invocation) async throws {
    let console = invocation.console
    let planned = reverts.reduce(0) { $0 + $1.plan.keyCount }
    let needsConfirmation = planned > 0 && !invocation.has("--yes")
    if needsConfirmation { try ConfirmationPrompt("This reverts \(planned) keys.").obtain(console) }

    do {
      for place in reverts.indices {
        try await reverts[place].run { console.progress($0, isMilestone: false) }
      }
    } catch {
      let written = reverts.reduce(0) { $0 + $1.written }
      throw failure(error, written: written, of: planned)
    }
    console.clearProgress()
  }

  /// Converts an error to a failure that says how many keys were reverted, and how to resume.
  private static func failure(_ error: any Error, written: Int, of planned: Int) -> CommandFailure {
    var failure = CommandFailure(error)
    if written > 0 {
      let message = "\(written) of \(planned) keys were reverted before this error: \(failure.message)"
      failure = CommandFailure(.partly, failure.code, message)
    }
    failure.message += "\nTo resume, repeat the command with the --after and --through revisions that it printed."
    return failure
  }

  // MARK: Options

  private static func selection(_ invocation: Invocation) throws(CommandFailure) -> TransactionReverter.Selection {
    var selection = TransactionReverter.Selection()
    selection.after = try invocation.integer("--after", in: 0...UInt64.max).map { Revision($0) }
    selection.through = try invocation.integer("--through", in: 1...UInt64.max).map { Revision($0) }
    try checkLimits(of: selection, invocation)

    let isContradictory = invocation.has("--operations") && invocation.has("--without-request-record")
    if isContradictory {
      throw .usage("--operations and --without-request-record cannot be used together")
    }

    let selectsByStamps = AuditCommand.selectingOptions.contains { invocation.has($0.name) }
    if selectsByStamps { selection.stamps = try AuditCommand.audit(invocation) }

    selection.range = try range(invocation)
    selection.isKeyByKey = invocation.has("--key-by-key")
    return selection
  }

  private static func checkLimits(
    of selection: TransactionReverter.Selection, _ invocation: Invocation
  ) throws(CommandFailure) {
    let hasStart = selection.after != nil || invocation.has("--since")
    guard hasStart else {
      throw .usage("specify the start of the changes to revert: --since TIME, or --keyspace NAME --after REVISION")
    }

    // The selection must be limited by an end (`--through`, `--until`) or by a writer (`--by`). Otherwise it would
    // cover every write up to the present, and a second run would also revert the repairs made since the first.
    let hasEnd = invocation.has("--through") || invocation.has("--until")
    guard hasEnd || invocation.has("--by") else {
      throw .usage(
        "specify the end of the changes to revert, or their writer: --through REVISION, --until TIME or --by WHO")
    }

    let namesRevision = selection.after != nil || selection.through != nil
    if namesRevision, !invocation.has("--keyspace") {
      throw .usage("--after and --through need --keyspace, because each keyspace has its own revisions")
    }
  }

  private static func range(_ invocation: Invocation) throws(CommandFailure) -> KeyRange {
    switch (invocation.has("--prefix"), invocation.argument(0)) {
    case (true, let prefix?): return KeyRange(prefix: Key(prefix))
    case (false, nil): return .all
    default: throw .usage("--prefix and a key prefix must be given together, as in --prefix r/Slot/")
    }
  }

  private static func keyspaces(_ invocation: Invocation) throws(CommandFailure) -> [String] {
    guard let name = invocation.text("--keyspace") else { return Nation.allCases.map(\.description) }
    guard name != "system" else {
      throw CommandFailure(
        .notApplied, "systemKeyspace",
        "the keyspace 'system' cannot be reverted: change members, grants and revocations with their own commands")
    }
    return [name]
  }
}
