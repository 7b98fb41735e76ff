import QuartetSynthetic
import QuartetBase
import Glibc
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetSystem
import QuartetTopology

/// `quartet dev`, `dev kill`, `dev restart` and `dev stop`.
enum DevCommands {
  static let spec = CommandSpec(
    "dev", "Run a local cluster with synthetic encounters",
    discussion: """
      Starts the nodes as child processes on loopback, bootstraps the cluster, waits until every keyspace serves and \
      loads encounters (each six FHIR resources, about 8 KB, in its patient's nation). Once some are loaded, it prints \
      the addresses and a tour to try; with --encounters or --json it first loads them all. It runs until Ctrl-C. A \
      node that dies is reported and the others keep running.

      Data, settings and logs are kept in one directory, so the next 'quartet dev' reuses them. Each node uses four \
      consecutive ports: for clients, for peers, for HTTP, and for a 'quartet serve' with FHIR and the dispatch board. \
      The first node's ports start at --base-port, and each further node's are 10 higher.
      """,
    arguments: [
      ArgumentSpec(
        "ACTION", "Omit to start a cluster. From another shell: 'kill NODE', 'restart NODE' or 'stop'.",
        .optional),
      ArgumentSpec("NODE", "With kill and restart: which node.", .optional),
    ],
    options: [
      OptionSpec("--data", "DIR", "Where data, settings, logs and cluster.json are kept. Default .quartet."),
      OptionSpec("--base-port", "PORT", "The first node's client port. Default 7400.", .wholeNumber),
      OptionSpec("--nodes", "5|7", "How many nodes. Default 5.", .word(["5", "7"])),
      OptionSpec("--encounters", "N", "The total number of encounters. Default 1000.", .wholeNumber),
      OptionSpec("--calls", "N", "Simulate N calls a minute, to watch on the board.", .wholeNumber),
      OptionSpec("--fresh", nil, "First remove what an earlier 'quartet dev' made in the directory, and only that."),
      NodeCommand.powerLoss,
      OptionSpec("--topology", "FILE", "Run the nodes of this topology file."),
      OptionSpec("--tls", nil, "Use TLS, with certificates generated in DIR/tls. --fresh keeps their keys."),
      OptionSpec("--backup", "REPO", "Two nodes write backups there. The private key is left as DIR/backup.key."),
      OptionSpec("--restored", "DIR", "Start from the output of 'quartet restore', with TLS if its cluster had that."),
      OptionSpec(
        "--etcd-keyspace", "NATION", "Serve this nation's keyspace at /v3 too, for etcd's clients such as Patroni.",
        .word(Nation.allCases.map(\.description))),
      OptionSpec("--encrypt", nil, "Encrypt the encounters with a publicly known key, or that of --index-keys."),
      ServeCommand.guardOption,
      IndexKeyFile.option,
      OptionSpec("--supplier", "NAME", "With kill and restart: all nodes of this supplier."),
      OptionSpec("--cluster", "FILE", "With kill, restart and stop: the cluster.json of the target cluster."),
    ],
    examples: [
      .init("quartet dev", "Five nodes, three suppliers, 1000 encounters."),
      .init("quartet dev --nodes 7 --fresh --encounters 0", "A new, empty cluster of seven nodes and four suppliers."),
      .init("quartet dev kill --supplier B", "Kill a supplier's nodes and servers with SIGKILL. Reads and writes continue."),
      .init("quartet dev restart wales-1", "Restart a node, from another shell."),
      .init("quartet dev stop", "The same as Ctrl-C."),
    ],
    action: .blocking { invocation in
      switch (invocation.argument(0), invocation.argument(1), invocation.has("--supplier")) {
      case (nil, nil, false): try run(invocation)
      case (let action?, nil, false) where ["kill", "restart"].contains(action):
        throw CommandFailure.usage("'quartet dev \(action)' needs a NODE or --supplier NAME")
      case ("kill", _, _): try DevRemote(invocation).killNodes()
      case ("restart", _, _): try DevRemote(invocation).restart()
      case ("stop", nil, false): try DevRemote(invocation).stop()
      default:
        throw CommandFailure.usage("the action must be 'stop', 'kill' or 'restart'. Only the last two take NODE or --supplier NAME"
          + ". The action comes first, as in 'quartet dev kill wales-1'")
      }
    })

