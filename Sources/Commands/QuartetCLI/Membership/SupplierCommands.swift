import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetTopology

/// `quartet cluster isolate`, `readmit` and `drill`.
enum SupplierCommands {
  static let specs = [isolate, readmit, drill]

  private static let arguments = [
    ArgumentSpec("WHAT", "The word 'supplier'.", .one, .word(["supplier"])), ArgumentSpec("NAME", "The supplier."),
  ]
  private static let yes = OptionSpec("--yes", nil, "Do not ask for confirmation.")
  private static let options = [
    OptionSpec("--plan", nil, "Show what would change, and change nothing."), CommandTree.timeoutOption,
    CommandTree.clusterOption,
  ]

  private static let isolate = CommandSpec(
    "isolate", "Block a supplier's nodes, services, people and tokens",
    discussion: """
      Shows the plan and, on a terminal, asks for confirmation. Then the other nodes close all connections of the \
      supplier, take over leadership, refuse its certificates permanently, and drop its votes in one membership \
      change. The supplier's nodes need not answer. The isolation goes ahead even if the cluster then misses its \
      survival goals. With TLS, it also lists the supplier as refused in the cluster file. Clients that have this file \
      do not talk to the supplier's nodes.

      It refuses if the other reachable nodes are not a quorum. It exits with 75 if a nation with a local quorum is \
      partitioned and cannot apply it yet. It is safe to repeat. Only 'quartet cluster readmit' reverses it, with new \
      keys and empty disks.
      """,
    arguments: arguments,
    options: [OptionSpec("--reason", "TEXT", "The reason, which status shows to everybody."), yes] + options,
    examples: [
      .init(
        "quartet cluster isolate supplier B --reason ransomware",
        "Lock out supplier B, while the other nodes keep taking writes.")
    ],
    action: .asynchronous { try await runIsolation($0) })

  private static let readmit = CommandSpec(
    "readmit", "Readmit an isolated supplier with a new authority and empty nodes",
    discussion: """
      First issue the supplier a new authority and new keys, and start its nodes with empty data directories. They \
      copy all data as learners, are compared with the other nodes, and only then vote. The supplier's old credentials \
      and disks stay refused. The command removes the supplier's name from the cluster file, and keeps its old keys there.

      If the command is interrupted, the nodes stay learners: repeat it. After a readmission, the cluster accepts the \
      supplier's certificates only from authorities that were given with --authority. So run the command again \
      whenever the supplier changes its authority's key.
      """,
    arguments: arguments,
    options: [
      OptionSpec("--authority", "FILE", "The certificate of the supplier's new authority. Required with TLS."),
      OptionSpec(
        "--nodes", "ADDRESSES", "The empty nodes' client addresses, comma-separated. Default: the previous ones."),
      MembershipCommands.lossOption,
    ] + options,
    examples: [
      .init(
        "quartet cluster readmit supplier B --authority pki/b/authority.pem", "Readmit supplier B with all its nodes.")
    ],
    action: .asynchronous { try await runReadmission($0) })

  private static let drill = CommandSpec(
    "drill", "Test a supplier outage or a nation's partition, and measure the write pause",
    discussion: """
      Asks for confirmation on a terminal. Then the other nodes stop talking to the supplier's nodes, while the \
      command writes to every keyspace. Its writes change no row. The supplier's services keep their connections.

      With 'nation', the drill cuts that nation's nodes off from the others in the same way. If the nation has a local \
      quorum, its own nodes must keep writing to its keyspace. If they stop for 2 s, the command ends the drill.

      Each node ends the drill by itself after 30 s, and at once if a keyspace loses its quorum. The command refuses \
      to start unless 'quartet cluster status' says that writes survive the loss of the supplier. Exit code 0: the \
      drill passed, which 'quartet cluster status' shows from then on; 75: the drill did not prove that writes \
      continue.
      """,
    arguments: [
      ArgumentSpec("WHAT", "The word 'supplier' or 'nation'.", .one, .word(["supplier", "nation"])),
      ArgumentSpec("NAME", "The supplier or nation."),
    ],
    options: [
      OptionSpec(
        "--for", "TIME", "How long writes must continue without the supplier. Default 5s, at most 20s.", .duration),
      yes,
    ] + options,
    examples: [
      .init("quartet cluster drill supplier B", "Simulate an outage of supplier B. Writes pause briefly."),
      .init(
        "quartet cluster drill nation northern-ireland", "Simulate a network partition of Northern Ireland."),
    ],
    action: .asynchronous { try await runDrill($0) })

