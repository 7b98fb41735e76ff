import QuartetBase

extension NodeConfiguration {
  /// Every knob of a node. The example file, which `schema.example()` prints, is its documentation.
  public static let schema = SettingsSchema(
    title: "Settings of one Quartet node. A commented-out setting shows its default, or an example if it has none.",
    [own, listen, tls, nodes, raft, log, storage, backup, retention, service, diagnostics])

  private static let own = SettingsSchema.Table(
    "", doc: "The node's identity and data directory.",
    [
      Knob("name", .nodeName, .refused(example: .text("england-1")), "The node's name, unique in the cluster."),
      Knob("nation", .nation, .refused(example: .text("england")), "The node's nation."),
      Knob(
        "supplier", .supplier, .refused(example: .text("A")),
        "The organisation that runs the node. It is a failure domain, so spell it the same everywhere."),
      labels,
      Knob(
        "data", .path, .refused(example: .text("/var/lib/quartet/england-1")),
        "The data directory. It is locked by one process at a time."),
    ])

  private static let labels = Knob(
    "labels", .labels, .means(.text("")),
    "Other failure domains of the node, such as its building. A survival goal can require tolerating the loss of one.")

  private static let listen = SettingsSchema.Table(
    "listen",
    doc: """
      The addresses on which the node listens. If you give a host name, the node waits until that name resolves to \
      this machine. Without [tls], the client and peer addresses must be loopback addresses.
      """,
    [
      Knob("client", .address(listening: true), .means(.text("127.0.0.1:7400")), "The address for native clients."),
      Knob("peer", .address(listening: true), .means(.text("127.0.0.1:7401")), "The address for other nodes."),
      Knob(
        "http", .address(listening: true), .means(.text("127.0.0.1:7402")),
        "For the key-value API, health and metrics. Without [tls], a non-loopback address serves only /livez, /readyz and /metrics."),
    ])

  private static let tls = SettingsSchema.Table(
    "tls",
    doc: """
      With these three files every connection uses TLS; 'quartet cert node' creates them. Set all or none. Renewed \
      files are reloaded within seconds, without a restart.
      """,
    [
      Knob("root", .path, .off(example: .text("/etc/quartet/tls/root.pem")), "The cluster's root certificate."),
      Knob(
        "certificate", .path, .off(example: .text("/etc/quartet/tls/node.pem")),
        "The node's certificate, followed by its authority's. It must have this node's name, nation and supplier."),
      Knob(
        "key", .path, .off(example: .text("/etc/quartet/tls/node.key")),
        "The node's private key. Only its owner and group may have access to the file."),
    ])

  private static let nodes = SettingsSchema.Table(
    "node", isRepeated: true,
    doc: """
      One table for each node of the cluster, with the addresses at which the others and clients reach it. This \
      node may be among them, so that all nodes can share one list.
      """,
    [
      Knob("name", .nodeName, .refused(example: .text("scotland-1")), "The node's name."),
      Knob("nation", .nation, .refused(example: .text("scotland")), "The node's nation."),
      Knob("supplier", .supplier, .refused(example: .text("B")), "The organisation that runs it."),
      labels,
      Knob("client", .address(listening: false), .refused(example: .text("127.0.0.1:7410")), "The address for native clients."),
      Knob("peer", .address(listening: false), .refused(example: .text("127.0.0.1:7411")), "The address for other nodes."),
      Knob("http", .address(listening: false), .refused(example: .text("127.0.0.1:7412")), "The address for HTTP clients."),
    ])

