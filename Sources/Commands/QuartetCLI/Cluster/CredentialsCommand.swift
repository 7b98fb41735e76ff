import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetRights

/// `quartet cluster credentials`
enum CredentialsCommand {
  static let spec: CommandSpec = CommandSpec(
    "credentials", "List tokens and certificates, the soonest to expire first",
    discussion: """
      Lists every token, and the newest certificate that nodes have seen of each node, service and person, with their \
      authorities and the root. A node knows only who has connected to it since its start. Callers of 'quartet serve' \
      are in that server's metrics instead.

      STATE is valid, due (in its last 30 days and the last third of its lifetime), expired, replaced (a renewed \
      token's old secret), revoked or isolated. A certificate expires with its authority at the latest. A token's \
      ISSUER is who created or renewed it.

      It needs the role administrator or auditor. Exit code 0 if every node reported, 4 if one did not.
      """,
    options: [CommandTree.timeoutOption, CommandTree.clusterOption],
    examples: [.init("quartet cluster credentials", "Find out which credentials expire next.")],
    action: .asynchronous { try await show($0) })

  private static func show(_ invocation: Invocation) async throws -> ExitCode {
    guard let caller = try invocation.credentials()?.name.principal else {
      throw CommandFailure.usage("a cluster without TLS has no credentials to list: see 'quartet help tls'")
    }
    let list = try await invocation.withClient { client, file in
      let editor = try await ControlEditor(client)
      guard editor.rows.access.maySeeCredentials(Caller(caller)) else {
        throw CommandFailure(
          .notApplied, "unauthorised", "\(caller) may not list credentials: that needs the role auditor")
      }
      let issuers = try await editor.tokenIssuers()
      let view = await ClusterView.askUntilSure(client, file)
      return CredentialList(view, rows: editor.rows, issuers: issuers, at: Clock.wall())
    }

    _ = invocation.report(json(list), lines(of: list))
    var exit = ExitCode.ok
    for case (let node, .missing(let reason)) in list.nodes {
      invocation.console.warn("the certificates that \(node) has seen are not listed: \(reason)")
      exit = .unavailable
    }
    for prefix in list.overflowed {
      invocation.console.warn(
        "the list for \(prefix) is incomplete: "
          + "a node tracks only the \(SeenCertificates.holdersMax) certificates that expire first"
      )
    }
    return exit
  }

  private static func lines(of list: CredentialList) -> [String] {
    var table = TextTable(["NAME", "KIND", "EXPIRES", "STATE", "ISSUER", "LAST SEEN"])
    for one in list.credentials {
      table.add([
        one.name, one.kind.rawValue, UTCText.time(one.expires), one.state.rawValue, one.issuer ?? "-",
        one.lastSeen.map { UTCText.time($0) } ?? "-",
      ])
    }
    var lines = table.lines + ["", "Certificates are listed only if their holders have connected to:"]
    for case (let node, .seen(let since)) in list.nodes { lines.append("  \(node) since \(UTCText.time(since))") }
    return lines
  }

  private static func json(_ list: CredentialList) -> JSONValue {
    let nodes = list.nodes.map { name, contribution -> JSONValue in
      switch contribution {
      case .seen(let since): ["name": .string(name), "since": .string(UTCText.time(since)), "missing": .null]
      case .missing(let reason): ["name": .string(name), "since": .null, "missing": .string(reason)]
      }
    }
    return [
      "credentials": .array(list.credentials.map { json($0) }), "nodes": .array(nodes),
      "truncated": .array(list.overflowed.map { .string($0) }),
    ]
  }

  private static func json(_ one: Credential) -> JSONValue {
    func text(_ value: String?) -> JSONValue { value.map { .string($0) } ?? .null }
    return [
      "name": text(one.name), "kind": text(one.kind.rawValue), "expires": text(UTCText.time(one.expires)),
      "state": text(one.state.rawValue), "issuer": text(one.issuer), "key_sha256": text(one.keyHash?.description),
      "last_seen": text(one.lastSeen.map { UTCText.time($0) }),
    ]
  }
}
