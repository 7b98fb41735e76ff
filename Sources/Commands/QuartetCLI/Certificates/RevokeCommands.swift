import Glibc
import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetOperating

/// `quartet cert revoke` and `revoked`.
enum RevokeCommands {
  static let revoke = CommandSpec(
    "revoke", "Revoke a certificate or a supplier's whole authority",
    discussion: """
      Nodes close the connections that use the revoked certificate, and accept no new ones. Every certificate with the \
      same key is refused too, so the holder needs a new one, issued with --new-key. To run this command, you must \
      authenticate with an administrator's certificate.

      If you do not have the certificate's file, give the name that 'quartet audit' and the log print. Every \
      certificate of that name is then refused, until --accept names one with a new key.

      You cannot revoke your own certificate or authority. The command also refuses to lock out so many nodes that a \
      keyspace loses its quorum: give those nodes new certificates first.
      """,
    arguments: [
      ArgumentSpec(
        "CERTIFICATE",
        "A file (its first certificate); a name such as b/service/booking; or the SHA-256 of a key.")
    ],
    options: [
      OptionSpec("--reason", "TEXT", "The reason, stored with your name and the time."),
      OptionSpec("--accept", "FILE", "With a name: the new certificate to accept."),
      OptionSpec("--undo", nil, "Undo the revocation."), CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init(
        "quartet cert revoke pki/a/booking/service.pem --reason 'a laptop was lost'", "Revoke one certificate's key."),
      .init(
        "quartet cert revoke b/service/booking --reason 'its key was stolen'",
        "Revoke every certificate with this name."),
      .init(
        "quartet cert revoke pki/b/authority.pem --reason ransomware",
        "Lock out all nodes, services and people of supplier b."),
    ],
    action: .asynchronous { try await change($0) })

  static let revoked = CommandSpec(
    "revoked", "List revoked keys",
    discussion: "The holder of a revoked key can connect again with a new key. Revoked names are listed too.",
    options: [CommandTree.timeoutOption, CommandTree.clusterOption],
    examples: [.init("quartet cert revoked", "List each revocation, with who made it, when and why.")],
    action: .asynchronous { try await list($0) })

  private static func change(_ invocation: Invocation) async throws -> ExitCode {
    try Invocation.refuseAccount(invocation.required(0))
    if access(invocation.required(0), F_OK) != 0, let name = Principal(Invocation.principalText(invocation.required(0)))
    {
      return try await RevokeByNameCommand.run(name, invocation)
    }
    guard !invocation.has("--accept") else {
      throw CommandFailure.usage("--accept can be used only when revoking a name, not a file or key")
    }
    let (hash, certificate) = try target(invocation.required(0))
    let key = ControlKey.revoked(hash).key
    let name = certificate?.uris.first ?? "key \(hash.short)"
    if invocation.has("--undo") {
      return try await invocation.withClient(approving: .addition { _ in [.deletion(.revoked(hash))] }) { client, _ in
        let isChanged = try await client.keyspace(ControlKey.keyspace).delete(key, options: .control).value.count > 0
        return report(hash, "\(name) \(isChanged ? "is accepted again" : "was not revoked")", isChanged, [], invocation)
      }
    }
    let reason = try invocation.reason("the reason for the revocation")
    guard let files = try invocation.tlsFiles(for: try invocation.findCluster()) else {
      throw CommandFailure.usage(
        "to revoke a certificate, you must authenticate with a person's certificate; see 'quartet help tls'")
    }
    let check = RevocationCheck(
      Revocations(keys: [hash]), kind: certificate?.name?.principal.kind, caller: try TLSCredentials(files))
    try check.checkCallerKeepsAccess()
    let row = RevokedRow(name: name, by: check.caller.name.uri, at: UTCText.time(Clock.wall()), reason: reason)
    let approval = RulesChange.removal { $0.revoked[hash] == nil ? [.revoked(hash, row)] : [] }
    return try await invocation.withClient(approving: approval) { client, cluster in
      let editor = try await ControlEditor(client)
      let before = editor.rows
      guard before.revoked[hash] == nil else {
        return report(hash, "\(name) was already revoked", false, [], invocation)
      }
      let verdict = try await check.checkQuorumRemains(in: cluster, revoked: before.revocations, client)
      _ = try await editor.write([.revoked(hash, row)] + verdict.conditions, as: check.caller.name.principal)
      if let holder = certificate?.name?.principal, holder.kind != .node, before.revokedNames[holder] == nil {
        invocation.console.say(
          "Only this key is refused. To refuse every certificate of \(holder), "
            + "run 'quartet cert revoke \(holder) --reason TEXT'.")
      }
      if certificate?.isAuthority != false {
        let callers = await ClusterView.ask(client, cluster).callers(certifiedBy: hash)
        if !callers.isEmpty {
          invocation.console.warn(
            "these callers are refused until they have new certificates: \(callers.joined(separator: ", ")). "
              + "If you did not intend that, repeat this command with --undo")
        }
      }
      return report(hash, "\(name) is revoked", true, verdict.excludedNodes, invocation)
    }
  }

