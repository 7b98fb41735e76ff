/// All commands.
enum CommandTree {
  static let clusterOption = OptionSpec(
    "--cluster", "FILE",
    "A cluster.json, a topology file or a node's HOST:PORT. Default: $QUARTET_CLUSTER, or .quartet/cluster.json here or "
      + "in a parent directory.")
  static let timeoutOption = OptionSpec("--timeout", "TIME", "Timeout for each request. Default 10s.", .duration)

  static let root: CommandSpec = CommandSpec(
    "quartet", "Quartet, a replicated store of patient encounters in four nations",
    discussion: """
      Start with 'quartet dev', which runs a five-node cluster on this machine with synthetic encounters. Then, from \
      another shell, read and write with 'quartet kv' and inspect the cluster with 'quartet cluster status'.
      """,
    examples: [
      .init("quartet dev", "Run a local cluster; Ctrl-C stops it."),
      .init("quartet kv put greeting hello --keyspace wales", "Write a key."),
      .init("quartet kv get greeting --keyspace wales", "Print its value, byte for byte."),
      .init("quartet cluster status", "Show leaders, lag and fault tolerance."),
    ],
    children: [DevCommands.spec, NodeCommand.spec, ServeCommand.spec, ClusterCommands.spec, KVCommands.spec, AsideCommands.spec]
      + [CertCommands.spec, GrantCommand.spec, RoleCommands.spec, TokenCommands.spec, OpenIDCommands.spec, RulesCommands.spec]
      + [AuditCommand.spec, DiffCommand.spec, BackupCommands.spec, RestoreCommand.spec] + DeskGroup.all.map(\.spec)
      + [FHIRCommands.spec, GenerateCommand.spec, SimulateCommand.spec, HelpCommand.version, HelpCommand.help])
}