  /// As the user called it, for commands to copy.
  static var invokedName: String {
    let name = CommandLine.arguments.first ?? "quartet"
    return name.isEmpty ? "quartet" : name
  }

  /// What a command needs to find this cluster from the working directory.
  static func clusterWords(_ layout: DevLayout) -> String {
    let isFound = (try? LocalFiles.absolute(".quartet")) == layout.directory
    return isFound ? "" : " --cluster \(layout.clusterFile)"
  }

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    if invocation.has("--cluster") { throw CommandFailure.usage("--cluster is only for kill, restart and stop; to start a cluster elsewhere, use --data") }
    try invocation.engine.allowDrill(invocation.has("--power-loss-vfs") ? "--power-loss-vfs" : nil)
    let plan = try DevPlan(invocation)
    let executable = try ProcessTable.ownExecutable()
    try prepare(plan, invocation.console)
    // Before any thread is made, so that all inherit the mask and the signals wait for the one that asks for them.
    var signals = Signals.heard(among: [SIGINT, SIGTERM, SIGHUP, SIGCHLD])
    signals.block()
    Signals.ignore(SIGPIPE)
    let queue = BlockingQueue<DevCluster.Event>()
    let listener = try DevSocket.listen(plan.layout.socket)
    defer { unlink(plan.layout.socket) }
    _ = try WorkerThread(name: "signals") { [signals] in while queue.put(.signal(signals.wait())) {} }
    _ = try WorkerThread(name: "requests") {
      while true {
        if let (connection, request) = DevSocket.accept(listener) {
          queue.put(.request(request, connection: connection))
        }
      }
    }
    let cluster = DevCluster(plan, executable: executable, console: invocation.console, queue: queue) { summary, file in
      announce(summary, file, plan, invocation)
    }
    return try cluster.run()
  }

  // MARK: Before the start

  private static func prepare(_ plan: DevPlan, _ console: Console) throws {
    let layout = plan.layout
    if DevSocket.isAnswering(layout.socket) {
      throw CommandFailure(
        .notApplied, "alreadyRunning",
        "'quartet dev' is already running in '\(layout.directory)'; "
          + "stop it with 'quartet dev stop\(clusterWords(layout))'")
    }
    try layout.requireOwnFiles(for: plan.topology.cluster.nodes.map(\.id.name))
    let previous = (try? LocalFiles.contents(of: layout.clusterFile)).flatMap { try? ClusterFile(parsing: $0) }
    for node in previous?.nodes ?? [] where ProcessTable.isNode(node.pid, configuration: layout.settings(node.name)) {
      throw CommandFailure(
        .notApplied, "alreadyRunning",
        "node \(node.name) of an earlier run is still running (process \(node.pid)); stop it with "
          + "'quartet dev stop\(clusterWords(layout))'")
    }
    try LocalFiles.makeDirectory(layout.directory)
    if plan.isFresh {
      let removed = try layout.removeAll()
      if !removed.isEmpty { console.say("removed the data of \(removed.joined(separator: ", "))") }
    } else if let previous {
      try checkSame(previous, plan)
    }
    try checkPorts(plan.topology.cluster)
    try plan.backups.prepare(for: plan.topology.cluster.nodes)
    if let repository = plan.backups.repository { console.say("backups go to \(repository); their key is \(plan.backups.key)") }
    try plan.certificates?.issue(for: plan.topology.cluster.nodes)
    for node in plan.topology.cluster.nodes {
      guard var settings = plan.topology.nodeSettings(of: node.id) else {
        preconditionFailure("a topology without its own node \(node.id)")
      }
      settings += plan.certificates?.settings(of: node) ?? ""
      settings += plan.backups.settings(of: node, among: plan.topology.cluster.nodes)
      try LocalFiles.replace(layout.settings(node.id.name), with: Array(settings.utf8))
    }
  }

  /// A founded cluster keeps its nodes' names and addresses for ever.
  private static func checkSame(_ previous: ClusterFile, _ plan: DevPlan) throws(CommandFailure) {
    var before = ClusterFile(nodes: previous.nodes)
    for position in before.nodes.indices { (before.nodes[position].pid, before.nodes[position].serve) = (0, nil) }
    guard before != ClusterFile(plan.topology.cluster) else { return }
    let ports = previous.nodes.first?.client ?? ""
    throw .usage(
      "'\(plan.layout.directory)' holds a cluster with different nodes or addresses "
        + "(\(previous.nodes.count) nodes from "
        + "\(ports)): start it with its original options, choose another --data, or remove it with --fresh")
  }

  private static func checkPorts(_ cluster: ClusterDescription) throws(CommandFailure) {
    var busy: [String] = []
    for node in cluster.nodes {
      for address in [node.clientAddress, node.peerAddress, node.httpAddress] {
        guard let code = TCPProbe.refusalToListen(address) else { continue }
        let holder = TCPProbe.holder(of: address).map { ", held by process \($0.pid) (\($0.name))" } ?? ""
        busy.append("\(address) of \(node.id): \(SystemText.error(code))\(holder)")
      }
    }
    guard !busy.isEmpty else { return }
    throw CommandFailure(
      .notApplied, "portBusy",
      "cannot listen at \(busy.joined(separator: "\nnor at "))\nChoose other ports with --base-port")
  }

  // MARK: When it serves

  private static func announce(
    _ summary: DevStartup.Summary, _ file: ClusterFile, _ plan: DevPlan, _ invocation: Invocation
  ) {
    if invocation.isJSON {
      var document = file.json
      document.setMember("cluster_file", to: .string(plan.layout.clusterFile))
      document.setMember("encounters", to: .integer(summary.encounters))
      document.setMember("keyspaces", to: .array(summary.keyspaces.map { .string($0) }))
      document.setMember("token", to: summary.token.map { .string($0) })
      document.setMember("took_ms", to: .integer(summary.took.milliseconds))
      invocation.console.json(document)
    } else {
      invocation.console.write(
        page(summary, file, plan.layout, program: invokedName, indexKeys: plan.indexKeysFile, hasCalls: plan.callsPerMinute > 0))
    }
  }

  static func page(
    _ summary: DevStartup.Summary, _ file: ClusterFile, _ layout: DevLayout, program: String, indexKeys: String?, hasCalls: Bool = false
  ) -> String {
    var table = TextTable(["NODE", "NATION", "SUPPLIER", ">PID", "CLIENT", "PEER", "HTTP"])
    for node in file.nodes {
      table.add([
        node.name, node.nation, node.supplier, node.pid == 0 ? "-" : "\(node.pid)", node.client, node.peer, node.http,
      ])
    }
    let loading = summary.encounters < summary.wanted ? " of \(summary.wanted) encounters; the rest is being loaded" : " encounters"
    var lines = [""] + table.lines
    lines += [
      "", "Serving after \(Quantities.text(summary.took)), with \(summary.encounters)\(loading).",
      "Data and logs are in \(layout.directory). Ctrl-C stops the cluster.",
    ]
    let name = DevTour.quoted(program.split(separator: "/").last.map(String.init) ?? program)
    let tour = DevTour(cluster: file, encounters: summary.encounters, program: name)
    if let server = tour.survivingServer {
      let service = hasCalls ? DevCalls.serviceCode : SyntheticEncounters.receivingService(of: .england)
      lines += ["", "The cluster page: http://\(server)/cluster"]
      lines += ["The dispatch board: http://\(server)/board#england/\(service)", "FHIR: http://\(server)/fhir/R4/metadata"]
      if let token = summary.token {
        lines.append("Sign in with this token, which lasts a day: \(token)")
      } else if file.tls != nil {
        lines.append("All three ask for a token: quartet token create desk --role dispatch --supplier care")
      }
    }
    lines += ["", "Try next, from another shell:"]
    // The tour is short because the shell finds the program and the cluster by itself.
    var steps = ["export QUARTET_CLUSTER=\(DevTour.quoted(layout.clusterFile))"]
    if let indexKeys { steps.append("export QUARTET_INDEX_KEYS=\(DevTour.quoted(indexKeys))") }
    if program.contains("/"), let folder = try? LocalFiles.absolute(LocalFiles.directory(of: program)) {
      steps.append("export PATH=\(DevTour.quoted(folder)):\"$PATH\"")
    }
    steps += tour.lines
    return (lines + steps.map { "  \($0)" }).page
  }
}