  private static let raft = SettingsSchema.Table(
    "raft",
    doc: """
      Raft timers. The defaults suit round trips of up to about 15 ms, as within the United Kingdom, and let writes \
      resume within a second of a leader's loss. All nodes should use the same values. If reads use leader leases, set \
      reads-confirmed-by = "majority" on all nodes before you lower the election timeouts on any. Otherwise a \
      restarted node, which withholds its vote only for its own election-max, \
      could help to elect a new leader while the old leader's lease is still valid.
      """,
    [
      Knob(
        "heartbeat", .duration(.milliseconds(5) ... .seconds(10)), .means(.duration(.milliseconds(50))),
        "The interval between a leader's heartbeats."),
      Knob(
        "election-min", .duration(.milliseconds(15) ... .seconds(60)), .means(.duration(.milliseconds(300))),
        "The minimum election timeout. At least three heartbeats."),
      Knob(
        "election-max", .duration(.milliseconds(20) ... .seconds(120)), .means(.duration(.milliseconds(600))),
        "The maximum of the randomised election timeout. At least one and a half times election-min."),
      Knob(
        "max-drift", .duration(.zero ... .seconds(15)), .off(example: .duration(.milliseconds(50))),
        """
        The safety margin for clock drift between nodes: a leader lease lasts for election-min minus this value. It \
        must be between a sixth (the default) and a quarter of election-min. A sixth is needed because time daemons \
        can slow one clock by 8 % and speed up another by as much.
        """),
      Knob(
        "reads-confirmed-by", .choice(["lease", "majority"]), .means(.text("majority")),
        """
        How a leader confirms its leadership for a linearizable read. With "majority" it asks a quorum each time, one \
        round trip for all waiting reads. With "lease" it relies on a leader lease, with no round trip. Set "lease" \
        only where the clock never pauses: a hypervisor may stop a machine together with its clock, for a migration or \
        a snapshot, and reads would then be stale.
        """),
      Knob(
        "leader-preference", .choice(["nation", "none"]), .means(.text("nation")),
        """
        Where leaders should be. With "nation" the leadership of a nation's keyspace is transferred to a node in that \
        nation, once that node has been healthy for leader-patience. This also undoes a manual transfer to another \
        nation. The setting does not affect which node can win an election.
        """),
      Knob(
        "system-leader", .nation, .off(example: .text("wales")),
        "The preferred nation for the leader of the keyspace 'system'."),
      Knob(
        "leader-patience", .duration(.seconds(1) ... .seconds(3_600)), .means(.duration(.seconds(10))),
        """
        How long a preferred node must be reachable, caught up and quick to write before it is given leadership. If it \
        then loses leadership, the next attempt also waits this long, and the wait doubles with each further loss.
        """),
    ])

  private static let log = SettingsSchema.Table(
    "log", doc: "How much of each Raft log is kept for lagging followers. A follower that needs older entries gets a snapshot.",
    [
      Knob(
        "retention-bytes", .size((1 << 20)...(1 << 40)), .means(.size(256 << 20)),
        "How many bytes of applied entries to keep."),
      Knob(
        "retention-entries", .integer(1_000...1_000_000_000), .means(.integer(100_000)),
        "How many applied entries to keep. The Raft log is compacted when it exceeds this or retention-bytes."),
    ])

  private static let storage = SettingsSchema.Table(
    "storage", doc: "SQLite files and disk space.",
    [
      Knob(
        "checkpoint-pages", .integer(100...1_000_000), .means(.integer(1_000)),
        "The size of a write-ahead log, in 4 KiB pages, at which a checkpoint starts."),
      Knob(
        "wal-cap", .size((1 << 20)...(1 << 36)), .means(.size(128 << 20)),
        """
        When a write-ahead log reaches this size, the reads that prevent its checkpoint are cancelled. It must be at \
        least twice the size that checkpoint-pages sets.
        """),
      Knob("reader-threads", .integer(1...64), .means(.integer(2)), "The number of threads that serve reads."),
      Knob(
        "reserve", .size(0...(1 << 36)), .means(.size(64 << 20)),
        "Disk space reserved at startup, to finish accepted writes when the disk is full."),
      Knob(
        "low-space", .size(0...(1 << 40)), .means(.size(128 << 20)),
        """
        Free space on the data directory's volume below which the node reports low space. Once a majority of a \
        keyspace's nodes is low, new data is refused; deletes, compaction and an administrator's writes are still \
        accepted.
        """),
      Knob(
        "power-loss-vfs", .boolean, .means(.boolean(false)),
        "Keeps unsynced writes only in memory, so that a kill simulates a power loss. For drills."),
      Knob(
        "fault-file", .path, .off(example: .text("/run/quartet/england-1.faults")),
        "A file that tells the node which disk faults to inject; 'quartet node --help' lists them. For drills."),
      Knob(
        "scrub-pause", .duration(.milliseconds(10) ... .seconds(3_600)), .means(.duration(.seconds(1))),
        """
        The pause between batches of the background scrub, which detects corrupt rows. A batch is at most 5,000 rows \
        or 8 MiB. After a slow batch the pause is longer: this value for each 20 ms of work, up to 30 times this value. \
        A small keyspace is scrubbed at intervals of 60 times this value (a minute by default). Even the largest is \
        scrubbed within a day, regardless of this setting.
        """),
    ])

