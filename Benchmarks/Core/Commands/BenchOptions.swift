import QuartetCLI

/// Describes the options that ``RunOptions`` reads.
enum BenchOptions {
  /// Options that every command accepts, except `faults`, `capacity`, `clean` and `version`.
  static let shared: [OptionSpec] = [
    .init("--target", "SYSTEM", "The system to start and measure: quartet (default), etcd or postgres."),
    .init("--protocol", "NAME", "native (the Swift library; default), http (the etcd JSON API) or fhir."),
    .init("--tls", nil, "Start the cluster with mutual TLS. A running cluster uses the setting in its cluster file."),
    .init("--roles", nil, "Like --tls, but the clients authenticate as a service, so their permissions are checked."),
    .init("--encrypt", nil, "Start the cluster with encryption of clinical data."),
    .init("--nodes", "3|5|7", "The number of nodes to start. Default 5. PostgreSQL always has 3."),
    .init("--workload", "NAME", "What the clients do. Default put, or winter-weekend over FHIR and for capacity."),
    .init(
      "--clients", "N",
      "The maximum number of operations in flight. Default 64, or 1,000 with --fhir. "
        + "For 'capacity' the default is 1,000, or 8,000 with the native protocol."),
    .init(
      "--connections", "N",
      "The number of connections that the clients share. With the native protocol, this counts library instances, "
        + "each connected to every node. The report shows the number used."),
    .init("--keyspaces", "1-4", "The number of nations that a key-value workload is spread over. Default 1."),
    .init("--seconds", "TIME", "How long to measure, as 30, 30s or 5m. Default 10s, or 20s for each capacity step."),
    .init("--warm-up", "TIME", "Unmeasured load before the run. Default 2s, or 20s for capacity over FHIR."),
    .init("--value-size", "BYTES", "The size of each value. Default 256."),
    .init(
      "--keys", "N",
      "The number of keys, or of calls that winter-weekend keeps open. Default 10,000, or 1,000 with --synthetic-calls."
    ),
    .init("--seed", "N", "The random seed of the operations. Default 1."),
    .init("--rate", "PER-SECOND", "Open loop: start this many operations a second, however slow the answers are."),
    .init(
      "--timeout", "TIME", "Time limit per operation, with retries. A bare number is milliseconds. Default 30s."),
    .init("--scale", "N", "winter-weekend: a multiple of the national load. Default 1."),
    .init("--hour", "0-23", "winter-weekend: the hour of the day. Default 10, the peak."),
    .init(
      "--backlog", "CLIENTS", "winter-weekend: extra clients that enter a backlog of paper records as fast as they can."
    ),
    .init(
      "--surge", "N",
      "winter-weekend: grow the load N-fold during the first half of the run. Use 4 for 18:00 on a weekday."),
    .init("--hot", nil, "winter-weekend: 50 dispatchers also claim from one queue, and 200 callers race for 20 slots."),
    .init("--standbys", "any-1|first-2", "PostgreSQL: how many standbys must confirm a commit. Default first-2."),
    .init("--rounds", "N", "How many times to repeat the comparison. Default 3."),
    .init("--kills", "N", "How many times to kill the leader. Default 30."),
    .init("--transfers", "N", "How many times to transfer leadership (Quartet only). Default 10."),
    .init("--cluster", "FILE", "Use the running cluster described by this cluster.json or topology file."),
    .init("--data", "DIR", "The directory for a temporary cluster's data. Default .quartet-bench."),
    .init("--history", "FILE", "Write one JSON line per operation, and check that the history is linearizable."),
    .init("--report", "FILE", "Write an HTML report with charts."),
    .init(
      "--kill", "WHAT",
      "Send SIGKILL to England's leader, another node, or the leader's supplier or nation. The values are leader, "
        + "node, supplier and nation. Only for a cluster that is started here or by 'quartet dev'."),
    .init("--syncs", nil, "Count the local servers' fsyncs. Needs root and a source checkout, and installs perf."),
    .init(
      "--thresholds", "FILE", "The baseline to compare with. Default Benchmarks/thresholds.json in the source checkout."
    ),
    .init("--keep", nil, "Save this run's figures as the new thresholds."),
  ]

  /// Options that a command accepts only if its help lists them.
  static let specific: [OptionSpec] =
    OptionSpec.tls + [
      .init(
        "--index-keys", "FILE", "The cluster's key file, needed by the 'calls' workload. Default: $QUARTET_INDEX_KEYS."),
      OptionSpec(
        "--fhir", "URL",
        "A FHIR server of the running cluster. Repeat it for each one. Without --cluster, the cluster file is the "
          + "one that 'quartet' would use."
      ).repeatable,
      .init(
        "--token-file", "FILE",
        "Bearer tokens for FHIR with the roles call-handling and dispatch, one per line. Each is a caller with its own "
          + "quotas. Default: your certificate."),
      .init("--fhir-ca", "FILE", "The CA of the FHIR servers' certificates. Default: the system's."),
      .init(
        "--queues", "N",
        "Over FHIR: the number of dispatch queues per nation. Fewer queues make each one longer. Default 200."),
      .init(
        "--synthetic-calls", nil, "Allow synthetic calls in a cluster with its own key file. They are never removed."),
      .init("--clean", nil, "Remove this run's plain keys at the end. Calls are never removed."),
      OptionSpec("--require", "LIST", "Thresholds that set the exit code, such as 'p99<250ms,failed=0'.").repeatable,
      .init(
        "--fault-command", "COMMAND",
        "A command that injects a fault, run with 'bash -e'. You must undo the fault yourself. "
          + "The report quotes the command, so it must not contain secrets."),
      .init("--fault-at", "TIME", "When the fault begins, after the warm-up. Default: halfway."),
      .init("--chart", "FILE", "Write an SVG chart of the successes in each tenth of a second around the fault."),
      .init(
        "--step", "N", "Add this to --scale or --rate for each step. Default: 1, 1.5, 2, 3, 4, 6… times the first."),
      .init("--up-to", "N", "The highest --scale or --rate to try."),
    ]
}
