import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetLogging
import QuartetNetwork
import QuartetOperating
import QuartetServe
import QuartetSystem
import QuartetTopology

/// `quartet serve`
enum ServeCommand {
  static let spec = CommandSpec(
    "serve", "Serve FHIR R4 and the dispatch board over HTTP",
    discussion: """
      FHIR is at /fhir/R4, and /fhir/R4/metadata says what is served. The board is at /board, and a live picture of \
      the cluster at /cluster. You can run several. Access log entries wait in the state \
      directory, encrypted, until the cluster has stored them. Monitor it at /livez, /readyz and /metrics. Every second, it reloads its \
      certificates, its key file, its rules file and the cluster file's refused suppliers. SIGTERM or Ctrl-C stops it.

      If the cluster has TLS, this process needs a rules file, and a service's certificate with the role 'serve'. \
      Callers then present a certificate or a token, and their own roles apply. To listen on an address other than loopback, it also needs \
      --http-certificate and a key file (--index-keys), because the default keys are public. Here --cluster must be \
      a file, so that the server can start while any one node is down.
      """,
    options: [
      OptionSpec("--listen", "HOST:PORT", "The listen address. Default 127.0.0.1:7403."),
      OptionSpec("--url", "URL", "Its public URL, such as https://fhir.example.org."),
      OptionSpec(
        "--http-certificate", "FILE",
        "Serve HTTPS with this certificate from any CA. It is reloaded when it changes, unless callers would refuse it."
      ),
      OptionSpec("--http-key", "FILE", "Its key."),
      OptionSpec(
        "--http-min-tls", "VERSION", "The oldest TLS version that callers may use: 1.2 or 1.3. Default 1.3.",
        .word(["1.2", "1.3"])),
      otherServer,
      OptionSpec("--oidc", "FILE", "Accept OpenID Connect sign-ins by these settings. It is reloaded when it changes."),
      OptionSpec(
        "--rules", "FILE", "The rules file; see 'quartet help rules'. Default: the one beside the cluster file."),
      OptionSpec("--state", "DIR", "The state directory. Default: $STATE_DIRECTORY, or beside the cluster file."),
      guardOption,
      OptionSpec("--prefer-node", "NAME", "The node to read from first."),
      OptionSpec("--timeout", "TIME", "How long a request may wait for the cluster. Default 5s.", .duration),
      OptionSpec("--log-format", "FORMAT", "text or json. Default text.", .word(["text", "json"])),
      OptionSpec("--check", nil, "Check the options and the files that they name, and exit."),
      OptionSpec("--with-parent", "PID", "Stop when this parent process exits.", .wholeNumber),
      IndexKeyFile.option, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet serve --listen 127.0.0.1:8080", "One more server for the cluster of 'quartet dev'."),
      .init(
        "quartet serve --listen 0.0.0.0:8443 --url https://fhir.example.org:8443 --http-certificate web.crt --http-key web.key",
        "Serve other machines over HTTPS."),
    ],
    action: .blocking { try run($0) })

  static let guardOption = OptionSpec(
    "--guard-restricted", nil, "States the default: a restricted patient's record needs a break-glass reason.")

