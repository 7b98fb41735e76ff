import QuartetBase

extension NodeConfiguration {
  /// Every knob of a node. The example file, which `schema.example()` prints, is its documentation.
  public static let schema = SettingsSchema(
    title: "Settings of one Quartet node. Lines that begin with # and no blank show the default.",
    [own, listen, tls, nodes, raft, log, storage, backup, retention, service, diagnostics])

  private static let own = SettingsSchema.Table(
    "", doc: "Who this node is and where its data lies.",
    [
      Knob("name", .nodeName, .refused(example: .text("england-1")), "The node's name, never given to another store."),
      Knob("nation", .nation, .refused(example: .text("england")), "The nation where the node stands."),
      Knob(
        "supplier", .supplier, .refused(example: .text("A")),
        "The organisation that runs the node. Survival counts suppliers, so write it alike everywhere."),
      labels,
      Knob(
        "data", .path, .refused(example: .text("/var/lib/quartet/england-1")),
        "The data directory. One process at a time uses it; it is locked."),
    ])

  private static let labels = Knob(
    "labels", .labels, .means(.text("")),
    "Further failure domains of the node, such as its building or certificate authority, that survival goals may name.")

  private static let listen = SettingsSchema.Table(
    "listen",
    doc: """
      The addresses at which this node listens. A host name stands for those of its addresses that this machine has; \
      the node waits until there is one. Without [tls], client and peer must be on loopback.
      """,
    [
      Knob("client", .address(listening: true), .means(.text("127.0.0.1:7400")), "For native clients."),
      Knob("peer", .address(listening: true), .means(.text("127.0.0.1:7401")), "For other nodes."),
      Knob(
        "http", .address(listening: true), .means(.text("127.0.0.1:7402")),
        "For plain keys, health and metrics. Without [tls], on any address but loopback /livez, /readyz and /metrics alone are served."),
    ])

  private static let tls = SettingsSchema.Table(
    "tls",
    doc: """
      With these three files every connection uses TLS; 'quartet cert node' makes them. Set all or none. Renewed files \
      are taken up within seconds, without a restart.
      """,
    [
      Knob("root", .path, .off(example: .text("/etc/quartet/tls/root.pem")), "The cluster's root certificate."),
      Knob(
        "certificate", .path, .off(example: .text("/etc/quartet/tls/node.pem")),
        "The node's certificate, followed by its authority's. It must have this node's name, nation and supplier."),
      Knob(
        "key", .path, .off(example: .text("/etc/quartet/tls/node.key")),
        "The node's private key. Only its owner may have access to the file."),
    ])

  private static let nodes = SettingsSchema.Table(
    "node", isRepeated: true,
    doc: """
      One table for each node of the cluster, with the addresses at which the others and clients reach it. This \
      node may be among them, so that all nodes can share one list.
      """,
    [
      Knob("name", .nodeName, .refused(example: .text("scotland-1")), "The node's name."),
      Knob("nation", .nation, .refused(example: .text("scotland")), "The nation where it stands."),
      Knob("supplier", .supplier, .refused(example: .text("B")), "The organisation that runs it."),
      labels,
      Knob("client", .address(listening: false), .refused(example: .text("127.0.0.1:7410")), "For native clients."),
      Knob("peer", .address(listening: false), .refused(example: .text("127.0.0.1:7411")), "For other nodes."),
      Knob("http", .address(listening: false), .refused(example: .text("127.0.0.1:7412")), "For HTTP."),
    ])

