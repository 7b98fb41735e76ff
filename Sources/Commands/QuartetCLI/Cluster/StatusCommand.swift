import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import QuartetOperating

/// `quartet cluster status`. `ClusterView` judges the cluster, and this command shows the result.
enum StatusCommand {
  static let spec = CommandSpec(
    "status", "Show write availability, nodes, replicas and fault tolerance",
    discussion: """
      The output begins with the cluster's overall state and what to do next. On a terminal it is shortened to one \
      screen; when piped, it is complete. Exit code 0 if every keyspace accepts writes, 4 if one does not, 69 if no \
      node answers.

      All nodes are queried in parallel, with a one-second timeout. The command waits up to four more seconds for a \
      node that might just be slow, if its answer matters, and up to three seconds for an election to finish. A node \
      that does not answer is shown as unreachable, with the time since its last contact with a leader. The fault \
      tolerance ("Writes survive the loss of") counts a replica only if its leader has heard from it recently, and it \
      is in service, caught up and has disk space.
      """,
    options: [
      OptionSpec("--watch", nil, "Refresh every second until Ctrl-C; with --json, one line each time."),
      OptionSpec("--verbose", nil, "On a terminal, show every warning in full, and the replicas."),
      CommandTree.clusterOption,
    ],
    examples: [.init("quartet cluster status --json", "For scripts; see 'quartet help json'.")],
    action: .asynchronous { try await showStatus($0) })

  private static func showStatus(_ invocation: Invocation) async throws -> ExitCode {
    let console = invocation.console
    let file = try invocation.findCluster()
    let client = try invocation.client(of: file, timeout: .seconds(1))
    defer { client.close() }
    while true {
      // Reread the cluster file on each refresh, because a restarted node may have a new address.
      let cluster = try invocation.findCluster().cluster
      var view = await ClusterView.askUntilSure(client, cluster)
      if let own = try? invocation.credentials()?.context {
        view.ownChain = own.roots.holder(of: own.chain)?.chain.map(\.validity) ?? []
      }
      // Check the keys to which the nations are bound. Skip a `quartet dev` cluster, which is meant to use the public
      // ones and is the only kind with process ids in its file. Also skip unless the caller is a person: a monitor's
      // certificate may lack permission for the check, and each refusal would raise an alert.
      let isPerson = (try? invocation.credentials())?.name.principal.kind == .person
      if isPerson, view.isAnswered, cluster.nodes.allSatisfy({ $0.pid == 0 }) {
        view.keyWarnings = await KeyBindings(client).warnings
      }
      let isBrief = console.outputIsTerminal && !invocation.has("--verbose")
      let text = isBrief ? StatusScreen(view: view).lines.page : view.text
      if !invocation.has("--watch") {
        if invocation.isJSON { console.json(view.json) } else { console.write(text) }
        return view.exit
      }
      if invocation.isJSON {
        console.jsonLine(view.json)
      } else {
        console.clearScreen()
        console.write(text)
      }
      try await Task.sleep(nanoseconds: 1_000_000_000)
    }
  }
}

extension ClusterView {
  /// The exit code of `cluster status`. It says whether callers can write to every keyspace.
  var exit: ExitCode {
    guard isAnswered else { return .unreachable }
    return writesPossible ? .ok : .unavailable
  }
}
