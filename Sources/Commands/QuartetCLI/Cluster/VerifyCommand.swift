import QuartetBase
import QuartetNetwork
import QuartetOperating
import Synchronization

/// `quartet cluster verify`
enum VerifyCommand {
  static let spec = CommandSpec(
    "verify", "Compare what the nodes hold",
    discussion: """
      Fixes a revision of each keyspace and has every node recompute the digest of its rows as of it, slice by slice, from \
      the rows as they stand on its disk. The majority is right. For a node that differs it prints the first differing \
      key's hash. A node that found damage by itself and was rebuilt is named too. Exit code 0 only if every node was asked and all are equal; 1 if one differs or is damaged; \
      75 if all that answered are equal but one did not answer.
      """,
    options: [
      OptionSpec("--deep", nil, "Accepted and without effect: every row is read in any case."),
      OptionSpec("--keyspace", "NAME", "This keyspace alone. Default: all.", .keyspace),
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [.init("quartet cluster verify --keyspace wales", "One keyspace.")],
    action: .asynchronous { try await run($0) })

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let (timeout, console) = (try invocation.timeout(), invocation.console)
    return try await invocation.withClient { client, cluster in
      let lastLogged = Mutex(Clock.now())
      let report = try await VerifyReport.verify(invocation.text("--keyspace"), client, cluster, timeout: timeout) {
        text in
        // A log gets a line every ten seconds.
        let isLogged = lastLogged.withLock { last in
          guard !console.isInteractive, Clock.now() - last >= .seconds(10) else { return false }
          last = Clock.now()
          return true
        }
        console.progress(text, isMilestone: isLogged)
      }
      let nodes = Set(report.nodes.filter(\.isVerified).map(\.name)).count
      console.progress("verified \(report.keyspaces.count) keyspaces on \(nodes) nodes", isMilestone: true)
      if invocation.isJSON { console.json(report.json) } else { console.write(report.text) }
      return report.exit
    }
  }
}
