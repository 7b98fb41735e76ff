import QuartetAdministration
import QuartetBase
import QuartetOperating
import QuartetTopology

/// `quartet cluster replace`, `add`, `remove` and `apply`.
enum MembershipCommands {
  static let specs = [replace, add, remove, apply, UpgradeCommand.spec, SettingsCommand.spec]

  static let lossOption = OptionSpec(
    "--accept-loss-of", "LIST",
    "Allow the change even if the cluster then cannot survive these failures, as in 'supplier B, nation "
      + "wales, node wales-1'.")

  private static let options = [
    OptionSpec("--plan", nil, "Show what would change, and change nothing."),
    lossOption,
    OptionSpec("--no-wait", nil, "Exit as soon as the change is recorded."),
    CommandTree.timeoutOption, CommandTree.clusterOption,
  ]

  private static let common = """
    The command records the membership change and waits. The nodes complete it even if the command is interrupted; \
    'quartet cluster status' shows progress. It is safe to repeat. Exit code 0: done; 2: refused, and nothing was \
    changed.
    """

  private static let replace = CommandSpec(
    "replace", "Replace a lost node with an empty one",
    discussion: """
      First start the node with an empty data directory. It copies all data, and votes when it has caught up. The old \
      disk is refused from then on.

      \(common)
      """,
    arguments: [ArgumentSpec("NODE", "The node to replace.")],
    options: [
      OptionSpec("--by", "ADDRESS", "The new node's client address, if it is not NODE's. It may have another name.")
    ] + options,
    examples: [
      .init("quartet cluster replace england-2", "Replace a node that has a new disk in the same machine."),
      .init("quartet cluster replace england-2 --by 10.1.3.7:7400", "Replace it with a node on another machine."),
    ],
    action: .asynchronous { invocation in
      let old = try name(invocation.required(0))
      return try await MembershipChange.run(invocation) { try await $0.replace(old, by: invocation.text("--by")) }
    })

  private static let add = CommandSpec(
    "add", "Add an empty node to the cluster",
    discussion: "First start the node with an empty data directory. It votes when it has caught up.\n\n\(common)",
    arguments: [ArgumentSpec("ADDRESS", "Its client address, host:port.")], options: options,
    examples: [.init("quartet cluster add 10.1.3.2:7400 --plan", "Preview the resulting fault tolerance.")],
    action: .asynchronous { invocation in
      try await MembershipChange.run(invocation) { try await $0.add(at: invocation.required(0)) }
    })

  private static let remove = CommandSpec(
    "remove", "Remove a node from the cluster",
    discussion: "The node first transfers any leadership. It can rejoin only with an empty disk.\n\n\(common)",
    arguments: [ArgumentSpec("NODE", "The node to remove. It may be up or down.")], options: options,
    examples: [
      .init(
        "quartet cluster remove wales-2 --accept-loss-of 'supplier A'",
        "Remove a node, accepting that an outage of supplier A would then stop writes.")
    ],
    action: .asynchronous { invocation in
      let node = try name(invocation.required(0))
      return try await MembershipChange.run(invocation) { try $0.remove(node) }
    })

  private static let apply = CommandSpec(
    "apply", "Change the cluster to match a topology file",
    discussion: """
      Adds the nodes that are new in the file, replaces those that answer with an empty disk, and removes those that \
      the file lacks, as one membership change. It also records addresses, labels and the survival goals ('survives'), \
      and gives a local quorum to the nations listed under 'ruled-at-home'. On a terminal it asks before it removes a \
      node, lowers a goal or changes which nations have a local quorum.

      \(common)
      """,
    arguments: [ArgumentSpec("FILE", "A topology file.")],
    options: [OptionSpec("--yes", nil, "Do not ask for confirmation.")] + options,
    examples: [.init("quartet cluster apply nodes.topology --plan", "Show how the file differs from the cluster.")],
    action: .asynchronous { invocation in
      let file = try TopologyFile(reading: invocation.required(0))
      return try await MembershipChange.run(invocation, asksFirst: !invocation.has("--yes")) {
        try await $0.apply(file)
      }
    })

  private static func name(_ text: String) throws(CommandFailure) -> NodeID {
    guard let node = NodeID(text.lowercased()) else { throw .usage("'\(text)' is not a valid node name") }
    return node
  }
}
