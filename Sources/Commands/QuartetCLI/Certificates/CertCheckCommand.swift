import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetOperating

/// `quartet cert check`
enum CertCheckCommand {
  static let spec = CommandSpec(
    "check", "Test your certificate against a node, and show the node's",
    discussion: "Exit code 0 if each side accepts the other, 1 if not, 69 if the node is unreachable.",
    arguments: [ArgumentSpec("ADDRESS", "The node's client address, host:port.")],
    options: [CommandTree.timeoutOption, CommandTree.clusterOption],
    examples: [
      .init(
        "quartet cert check 10.1.3.2:7400 --tls-certificate pki/a/booking/service.pem",
        "Check that a node accepts a service's certificate.")
    ],
    action: .asynchronous { try await run($0) })

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    guard let address = try? Address(parsing: invocation.required(0)) else {
      throw CommandFailure.usage(
        "ADDRESS must be HOST:PORT, such as 10.1.3.2:7400. For a file, use 'quartet cert show FILE'")
    }
    let found = invocation.has("--cluster") ? try invocation.findCluster() : try? invocation.findCluster()
    guard let files = try invocation.tlsFiles(for: found) else {
      throw CommandFailure.usage(
        "no certificate was given: name one with --tls-certificate FILE; see 'quartet help tls'")
    }
    let timeout = try invocation.timeout()
    switch try await TLSProbe.ask([address], as: try TLSCredentials(files), within: timeout)[0] {
    case .unreachable(let reason):
      throw CommandFailure(
        .unreachable, "unreachable",
        "\(address): \(reason). Check that the node is running, and that this is its client port")
    case .failed(let error): return report(nil, problem: "\(error)", invocation)
    case .node(let node):
      // The handshake does not prove that the node accepts our certificate, so send a request as well.
      let client = try invocation.client(nodes: ["\(address)"], tls: files, timeout: timeout)
      defer { client.close() }
      do {
        _ = try await client.identity(at: "\(address)")
        return report(node, problem: nil, invocation)
      } catch {
        guard error.code == .unauthorised else { throw error }
        return report(node, problem: error.message, invocation)
      }
    }
  }

  private static func report(_ node: TLSIdentity?, problem: String?, _ invocation: Invocation) -> ExitCode {
    let console = invocation.console
    if invocation.isJSON {
      let shown = node.map { node -> JSONValue in
        [
          "uri": .string(node.name.uri), "key_sha256": .string("\(node.keyHash)"),
          "authorities_sha256": .array(node.authorityHashes.map { .string("\($0)") }),
          "valid_until": .string(UTCText.time(node.expires)),
        ]
      }
      console.json([
        "accepted": .bool(problem == nil), "problem": problem.map { .string($0) } ?? .null, "node": shown ?? .null,
      ])
    } else {
      if let node {
        console.line("node \(node.name.uri)")
        console.line("  valid until  \(UTCText.time(node.expires))")
        console.line("  key SHA-256  \(node.keyHash)")
        for hash in node.authorityHashes { console.line("  authority's  \(hash)") }
      }
      console.line(problem.map { "Problem: \($0)" } ?? "Each side accepts the other's certificate.")
    }
    return problem == nil ? .ok : .no
  }
}