  private static func runIsolation(_ invocation: Invocation) async throws -> ExitCode {
    let (name, console) = (invocation.required(1).trimmed, invocation.console)
    let reason = invocation.has("--plan") ? "" : try invocation.reason("why the supplier is isolated")
    return try await invocation.withClient { trusting, file in
      let credentials = try invocation.credentials()
      var list = try RefusalList(invocation, supplier: name)
      var options = QuartetClient.Options(name: "quartet cluster", timeout: try invocation.timeout())
      // A name that no certificate can have is left out, so that the plan's error lists the known suppliers.
      let isRefusable = list != nil && Principal.isPart(Principal.label(ofSupplier: name))
      options.refused = file.refused.union(.init(names: isRefusable ? [name] : []))
      let client = try QuartetClient(nodes: file.nodes.map(\.client), options: options, credentials: credentials)
      defer { client.close() }
      let isolation = try await SupplierIsolation(name, client, file, caller: credentials?.name.principal)
      let goals = isolation.brokenGoals.map { "The survival goal '\($0.word)' will no longer be met." }
      var json = show(
        isolation.steps, ["Afterwards, writes survive the loss of: \(isolation.margin)"] + goals, invocation)
      json.setMember("margin", to: .string(isolation.margin))
      let lacking = isolation.nodesLackingEntries
      json.setMember("nodes_lacking_entries", to: .array(lacking.map { .string($0) }))
      if !lacking.isEmpty {
        console.warn(
          "\(lacking.joined(separator: ", ")) may have lost acknowledged writes. The isolation discards every "
            + "write held only by supplier \(isolation.supplier) or by a node that is down: "
            + "see 'Isolate the supplier' in RECOVERY.md"
        )
      }
      if let warning = isolation.backupWarning { console.warn("afterwards, \(warning)") }
      let cutOff = isolation.cutOff
      if !cutOff.isEmpty {
        json.setMember("keyspaces_cut_off", to: .array(cutOff.map { .string($0) }))
        console.warn(
          "\(WriteProblem.list(cutOff)) is unreachable and has a local quorum. In that nation, "
            + "the supplier keeps its votes and access until the partition ends, unless somebody stops its machines. "
            + "Doing so also stops the nation's writes if they need its votes. "
            + "First ask staff there whether the other suppliers' voters are "
            + "running: if too many are permanently lost, only a restore can recover the keyspace after the isolation")
      }
      guard !invocation.has("--plan") else { return finish(json, nil, invocation) }
      if !invocation.has("--yes") {
        try ConfirmationPrompt("Supplier \(isolation.supplier) can come back only with new keys and empty disks.")
          .obtain(
            console)
      }
      let begun = Clock.now()
      list?.refuseName()
      let by: String = credentials?.name.principal.description ?? ""
      func note(_ keys: Set<Digest>) {
        list?.refuse(keys: keys)
        invocation.updateRules {
          [.supplier(SupplierRow(isolating: name, in: $0, keys: keys, by: by, at: Clock.wall(), reason: reason))]
        }
      }
      let outcome = try await isolation.run(
        reason: reason, trusting: trusting, noteKeys: note, say: { console.say($0) })
      let took = Clock.now() - begun
      json.setMember("took_ms", to: .integer(took.milliseconds))
      json.setMember("pause_ms", to: .integer(outcome.pause.milliseconds))
      json.setMember("nodes_unaware", to: .array(outcome.unaware.map { .string($0) }))
      json.setMember("keyspaces_without_writes", to: .array(outcome.stuck.map { .string($0) }))
      for node in outcome.unaware {
        console.warn(
          "\(node) has not confirmed the isolation. "
            + "If it is running, the supplier can read from it until the isolation reaches it"
        )
      }
      for keyspace in outcome.stuck {
        console.warn("\(keyspace) takes no writes: see 'quartet cluster status'")
      }
      json.setMember("changes_waiting", to: .array(outcome.waiting.map { .string($0) }))
      for line in outcome.waiting { console.warn("a membership change has not finished: \(line)") }
      let deployment = try invocation.masterRules().map { _ in
        "Copy the rules file to the FHIR servers: quartet-deploy rules"
      }
      let next = [deployment].compactMap(\.self) + stepsAfterIsolating(name, list)
      json.setMember("next_steps", to: .array(next.map { .string($0) }))
      defer {
        if !invocation.isJSON {
          console.line("Remaining steps, from 'A supplier is compromised' in RECOVERY.md:")
          for (index, step) in next.enumerated() { console.line("  \(index + 1). \(step)") }
        }
      }
      guard cutOff.isEmpty else {
        json.setMember("state", to: "partly")
        let text =
          "Partly done: supplier \(isolation.supplier) is shut out everywhere but in \(WriteProblem.list(cutOff)). "
          + "The nodes complete the isolation when the partition ends."
        if invocation.isJSON { console.json(json) } else { console.line(text) }
        return .partly
      }
      let left =
        credentials == nil || !outcome.unaware.isEmpty ? "no vote" : "no vote, no connection and no valid certificate"
      return finish(
        json,
        "Done in \(Quantities.text(took)): supplier \(isolation.supplier) has \(left). Writes paused for "
          + "\(Quantities.text(outcome.pause)) \(outcome.stuck.isEmpty ? "at most" : "so far").", invocation)
    }
  }