  private static var otherServer: OptionSpec {
    var option = OptionSpec(
      "--other-server", "[SUPPLIER=]URL",
      "Another 'quartet serve' that the dispatch board can fail over to. Boards loaded from that server are "
        + "also allowed to call this one. Repeatable."
    )
    option.mayRepeat = true
    return option
  }

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let found = try invocation.findCluster()
    let own = try invocation.tlsFiles(for: found).map { try TLSCredentials($0) }
    if let own { try requireProtections(invocation, found, as: own.name.principal) }
    var settings = try settings(invocation, cluster: found.cluster, hasTLS: own != nil)
    settings.name = own?.name.principal
    settings.credentials = own
    if own == nil, let option = ["--oidc", "--rules"].first(where: invocation.has) {
      throw CommandFailure.usage("\(option) needs a cluster with TLS: see 'quartet help tls'")
    }
    let rulesPath: String? = own == nil ? nil : try rulesFile(invocation, found)
    settings.rules = try rulesPath.map(MasterRules.read)
    settings.journalDirectory =
      invocation.text("--state") ?? getenv("STATE_DIRECTORY").map { String(cString: $0) }
      ?? defaultStateDirectory(beside: found.path)
    let openID: OpenIDFiles? = try invocation.text("--oidc").map {
      try OpenIDFiles($0, hasOtherServers: !settings.otherServers.isEmpty)
    }
    settings.openID = openID?.settings
    let suppliers = Set(found.cluster.nodes.map { Principal.label(ofSupplier: $0.supplier) })
      .union([own?.name.supplier].compactMap(\.self))
    // An unknown supplier is only a warning, because a supplier may run a FHIR server without running a node.
    for label in Set(settings.otherServers.compactMap(\.supplier)).subtracting(suppliers).sorted() {
      invocation.console.warn(
        "--other-server names the supplier '\(label)', but no node has that supplier. Check the spelling: "
          + "boards use it to avoid sending tokens to an isolated supplier's server")
    }
    let parent = try invocation.integer("--with-parent", in: 1...Int32.max)
    // Block the signals before any thread starts, so that every thread inherits the signal mask.
    var signals = Signals.heard(among: [SIGTERM, SIGINT])
    signals.block()
    Signals.ignore(SIGPIPE)
    Signals.ignore(SIGHUP)
    OpenFiles.raiseLimit()
    let https: ServerHTTPS? = try ServerHTTPS(invocation, settings)
    settings.https = https?.credentials
    if invocation.has("--check") { return try check(settings, https, found.cluster, invocation) }
    var options = QuartetClient.Options(
      name: "quartet serve", preferredNode: invocation.text("--prefer-node"), timeout: .seconds(1))
    options.refused = found.cluster.refused
    let client = try QuartetClient(
      nodes: found.cluster.nodes.map(\.client), options: options, credentials: own, reloads: true)
    defer { client.close() }
    let isJSON = invocation.text("--log-format")?.trimmed.lowercased() == "json"
    let log = LogWriter(source: settings.name?.description ?? "serve", isJSON: isJSON)
    let server = FHIRServer(
      settings, client: client, status: { pageStatus(await ClusterView.ask(client, found.cluster)) },
      survey: { await survey(client, found.cluster) }, log: log.write)
    let address: Address
    do { address = try server.start() } catch {
      throw CommandFailure(
        .notApplied, "portBusy", "cannot listen at \(settings.address): \(error). Choose another --listen address")
    }
    try ServerFileReloader(
      server, settings, invocation, found, client, rulesPath: rulesPath, https: https, openID: openID, log: log
    ).keepReloading()
    let url = settings.url ?? "\(settings.https == nil ? "http" : "https")://\(address)"
    _ = invocation.report(
      ["fhir": .string("\(url)/fhir/R4"), "board": .string("\(url)/board"), "cluster": .string("\(url)/cluster")],
      ["FHIR is at \(url)/fhir/R4", "The board is at \(url)/board", "The cluster page is at \(url)/cluster"])
    if let parent {
      _ = try WorkerThread(name: "parent") {
        while getppid() == parent { sleep(1) }
        kill(getpid(), SIGTERM)
      }
    }
    _ = signals.wait()
    server.stop()
    Task {
      await server.finishRecording()
      kill(getpid(), SIGTERM)
    }
    // Wait for the SIGTERM that the task above sends once the access log is written. A second Ctrl-C also ends the
    // wait.
    _ = signals.wait()
    return .ok
  }

  static func defaultStateDirectory(beside clusterFile: String) -> String {
    "\(LocalFiles.directory(of: clusterFile))/serve-state"
  }

  /// Throws if a server with TLS lacks its own certificate, the rules file or a usable key file. The error names all.
  private static func requireProtections(_ invocation: Invocation, _ found: ClusterDiscovery.Found, as name: Principal)
    throws(CommandFailure)
  {
    var failures: [CommandFailure] = []
    if name.kind != .service {
      failures.append(
        .usage(
          "a server needs its own certificate, or its callers would act as \(name). Make one with 'quartet cert "
            + "service', grant it the role serve, and give it with --tls-certificate"))
    }
    do { _ = try rulesFile(invocation, found) } catch { failures.append(error) }
    // A pipe can be read only once.
    if IndexKeyFile.path(in: invocation).map(ServerFileReloader.isRegularFile) != false {
      do { _ = try IndexKeyFile(invocation, cluster: found.cluster, usesTLS: true) } catch { failures.append(error) }
    }
    guard var failure = failures.first else { return }
    failure.message = failures.map(\.message).joined(separator: "\n")
    throw failure
  }

  private static func rulesFile(_ invocation: Invocation, _ found: ClusterDiscovery.Found) throws(CommandFailure)
    -> String
  {
    if let path = invocation.text("--rules") { return path }
    let beside = MasterRules(beside: found, console: invocation.console)
    guard beside.exists else {
      throw .usage(
        "a server needs the rules file, or a compromised node could grant itself access. There is none at "
          + "'\(beside.path)': give --rules FILE. If there is no master copy either, run 'quartet rules export'")
    }
    return beside.path
  }

  /// Returns the JSON for the `/cluster` web page. It reuses the verdict of `cluster status`, so the two cannot
  /// disagree.
  private static func pageStatus(_ view: ClusterView) -> JSONValue {
    let problems: [JSONMember] = view.nodes.compactMap { node in
      view.problem(of: node).map { JSONMember(node.name, .string($0)) }
    }
    var json: JSONValue = view.json
    json.setMember("verdict", to: .string(view.verdict))
    json.setMember("next_step", to: view.nextStep.map { .string($0) } ?? .null)
    json.setMember("node_problems", to: .object(problems))
    return json
  }

  private static func survey(_ client: QuartetClient, _ cluster: ClusterFile) async -> FHIRServer.NodeStatusReplies {
    let answers: [NodeAnswer] = await ClusterView.answers(client, cluster.nodes)
    var survey = FHIRServer.NodeStatusReplies()
    survey.nodes = answers.map { ($0.name, $0.file.supplier, $0.status == nil ? $0.failure : nil) }
    survey.lackOfRoom = await ClusterView.diskSpaceRefusals(client, cluster, given: answers)
    return survey
  }

  /// Completes `--check`, after all files have loaded. The server would start with a certificate that nodes or callers
  /// refuse, because a renewal needs no restart, but the check fails.
  private static func check(
    _ settings: FHIRServer.Settings, _ https: ServerHTTPS?, _ cluster: ClusterFile, _ invocation: Invocation
  ) throws -> ExitCode {
    try settings.credentials?.context.verify()
    if let problems = https?.problems, !problems.isEmpty {
      throw CommandFailure.badData(problems.map(\.description).joined(separator: "; "))
    }
    try checkPort(settings.address, against: cluster)
    // These do not fail the check, because a provider's outage must not keep a server from being restarted.
    if let warnings = settings.openID?.warnings, !warnings.isEmpty {
      for warning in warnings { invocation.console.warn(warning) }
      return invocation.report(
        ["valid": true, "warnings": .array(warnings.map { .string($0) })],
        ["The server can start, but signing in will fail as the warnings say."])
    }
    var lines: [String] = ["The options are valid, and their files can be used."]
    if https?.certificate.isTrusted == false {
      lines.append(
        "This machine does not trust the web certificate's root, so it cannot tell if the chain is complete.")
    }
    return invocation.report(["valid": true], lines)
  }

  /// Fails if a node listens at the server's address. It cannot try the port, because the server may be running.
  private static func checkPort(_ address: Address, against cluster: ClusterFile) throws(CommandFailure) {
    guard let own = HostAndPort(address.description) else { return }
    for node in cluster.nodes {
      for other in [node.client, node.peer, node.http].compactMap(HostAndPort.init) where own.conflicts(with: other) {
        // A wildcard includes only this machine's addresses, and only loopback is known to be one of them.
        guard !own.isWildcard || other.isLoopback else { continue }
        throw .usage("port \(own.port) is used twice, by --listen and by node \(node.name): choose another")
      }
    }
  }

  private static func settings(
    _ invocation: Invocation, cluster: ClusterFile, hasTLS: Bool
  ) throws(CommandFailure) -> FHIRServer.Settings {
    guard let address = try? Address(parsing: invocation.text("--listen") ?? "127.0.0.1:7403") else {
      throw .usage("--listen takes HOST:PORT, such as 127.0.0.1:8080")
    }
    var settings = FHIRServer.Settings(address: address)
    let hasHTTPS = invocation.has("--http-certificate")
    settings.timeout = try invocation.interval("--timeout") ?? settings.timeout
    guard hasHTTPS == invocation.has("--http-key") else {
      throw .usage("--http-certificate and --http-key must be given together")
    }
    guard hasHTTPS || !invocation.has("--http-min-tls") else { throw .usage("--http-min-tls needs --http-certificate") }
    if let url = invocation.text("--url")?.trimmed {
      let parts = url.split(separator: "/")
      guard parts.count > 1, url.hasPrefix("https://") || url.hasPrefix("http://"),
        url.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || ":/.-_[]".contains($0)) })
      else { throw .usage("--url takes an address such as https://fhir.example.org") }
      settings.url = "\(parts[0])//" + parts.dropFirst().joined(separator: "/")
    }
    for text in invocation.command.repeatedOptions["--other-server"] ?? [] {
      guard let other = FailoverServer(text.trimmed) else {
        throw .usage(
          "--other-server takes a host name or an IPv4 address, without a path, such as B=https://board.example.org:8443"
        )
      }
      guard other.isLoopback || hasTLS && other.isEncrypted else {
        throw .usage(
          "a remote --other-server needs https:// and a cluster with TLS, because dispatch boards send tokens to it")
      }
      settings.otherServers.append(other)
    }
    // Without TLS in the cluster, callers cannot be authenticated. So refuse every option that would expose the server
    // to other machines.
    guard hasTLS || address.isLoopback && !hasHTTPS && settings.url == nil else {
      throw .usage(
        "the cluster has no TLS, so --listen must be loopback, and --url and HTTPS cannot be used: "
          + "see 'quartet help tls'")
    }
    guard address.isLoopback || hasHTTPS else {
      throw .usage("a --listen address other than loopback needs --http-certificate and --http-key")
    }
    let keys = try IndexKeyFile(invocation, cluster: cluster, usesTLS: hasTLS)
    settings.indexKeys = keys.keys
    guard keys.path != nil || address.isLoopback && settings.url == nil else {
      throw .usage("serving other machines needs --index-keys FILE: \(IndexKeyFile.notice)")
    }
    return settings
  }
}