  private static let backup = SettingsSchema.Table(
    "backup",
    doc: """
      With a directory and a certificate this node writes encrypted backups of all keyspaces continuously. Enable this \
      on nodes of at least two suppliers, with separate storage.
      """,
    [
      Knob(
        "directory", .path, .off(example: .text("/mnt/backup/quartet")),
        "The directory for backups. The node never creates it, so that nothing is written if its storage is not mounted."),
      Knob(
        "certificate", .path, .off(example: .text("/etc/quartet/backup.pem")),
        """
        A file with one or more certificates (EC or RSA) for encrypting the backups. The private key of any one of \
        them can decrypt the backups, so keep the private keys off this node.
        """),
    ]
      + Nation.allCases.map {
        Knob(
          "\($0)-certificate", .path, .off(example: .text("/etc/quartet/backup-\($0).pem")),
          "The certificates that encrypt the backups of the keyspace '\($0)'. Overrides the setting 'certificate'.")
      } + [
        Knob(
          "interval", .duration(.milliseconds(100) ... .seconds(30)), .means(.duration(.seconds(10))),
          "How often changes are backed up. If all nodes are lost, roughly the last interval's writes are lost too."),
        Knob(
          "base-interval", .duration(.seconds(60) ... .seconds(366 * 86_400)), .means(.duration(.seconds(30 * 86_400))),
          "How often a new full backup is written, so that older files can be pruned."),
      ])

  private static let retention = SettingsSchema.Table(
    "retention", doc: "Automatic compaction. Give all nodes the same setting. Leaders use the longest time that a node reports.",
    [
      Knob(
        "history", .duration(.seconds(1) ... .seconds(3_660 * 86_400)), .off(example: .duration(.seconds(35 * 86_400))),
        """
        Earlier values and deleted keys of the four nations are compacted away after this time, once they are in a \
        backup. 'quartet kv revert' and 'quartet audit' reach back this far. If it is unset, a cluster that was set \
        up with TLS by 0.9.0 or later keeps 35 days.
        """)
    ])

  private static let service = SettingsSchema.Table(
    "service", doc: "Client limits. Requests beyond them are refused early.",
    [
      Knob("max-connections", .integer(16...100_000), .means(.integer(4_096)), "Maximum client connections."),
      Knob(
        "http-header-max", .size(1_024...(1 << 20)), .means(.size(32 << 10)),
        "Maximum size of a request line and headers."),
      Knob(
        "http-body-max", .size((64 << 10)...(64 << 20)), .means(.size(8 << 20)),
        "Maximum size of a request body; Base64 adds a third to the size of keys and values."),
      Knob(
        "http-idle", .duration(.seconds(1) ... .seconds(3_600)), .means(.duration(.seconds(30))),
        "How long a connection may be idle between and within requests."),
      Knob(
        "http-request-max", .duration(.seconds(1) ... .seconds(3_600)), .means(.duration(.seconds(60))),
        "How long sending one request may take. At least http-idle."),
      etcdKeyspace,
    ])

  static let etcdKeyspace: Knob = Knob(
    "etcd-keyspace", .nation, .off(example: .text("england")),
    """
    The keyspace that is served at /v3, for etcd clients whose URL path cannot be configured. Set the same keyspace \
    on all nodes, because these clients switch between nodes.
    """)

  private static let diagnostics = SettingsSchema.Table(
    "diagnostics", doc: "Logging. Keys and values are never logged.",
    [
      Knob(
        "log-level", .choice(LogLevel.allCases.map(\.rawValue)), .means(.text("info")),
        "The lowest severity that is logged."),
      Knob("log-format", .choice(["text", "json"]), .means(.text("text")), "With json, each line is a JSON object."),
    ])
}
