import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetClient
import QuartetOperating
import QuartetSystem
import QuartetWire

/// `quartet cluster …`
enum ClusterCommands {
  static let spec = CommandSpec(
    "cluster", "Inspect and manage a cluster",
    examples: [
      .init("quartet cluster status --watch", "Leaders, lag and fault tolerance, every second."),
      .init("quartet cluster verify", "Recompute every digest on every node and compare."),
    ],
    children: [
      StatusCommand.spec, CallersCommand.spec, CredentialsCommand.spec, VerifyCommand.spec, transfer, DrainCommand.spec,
      InitCommand.spec,
    ] + MembershipCommands.specs + SupplierCommands.specs)

  private static let transfer = CommandSpec(
    "transfer", "Transfer the leadership of a keyspace",
    discussion: "Waits until another node leads. Writes pause for some tens of milliseconds.",
    arguments: [
      ArgumentSpec("KEYSPACE", "The keyspace.", .one, .keyspace),
      ArgumentSpec("NODE", "The new leader. Default: the most up-to-date node.", .optional),
    ],
    options: [CommandTree.timeoutOption, CommandTree.clusterOption],
    examples: [.init("quartet cluster transfer england england-2",
      "Make england-2 the leader of the keyspace england.")],
    action: .asynchronous { try await transferLeadership($0) })

  private static func transferLeadership(_ invocation: Invocation) async throws -> ExitCode {
    let keyspace = invocation.required(0)
    let target = invocation.argument(1)
    let timeout = try invocation.timeout()
    return try await invocation.withClient { client, _ in
      func leader() async throws -> ClusterMap.Keyspace {
        let map = try await client.cluster(timeout: timeout)
        guard let found = map.keyspaces.first(where: { $0.name == keyspace }) else {
          let known: String = map.keyspaces.map(\.name).joined(separator: ", ")
          throw CommandFailure(
            .notApplied, "unknownKeyspace",
            "there is no keyspace '\(keyspace)'; there are \(known). Write 'quartet cluster transfer KEYSPACE NODE'")
        }
        return found
      }
      let before = try await leader()
      if let target, case let names = try await client.cluster(timeout: timeout).nodes.map(\.name), !names.contains(target) {
        let message = "there is no node '\(target)'; there are \(names.joined(separator: ", "))"
        throw CommandFailure(.notApplied, QuartetError.Code.invalidArgument.name, message)
      }
      if let target, before.leader == target {
        show(before, invocation)
        return .ok
      }
      try await client.transferLeadership(of: keyspace, to: target, timeout: timeout)
      let after = try await Polling.first(until: Clock.now() + timeout, every: .milliseconds(20)) {
        let now = try await leader()
        let hasMoved = !now.leader.isEmpty && now.leader != before.leader
        let isWanted = target == nil || now.leader == target
        return hasMoved && isWanted ? now : nil
      }
      if let after {
        show(after, invocation)
        return .ok
      }
      throw CommandFailure(
        .unknown, "deadlineExceeded",
        "the leadership transfer of \(keyspace) has begun, but \(target ?? "another node") does not lead yet; "
          + "'quartet cluster status' shows who does", outcome: .unknown)
    }
  }

  private static func show(_ keyspace: ClusterMap.Keyspace, _ invocation: Invocation) {
    if invocation.isJSON {
      invocation.console.json([
        "keyspace": .string(keyspace.name), "leader": .string(keyspace.leader), "term": .integer(keyspace.term),
      ])
    } else {
      invocation.console.line("\(keyspace.leader) leads \(keyspace.name) in term \(Term(keyspace.term))")
    }
  }
}