  private static let raft = SettingsSchema.Table(
    "raft",
    doc: """
      Timers of consensus. The defaults suit round trips of up to about 15 ms, as within the United Kingdom, and let \
      writes resume within a second of a leader's loss. All nodes should have the same. Where reads are confirmed by \
      lease, set reads-confirmed-by = "majority" on all nodes before election-min is lowered on any: a lease may rest on what a \
      node promised before it was started again.
      """,
    [
      Knob(
        "heartbeat", .duration(.milliseconds(5) ... .seconds(10)), .means(.duration(.milliseconds(50))),
        "How often a leader tells followers that it is alive."),
      Knob(
        "election-min", .duration(.milliseconds(15) ... .seconds(60)), .means(.duration(.milliseconds(300))),
        "The shortest silence after which a follower stands for election. At least three heartbeats."),
      Knob(
        "election-max", .duration(.milliseconds(20) ... .seconds(120)), .means(.duration(.milliseconds(600))),
        "The longest such silence; each round draws one between the two. At least one and a half times election-min."),
      Knob(
        "max-drift", .duration(.zero ... .seconds(15)), .off(example: .duration(.milliseconds(50))),
        """
        By how much the clocks of two nodes may come apart during one lease; a lease ends that much before \
        election-min. Unless it is set, a sixth of election-min, which is the least: programs that keep the time may slow \
        one clock by 8 % and hurry another by as much. At most a quarter.
        """),
      Knob(
        "reads-confirmed-by", .choice(["lease", "majority"]), .means(.text("majority")),
        """
        How a leader knows, when it answers a linearizable read, that it still leads. With "majority" it asks the others each \
        time, one round trip for all reads that wait. With "lease" its clock tells, which costs nothing. Set "lease" only \
        where the clock never stands still: a hypervisor may stop a machine together with its clock, for a migration or a \
        snapshot, and reads would then be stale.
        """),
      Knob(
        "leader-preference", .choice(["nation", "none"]), .means(.text("nation")),
        """
        Where leaders should be. With "nation" the leader of each keyspace that is called like a nation is brought to a \
        node of that nation, by handing leadership over, once such a node has been well for leader-patience; a transfer by \
        hand lasts until then. Elections are not touched by it.
        """),
      Knob(
        "system-leader", .nation, .off(example: .text("wales")),
        "The nation to which the leader of the keyspace 'system' is brought in the same way."),
      Knob(
        "leader-patience", .duration(.seconds(1) ... .seconds(3_600)), .means(.duration(.seconds(10))),
        """
        How long a node must have been heard, caught up and quick to write before it is handed leadership by preference; \
        and how long it is left alone after leadership was lost there, twice as long each time.
        """),
    ])

  private static let log = SettingsSchema.Table(
    "log", doc: "How much of each group's log is kept for followers that lag; one further behind takes a snapshot.",
    [
      Knob(
        "retention-bytes", .size((1 << 20)...(1 << 40)), .means(.size(256 << 20)),
        "Bytes of applied entries that are kept."),
      Knob(
        "retention-entries", .integer(1_000...1_000_000_000), .means(.integer(100_000)),
        "Applied entries that are kept; the log is cut when either is exceeded."),
    ])

  private static let storage = SettingsSchema.Table(
    "storage", doc: "The files of SQLite and the space they take.",
    [
      Knob(
        "checkpoint-pages", .integer(100...1_000_000), .means(.integer(1_000)),
        "Pages of 4 KiB in a write-ahead log at which the writing thread begins to move them into the database."),
      Knob(
        "wal-cap", .size((1 << 20)...(1 << 36)), .means(.size(128 << 20)),
        "The size of a write-ahead log at which readers that hold it are cancelled. At least two checkpoints."),
      Knob("reader-threads", .integer(1...64), .means(.integer(2)), "Threads that read for clients."),
      Knob(
        "reserve", .size(0...(1 << 36)), .means(.size(64 << 20)),
        "Disk space set aside at the start and used to finish what was accepted when the disk is full."),
      Knob(
        "low-space", .size(0...(1 << 40)), .means(.size(128 << 20)),
        """
        Free space of the data directory's volume below which the node says that it is low. Once a majority of a \
        keyspace's nodes is low, new data is refused; deletes, compaction and an administrator's writes are still accepted.
        """),
      Knob(
        "power-loss-vfs", .boolean, .means(.boolean(false)),
        "Keeps what was not synced in memory only, so that a kill loses what a power cut would. For drills."),
      Knob(
        "fault-file", .path, .off(example: .text("/run/quartet/england-1.faults")),
        "A file that tells the node which disk faults to inject; 'quartet node --help' lists them. For drills."),
      Knob(
        "scrub-pause", .duration(.milliseconds(10) ... .seconds(3_600)), .means(.duration(.seconds(1))),
        """
        The rest between two slices of the background reading that finds rows which have rotted on the disk: a slice is at \
        most 5,000 rows or 8 MiB. It is followed by one pause for each 20 ms that it took, and by 30 at most. A small state is \
        read once in sixty pauses, and the largest are read within a day whatever stands here.
        """),
    ])