  private static func stepsAfterIsolating(_ supplier: String, _ list: RefusalList?) -> [String] {
    let by = "--by \(Principal.label(ofSupplier: supplier)) --since 7d"
    let copy = list.map {
      $0.isSaved ? "Copy '\($0.path)', which now refuses the supplier," : "Copy the list 'refused'"
    }
    return [
      copy.map { "\($0) to FHIR servers, services and the archive job. Block the supplier's addresses in firewalls." }
        ?? "Remove the supplier's addresses from the services' settings, and block them in firewalls.",
      "Replace every token that the supplier held, or that passed through its nodes or servers: quartet token list",
      "End the OpenID Connect sessions, if any passed through its servers or proxies: quartet oidc revoke --help",
      "List the patients whose records the supplier read: quartet patient accesses \(by) --group patient",
      "Reinstate any patient restrictions that the supplier lifted: quartet patient accesses \(by) --break-glass",
      "Audit the supplier's writes, and revert malicious ones: quartet audit \(by)",
      "Rotate the data key, if the supplier ever had the key file: quartet encounters encrypt --help",
      "Issue new keys, and readmit the supplier: quartet cluster readmit --help",
    ]
  }

  private static func runReadmission(_ invocation: Invocation) async throws -> ExitCode {
    let advice = "--authority takes the authority.pem that 'quartet cert authority' wrote"
    let authority: Certificate? = try invocation.advising(advice) {
      try invocation.text("--authority").map { try Certificate.all(in: $0)[0] }
    }
    let addresses = invocation.text("--nodes")?.split(separator: ",").map { String($0).trimmed }
    let name = invocation.required(1).trimmed
    let list = try RefusalList(invocation, supplier: name)
    return try await invocation.withClient(accepting: name) { client, file in
      let readmission = try await SupplierReadmission(
        name, authority: authority, addresses: addresses, client, file, caller: try invocation.credentials())
      var notes = readmission.leftOut.map { "\($0) is not readmitted; to include it, give its address in --nodes." }
      if readmission.nodes.isEmpty {
        notes.append(
          "The cluster has no node of this supplier on record. To add nodes, give their client addresses in --nodes.")
      }
      if list != nil {
        notes.append(
          "A server or service whose cluster.json still refuses this supplier cannot write where its nodes lead: "
            + "see 'Readmit the supplier' in RECOVERY.md.")
      }
      var json = show(readmission.steps, readmission.verdict.lines + notes, invocation)
      json.setMember("nodes", to: .array(readmission.nodes.map { .string($0) }))
      json.setMember("nodes_left_out", to: .array(readmission.leftOut.map { .string($0) }))
      json.setMember("margin", to: .string(readmission.verdict.margin))
      let losses = try readmission.verdict.accepted(invocation.text("--accept-loss-of") ?? "")
      guard !invocation.has("--plan") else { return finish(json, nil, invocation) }
      try invocation.requireMasterRules()
      // The file changes first, because the nodes may lead as soon as they vote.
      list?.readmit()
      try await readmission.run(accepting: losses, timeout: try invocation.timeout()) { invocation.console.say($0) }
      invocation.updateRules { rows in
        guard var row = rows.suppliers[Principal.label(ofSupplier: name)] else { return [] }
        row.state = .readmitted
        if let authority { row.accepted.insert(authority.keyHash) }
        return [.supplier(row)]
      }
      let exception = readmission.leftOut.isEmpty ? "" : ", except \(WriteProblem.list(readmission.leftOut))"
      let votes =
        readmission.nodes.isEmpty ? "but has no node: repeat this with --nodes" : "and its nodes vote\(exception)"
      return finish(json, "Done: supplier \(readmission.row.name) is readmitted, \(votes).", invocation)
    }
  }

