import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetOperating
import QuartetTopology

/// `quartet kv revert`
enum RevertCommand {
  static let spec = CommandSpec(
    "revert", "Put back what some transactions have changed",
    discussion: """
      Shows the plan, and asks on a terminal. Then ordinary transactions put the earlier values back, newest first, while \
      services go on. The plan says how to repeat it. It never touches 'system', and it needs values that are not compacted.

      A transaction is put back whole or not at all. If somebody else has changed one of its keys since, it is listed and \
      left. The deletion of more than 128 keys is put back key by key.

      Operations of the encounter library have a request record. They are only listed, because a stolen key is also that \
      of a working service. So is what a node of the chosen supplier has passed on for another. An operation that \
      you name is removed with its record, so its request could run again. Exit code 1: later changes stand in the way of some transactions.
      """,
    arguments: [ArgumentSpec("PREFIX", "With --prefix: only the transactions with a key that begins so.", .optional)],
    options: [
      OptionSpec("--keyspace", "NAME", "This keyspace alone. Revisions need it. Default: the four nations.", .keyspace),
      OptionSpec("--after", "REVISION", "The last good revision.", .wholeNumber),
      OptionSpec("--through", "REVISION", "The last revision to put back.", .wholeNumber),
    ] + AuditCommand.selectingOptions + [
      OptionSpec("--prefix", nil, "PREFIX is given."),
      OptionSpec("--operations", "NAMES", "Put these listed operations back too, with commas between; or 'all'."),
      OptionSpec("--without-request-record", nil, "Put back only what has no request record. This is the default."),
      OptionSpec("--key-by-key", nil, "Put back the other keys of a transaction of which some have changed since."),
      OptionSpec("--plan", nil, "Show what would change, and change nothing."), OptionSpec("--yes", nil, "Do not ask."),
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet kv revert --by b/service/booking --since 2h --plan", "What a stolen key has done."),
      .init("quartet kv revert --keyspace england --after 412000 --through 412388", "A span of revisions."),
    ],
    action: .asynchronous { try await run($0) })

  private static func selection(_ invocation: Invocation) throws(CommandFailure) -> Revert.Selection {
    var selection = Revert.Selection()
    selection.after = try invocation.integer("--after", in: 0...UInt64.max).map { Revision($0) }
    selection.through = try invocation.integer("--through", in: 1...UInt64.max).map { Revision($0) }
    guard selection.after != nil || invocation.has("--since") else {
      throw .usage("say where to begin: --since TIME, or --keyspace NAME --after REVISION")
    }
    // Otherwise a repeat would also undo what was mended since.
    guard ["--by", "--through", "--until"].contains(where: invocation.has) else {
      throw .usage("say where to end, or whose changes you mean: --through REVISION, --until TIME or --by WHO")
    }
    guard invocation.has("--keyspace") || (selection.after ?? selection.through) == nil else {
      throw .usage("revisions need --keyspace, because each keyspace has its own")
    }
    guard !(invocation.has("--operations") && invocation.has("--without-request-record")) else {
      throw .usage("--operations and --without-request-record contradict each other")
    }
    if AuditCommand.selectingOptions.contains(where: { invocation.has($0.name) }) {
      selection.stamps = try AuditCommand.audit(invocation)
    }
    guard invocation.has("--prefix") == (invocation.argument(0) != nil) else {
      throw .usage("--prefix goes with the beginning of keys, as in --prefix r/Slot/")
    }
    selection.range = invocation.argument(0).map { KeyRange(prefix: Key($0)) } ?? .all
    selection.isKeyByKey = invocation.has("--key-by-key")
    return selection
  }

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    var selection = try selection(invocation)
    let keyspaces = invocation.text("--keyspace").map { [$0] } ?? Nation.allCases.map(\.description)
    guard !keyspaces.contains("system") else {
      throw CommandFailure(
        .notApplied, "systemKeyspace",
        "'system' is never reverted: change members, grants and revocations with their own commands")
    }
    let words = (invocation.text("--operations") ?? "").split(separator: ",").map { String($0).trimmed.lowercased() }
    let named = Set(words.map { Identifier($0)?.hex ?? $0 })
    var unmet = named.subtracting(["all"])
    guard invocation.has("--keyspace") || unmet.allSatisfy({ Identifier($0) != nil }) else {
      throw CommandFailure.usage("--operations takes request ids; and revisions, if you give --keyspace")
    }
    selection.treatment = { rows, isPassedOn in
      let trace = OperationTrace(rows)
      guard trace != nil || isPassedOn else { return .plain }
      let name = if case .request(let id)? = trace { id } else { rows[0].revision.description }
      unmet.remove(name)
      // A claim's operation may have to stay, and a claim that is left over does no harm.
      guard named.contains(name) || (named.contains("all") && trace != .beside) else { return .listed(name) }
      return trace == nil ? .plain : .whole
    }
    let console = invocation.console
    return try await invocation.withClient { client, _ in
      var reverts: [Revert] = []
      for keyspace in keyspaces {
        reverts.append(try await Revert(selection, of: keyspace, client) { console.progress($0, isMilestone: false) })
      }
      console.clearProgress()
      if let name = unmet.min() { throw CommandFailure.usage("no operation \(name) is among the chosen transactions") }
      let report = RevertReport(invocation: invocation)
      report.showPlan(reverts)
      guard !invocation.has("--plan") else { return report.finish(reverts, isDone: false) }
      let keys = reverts.reduce(0) { $0 + $1.plan.keyCount }
      if keys > 0, !invocation.has("--yes") { try Confirmation("This writes \(keys) keys.").obtain(console) }
      for place in reverts.indices {
        do { try await reverts[place].run { console.progress($0, isMilestone: false) } } catch {
          var failure = CommandFailure(error)
          if case let written = reverts.reduce(0, { $0 + $1.written }), written > 0 {
            failure = CommandFailure(
              .partly, failure.code, "\(written) of \(keys) keys are back; then: \(failure.message)")
          }
          failure.message += "\nRepeat the command with the revisions of its plan."
          throw failure
        }
      }
      console.clearProgress()
      return report.finish(reverts, isDone: true)
    }
  }
}
