import QuartetBase
import QuartetOperating

/// `quartet cluster verify`
enum VerifyCommand {
  static let spec = CommandSpec(
    "verify", "Check that all replicas hold the same data",
    discussion: """
      Every node recomputes each keyspace's digest from disk, at the same revision. For a node that differs from the \
      majority, the command prints the hash of the first differing key, if it is among the first two million. It also \
      names nodes that detected corruption and were rebuilt. It does not read the Raft log (raft.db), whose \
      entries are checked whenever they are read. Exit code 0: all nodes match; 1: one differs, is corrupt or \
      lacks its files; 75: one did not answer, and the others match.
      """,
    options: [
      OptionSpec("--deep", nil, "Has no effect: every row is always read."),
      OptionSpec("--keyspace", "NAME", "Only this keyspace. Default: all.", .keyspace),
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [.init("quartet cluster verify --keyspace wales", "Compare the replicas of one keyspace.")],
    action: .asynchronous { try await run($0) })

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let (timeout, console) = (try invocation.timeout(), invocation.console)
    return try await invocation.withClient { client, cluster in
      let report = try await VerifyReport.verify(
        invocation.text("--keyspace"), client, cluster, timeout: timeout, say: console.progressReporter())
      let nodes = Set(report.nodes.filter(\.isVerified).map(\.name)).count
      console.progress("verified \(report.keyspaces.count) keyspaces on \(nodes) nodes", isMilestone: true)
      if invocation.isJSON { console.json(report.json) } else { console.write(report.text) }
      return report.exit
    }
  }
}