  private static func runDrill(_ invocation: Invocation) async throws -> ExitCode {
    let length = try invocation.interval("--for") ?? .seconds(5)
    guard length <= .seconds(20) else { throw CommandFailure.usage("--for must be at most 20s") }
    let name = invocation.required(1).trimmed
    let isOfNation = invocation.required(0).trimmed.lowercased() == "nation"
    let nation = isOfNation ? HomeRule(word: name)?.nation : nil
    guard nation != nil || !isOfNation else {
      throw CommandFailure.usage("NAME takes england, scotland, wales or northern-ireland")
    }
    return try await invocation.withClient { client, file in
      let drill =
        if let nation {
          try await FailureDrill(nation: nation, client, file)
        } else {
          try await FailureDrill(supplier: name, client, file)
        }
      let step = "block the peer connections of \(WriteProblem.list(drill.silenced)) for \(Quantities.text(length))"
      var json = show([step], [], invocation)
      guard !invocation.has("--plan") else { return finish(json, nil, invocation) }
      if !invocation.has("--yes") {
        try ConfirmationPrompt("Writes will pause for about a second in the keyspaces that \(drill.subject) leads.")
          .obtain(
            invocation.console)
      }
      let pause = try await drill.run(for: length) { invocation.console.say($0) }
      json.setMember("pause_ms", to: .integer(pause.milliseconds))
      if isOfNation { json.setMember("ruled_at_home", to: .bool(drill.isRuledAtHome)) }
      var proof =
        drill.isRuledAtHome
        ? "keeps writing during a partition, and so do the other nations." : "can fail without stopping writes."
      if isOfNation, !drill.isRuledAtHome {
        proof += " It has no local quorum, so it could not write during a partition."
      }
      return finish(
        json, "Proven: \(drill.subject) \(proof) Writes paused for \(Quantities.text(pause)) at most.", invocation)
    }
  }

  /// Prints the plan as text unless `--json` is given, and returns it as JSON for `finish`.
  private static func show(_ steps: [String], _ notes: [String], _ invocation: Invocation) -> JSONValue {
    if !invocation.isJSON { for line in steps.map({ "Plan: \($0)" }) + notes { invocation.console.line(line) } }
    return ["state": "planned", "steps": .array(steps.map { .string($0) })]
  }

  /// Prints the command's result.
  /// - Parameter done: the closing line of the text output, or nil with `--plan`.
  private static func finish(_ json: JSONValue, _ done: String?, _ invocation: Invocation) -> ExitCode {
    var json = json
    if done != nil { json.setMember("state", to: "done") }
    if invocation.isJSON { invocation.console.json(json) } else if let done { invocation.console.line(done) }
    return .ok
  }
}
