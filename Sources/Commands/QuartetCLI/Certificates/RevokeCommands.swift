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
    "revoke", "Have every node refuse a certificate, or a supplier's whole authority",
    discussion: """
      Nodes close its connections and accept no new ones. This holds for every certificate of the same key, so its \
      holder needs one made with --new-key. You need a person's certificate. If the file is lost, take the hash from \
      a node's log, which names each person and service that connects to its client port.

      It refuses to revoke your own certificate or authority, and to leave a keyspace without a majority of nodes \
      that answer. Give those nodes new certificates first.
      """,
    arguments: [
      ArgumentSpec("CERTIFICATE", "A file, of which the first certificate is meant; or the SHA-256 of its key.")
    ],
    options: [
      OptionSpec("--reason", "TEXT", "Why. It is stored with your name and the time."),
      OptionSpec("--undo", nil, "Accept it again."), CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet cert revoke pki/a/booking/service.pem --reason 'a laptop was lost'", "One certificate."),
      .init("quartet cert revoke pki/b/authority.pem --reason ransomware", "All nodes, services and persons of b."),
    ],
    action: .asynchronous { try await change($0) })

  static let revoked = CommandSpec(
    "revoked", "List the keys that are revoked",
    discussion: "A revocation names a key. The same name is accepted again with a new key.",
    options: [CommandTree.timeoutOption, CommandTree.clusterOption],
    examples: [.init("quartet cert revoked", "With who revoked it, when and why.")],
    action: .asynchronous { try await list($0) })

  private static func change(_ invocation: Invocation) async throws -> ExitCode {
    let (hash, certificate) = try target(invocation.required(0))
    let key = ControlKey.revoked(hash).key
    let name = certificate?.uris.first ?? "key \(hash.short)"
    if invocation.has("--undo") {
      return try await invocation.withClient { client, _ in
        let isChanged = try await client.keyspace(ControlKey.keyspace).delete(key, options: .control).value.count > 0
        return report(hash, "\(name) \(isChanged ? "is accepted again" : "was not revoked")", isChanged, [], invocation)
      }
    }
    guard let reason = invocation.text("--reason")?.trimmed, (1...500).contains(reason.utf8.count) else {
      throw CommandFailure.usage("--reason TEXT is needed: why it is revoked, in at most 500 bytes")
    }
    guard let files = try invocation.tlsFiles(for: try invocation.findCluster()) else {
      throw CommandFailure.usage("you need a person's certificate to revoke one; see 'quartet help tls'")
    }
    let check = RevocationCheck(hash: hash, kind: certificate?.name?.kind, caller: try TLSCredentials(files))
    try check.sparesCaller()
    return try await invocation.withClient { client, cluster in
      let before = Set(try await rows(client).map(\.hash))
      guard !before.contains(hash) else { return report(hash, "\(name) was revoked before", false, [], invocation) }
      let out = try await check.nodesTakenOut(of: cluster, revoked: before, client)
      let row = RevokedRow(name: name, by: check.caller.name.uri, at: UTCText.time(Clock.wall()), reason: reason)
      _ = try await client.keyspace(ControlKey.keyspace).put(key, row.bytes, options: .control)
      return report(hash, "\(name) is revoked", true, out, invocation)
    }
  }

  private static func target(_ word: String) throws -> (Digest, Certificate?) {
    if let hash = Digest(hexadecimal: word.lowercased()) { return (hash, nil) }
    // In a file of the wrong order the first certificate is that of a whole supplier.
    let certificate = try Certificate.chain(in: try SmallFile(word))[0]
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
        invocation.console.line("These nodes are out until they have new certificates: \(out.joined(separator: ", "))")
      }
    }
    return .ok
  }

  private static func rows(_ client: QuartetClient) async throws -> [(hash: Digest, row: RevokedRow)] {
    var found: [(hash: Digest, row: RevokedRow)] = []
    for try await page in client.keyspace(ControlKey.keyspace).pages(RangeQuery(range: ControlKey.range)) {
      for item in page.value.items {
        guard case .revoked(let hash)? = ControlKey(item.key) else { continue }
        found.append((hash, RevokedRow(from: item.value?.bytes ?? [])))
      }
    }
    return found.sorted { $0.row.at < $1.row.at }
  }

  private static func list(_ invocation: Invocation) async throws -> ExitCode {
    let (found, accepted) = try await invocation.withClient { client, cluster in
      let found = try await rows(client)
      guard !found.isEmpty, let files = try invocation.tlsFiles(for: try invocation.findCluster()) else {
        return (found, [TLSIdentity]())
      }
      // The list is worth having also if the nodes cannot be asked.
      let nodes = try? await TLSProbe.nodes(of: cluster, client, as: try TLSCredentials(files), within: .seconds(1))
      return (found, (nodes ?? []).map(\.identity).filter { $0.revocation(among: Set(found.map(\.hash))) == nil })
    }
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
      invocation.console.json(["revoked": .array(list)])
      return .ok
    }
    if found.isEmpty { invocation.console.line("Nothing is revoked.") }
    for (hash, row) in found {
      let back = successors(row).joined(separator: ", ")
      invocation.console.line(back.isEmpty ? row.name : "a former key of \(row.name)")
      invocation.console.line("  key SHA-256  \(hash)")
      invocation.console.line("  revoked      \(row.at) by \(row.by)")
      invocation.console.line("  reason       \(row.reason)")
      if !back.isEmpty { invocation.console.line("  since then   a new key is accepted, in use at \(back)") }
    }
    if !found.isEmpty {
      invocation.console.line("Only these keys are refused. A name is accepted again with a new key.")
    }
    return .ok
  }
}
