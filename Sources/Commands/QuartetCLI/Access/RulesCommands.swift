import Glibc
import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetOperating

/// `quartet rules …`
enum RulesCommands {
  static let spec: CommandSpec = CommandSpec(
    "rules", "Keep the access rules in a file that no node can change",
    discussion: """
      A compromised node can forge the cluster's grants. So a FHIR server gives a caller a permission only \
      if both the cluster and its rules file do.

      The master copy lies beside the cluster file: .quartet/cluster.rules.json for .quartet/cluster.json. \
      'quartet cluster init' starts it. Every command that changes roles, grants, tokens, revocations or isolations \
      makes its own change there too, and none adds access without it. 'quartet-deploy rules' copies it to the servers.
      """,
    examples: [.init("quartet rules export", "Review the cluster's rules, and write the master copy.")],
    children: [export, show])

  private static let export: CommandSpec = CommandSpec(
    "export", "Review the cluster's access rules, and save them in the master copy",
    discussion: """
      Use this to create a missing file, and to take in changes that were made on another machine. It lists what it would \
      add and remove, and asks. Without a terminal, run it with --plan, and then with --approve and the code that this prints.

      A node may have forged any line, so approve only changes that you know of. If a line is unknown to you, answer \
      no, and see 'The cluster allows more than the rules file' in RECOVERY.md.
      """,
    options: [
      OptionSpec("--plan", nil, "Show the differences, and change nothing."),
      OptionSpec("--approve", "CODE", "Approve the differences that --plan showed with this code, and no others."),
      OptionSpec("--yes", nil, "Approve any differences unseen, as in a script that sets up a new cluster."),
      CommandTree.timeoutOption,
      CommandTree.clusterOption,
    ],
    examples: [.init("quartet rules export --plan", "Show how the cluster differs from the master copy.")],
    action: .asynchronous { try await runExport($0) })

  private static let show: CommandSpec = CommandSpec(
    "show", "Check a rules file, and list what it allows and revokes",
    discussion: "It needs no running cluster.",
    arguments: [ArgumentSpec("FILE", "The rules file. Default: the master copy.", .optional)],
    options: [CommandTree.clusterOption],
    examples: [.init("quartet rules show", "List the master copy's rules, and its serial number.")],
    action: .blocking { invocation in
      guard let path = try invocation.argument(0) ?? invocation.masterRules()?.path else {
        throw CommandFailure.badData("there is no master copy beside the cluster file: see 'quartet help rules'")
      }
      let rules: ApprovedRules = try MasterRules.read(path)
      let allowed: [String] = rules.metadata.access(beyond: ControlRows())
      let refused: [String] = ControlRows().access(beyond: rules.metadata)
      return invocation.report(
        [
          "file": .string(path), "serial": .integer(rules.serial), "allows": .array(allowed.map { .string($0) }),
          "refuses": .array(refused.map { .string($0) }),
        ], ["'\(path)' has serial \(rules.serial)."] + allowed.map { "Allows \($0)" } + refused.map { "Refuses \($0)" })
    })

  private static func runExport(_ invocation: Invocation) async throws -> ExitCode {
    let found: ClusterDiscovery.Found = try invocation.findCluster()
    guard found.seeds.isEmpty, try invocation.tlsFiles(for: found) != nil else {
      throw CommandFailure.usage("a rules file needs a cluster with TLS, and its cluster.json; see 'quartet help tls'")
    }
    let master: MasterRules = MasterRules(beside: found, console: invocation.console)
    let before: ApprovedRules = master.exists ? try MasterRules.read(master.path) : ApprovedRules()
    let cluster: ControlRows = try await invocation.controlRows()
    let after: ApprovedRules
    do { after = try before.adopting(cluster) } catch {
      throw CommandFailure.badData("the cluster's rules cannot be saved: \(error)")
    }
    // List the differences of what would be saved, so that nothing in it escapes the review.
    let added: [String] = after.metadata.access(beyond: before.metadata)
    let removed: [String] = before.metadata.access(beyond: after.metadata)
    let unconfirmed: [String] = added.filter(before.unconfirmed.contains)
    let unrevoked: [String] = after.metadata.access(revokedBy: before.metadata)
    let lines: [String] =
      added.map { line in
        if unconfirmed.contains(line) { return "Removed here, but not yet in the cluster: \(line)" }
        return unrevoked.contains(line) ? "Undo the revocation of \(line)" : "Add \(line)"
      } + removed.map { "Remove \($0)" }
    if !invocation.isJSON { for line in lines { invocation.console.line(line) } }
    let code: String = Digest(of: after.bytes).short

    let saves: Bool = (!lines.isEmpty || before.serial == 0) && !invocation.has("--plan")
    if saves {
      guard unconfirmed.isEmpty else { throw CommandFailure(.notApplied, "refused", unconfirmedAdvice) }
      if !lines.isEmpty { try confirm(code, invocation) }
      try master.replace(before, with: after)
    }
    let serial: Int = saves ? after.serial : before.serial
    var closing: [String] = lines.isEmpty ? ["The master copy, serial \(serial), allows what the cluster does."] : []
    if !saves, !lines.isEmpty {
      closing = [
        unconfirmed.isEmpty
          ? "To approve this, run 'quartet rules export --approve \(code)'." : "Note: \(unconfirmedAdvice)."
      ]
    }
    if saves, before.serial == 0 {
      closing = [
        "Wrote '\(master.path)'. Next, run 'quartet-deploy servers', and 'quartet-deploy restart' for each FHIR server."
      ]
    }
    return invocation.report(
      [
        "file": .string(master.path), "serial": .integer(serial), "changed": .bool(saves),
        "added": .array(added.map { .string($0) }), "removed": .array(removed.map { .string($0) }),
        "unconfirmed": .array(unconfirmed.map { .string($0) }), "code": .string(code),
      ], closing)
  }

  private static let unconfirmedAdvice: String =
    "the cluster still allows access that was removed while it did not answer, and an export would give that back. "
    + "First repeat the command that removed it"

  private static func confirm(_ code: String, _ invocation: Invocation) throws(CommandFailure) {
    if let approved = invocation.text("--approve") {
      guard approved.trimmed.lowercased() != code else { return }
      throw CommandFailure(
        .notApplied, "conflict",
        "nothing was changed: the code is not that of these differences. Review them with --plan")
    }
    guard !invocation.has("--yes") else { return }
    guard invocation.console.isInteractive, isatty(STDIN_FILENO) == 1, !invocation.isJSON else {
      throw CommandFailure(
        .notApplied, "notConfirmed",
        "nothing was changed: review the differences with --plan, and approve with --approve")
    }
    try ConfirmationPrompt("These lines come from a node. Approve them only if you know of each one.")
      .obtain(invocation.console)
  }
}