  private static func target(_ word: String) throws -> (Digest, Certificate?) {
    if let hash = Digest(hexadecimal: word.lowercased()) { return (hash, nil) }
    // Revoke the file's first certificate. Load it with `chain(in:)`, which throws if the file lists the authority
    // before the holder, because revoking the authority by mistake would lock out a whole supplier.
    let contents: SmallFileContents
    do {
      contents = try SmallFileContents(word)
    } catch {
      throw CommandFailure(error).adding(
        "Give a certificate's file, or a full name such as b/service/booking; see 'quartet cluster credentials'")
    }
    let certificate = try Certificate.chain(in: contents)[0]
    return (certificate.keyHash, certificate)
  }

  private static func report(
    _ hash: Digest, _ text: String, _ isChanged: Bool, _ out: [String], _ invocation: Invocation
  ) -> ExitCode {
    if invocation.isJSON {
      invocation.console.json([
        "key_sha256": .string("\(hash)"), "revoked": .bool(!invocation.has("--undo")), "changed": .bool(isChanged),
        "nodes_out": .array(out.map { .string($0) }),
      ])
    } else {
      invocation.console.line(text)
      if !out.isEmpty {
        invocation.console.line(
          "These nodes are refused until they have new certificates: \(out.joined(separator: ", "))")
      }
    }
    return .ok
  }

  private static func list(_ invocation: Invocation) async throws -> ExitCode {
    let (rows, accepted) = try await invocation.withClient { client, cluster in
      let rows = try await ControlEditor(client).rows
      guard !rows.revoked.isEmpty, let caller = try invocation.credentials() else { return (rows, [TLSIdentity]()) }
      // Ignore a failed probe: the revocations are still worth listing without the nodes' current certificates.
      let nodes = try? await TLSProbe.nodes(of: cluster, client, as: caller, within: .seconds(1))
      return (rows, (nodes ?? []).map(\.identity).filter { $0.revocation(among: rows.revocations) == nil })
    }
    let found = rows.revoked.filter { !$0.value.endsSessions }.sorted { $0.value.at < $1.value.at }
    let names = rows.revokedNames.values.sorted { $0.at < $1.at }
    func successors(_ row: RevokedRow) -> [String] {
      Set(accepted.map(\.name).filter { [$0.uri, $0.authorityURI].contains(row.name) }.map(\.name)).sorted()
    }
    if invocation.isJSON {
      let list = found.map { hash, row -> JSONValue in
        [
          "key_sha256": .string("\(hash)"), "name": .string(row.name), "by": .string(row.by), "at": .string(row.at),
          "reason": .string(row.reason), "nodes_with_new_key": .array(successors(row).map { .string($0) }),
        ]
      }
      invocation.console.json(["revoked": .array(list), "names": .array(names.map(RevokeByNameCommand.json))])
      return .ok
    }
    let suppliers = rows.suppliers.values.map(\.name).sorted()
    if found.isEmpty, names.isEmpty, suppliers.isEmpty { invocation.console.line("Nothing is revoked.") }
    for name in suppliers { invocation.console.line("all credentials that supplier \(name) had when it was isolated") }
    for line in names.flatMap(RevokeByNameCommand.lines) { invocation.console.line(line) }
    for (hash, row) in found {
      let back = successors(row).joined(separator: ", ")
      invocation.console.line(back.isEmpty ? row.name : "a former key of \(row.name)")
      invocation.console.line("  key SHA-256  \(hash)")
      invocation.console.line("  revoked      \(row.at) by \(row.by)")
      invocation.console.line("  reason       \(row.reason)")
      if !back.isEmpty { invocation.console.line("  since then   a new key is accepted, in use at \(back)") }
    }
    if !found.isEmpty {
      invocation.console.line("Revoking a key does not revoke its holder, who can connect with a new key.")
    }
    return .ok
  }
}