  private static let backup = SettingsSchema.Table(
    "backup",
    doc: """
      With a directory and a certificate this node writes encrypted backups of all keyspaces, all the time. Nodes of at \
      least two suppliers should, each to storage of its own.
      """,
    [
      Knob(
        "directory", .path, .off(example: .text("/mnt/backup/quartet")),
        "The repository. The node never makes this directory, so it writes nothing while the storage is not mounted."),
      Knob(
        "certificate", .path, .off(example: .text("/etc/quartet/backup.pem")),
        "One or more certificates with EC or RSA keys. Each of their private keys opens the files. Keep those elsewhere."),
    ]
      + Nation.allCases.map {
        Knob(
          "\($0)-certificate", .path, .off(example: .text("/etc/quartet/backup-\($0).pem")),
          "The certificates for the keyspace '\($0)', in place of those above.")
      } + [
        Knob(
          "interval", .duration(.milliseconds(100) ... .seconds(30)), .means(.duration(.seconds(10))),
          "How often the changes are written. About so much is lost if all nodes are."),
        Knob(
          "base-interval", .duration(.seconds(60) ... .seconds(366 * 86_400)), .means(.duration(.seconds(30 * 86_400))),
          "How often a new full copy is written, so that older files can be pruned."),
      ])

  private static let retention = SettingsSchema.Table(
    "retention", doc: "Compaction by rule. The leader of a keyspace goes by its own setting, so give all nodes the same.",
    [
      Knob(
        "history", .duration(.seconds(1) ... .seconds(3_660 * 86_400)), .off(example: .duration(.seconds(35 * 86_400))),
        """
        Earlier values and deleted keys of the four nations are compacted away after this time, once they are in a \
        backup. 'quartet kv revert' and 'quartet audit' reach back so far.
        """)
    ])

  private static let service = SettingsSchema.Table(
    "service", doc: "What clients may ask for; beyond it they are refused early.",
    [
      Knob("max-connections", .integer(16...100_000), .means(.integer(4_096)), "Connections of clients at one time."),
      Knob(
        "http-header-max", .size(1_024...(1 << 20)), .means(.size(32 << 10)),
        "Bytes of the first line and headers of a request."),
      Knob(
        "http-body-max", .size((64 << 10)...(64 << 20)), .means(.size(8 << 20)),
        "Bytes of the body of a request; Base64 adds a third to the store's own limits."),
      Knob(
        "http-idle", .duration(.seconds(1) ... .seconds(3_600)), .means(.duration(.seconds(30))),
        "How long a connection may be silent between and within requests."),
      Knob(
        "http-request-max", .duration(.seconds(1) ... .seconds(3_600)), .means(.duration(.seconds(60))),
        "How long the sending of one request may take. At least http-idle."),
      etcdKeyspace,
    ])

  static let etcdKeyspace: Knob = Knob(
    "etcd-keyspace", .nation, .off(example: .text("england")),
    """
    The keyspace that is served at /v3, for etcd's clients that cannot be given another path. All nodes must have the \
    same, because these clients move from node to node.
    """)

  private static let diagnostics = SettingsSchema.Table(
    "diagnostics", doc: "What the node says about itself. Keys and values of data are never logged.",
    [
      Knob(
        "log-level", .choice(LogLevel.allCases.map(\.rawValue)), .means(.text("info")),
        "The least serious message that is written.")
    ])
}
