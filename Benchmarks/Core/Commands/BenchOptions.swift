import QuartetCLI

/// Describes the options that ``RunOptions`` reads.
enum BenchOptions {
  /// Options that every command accepts, except `faults`, `capacity`, `clean` and `version`.
  static let shared: [OptionSpec] = [
    .init("--target", "SYSTEM", "The system to start and measure: quartet (default), etcd or postgres."),
    .init(
      "--protocol", "NAME",
      "native (the Swift library; default), http (the etcd JSON API), fhir, or thin (the library's protocol from one "
        + "thread for each processor, for puts only)."),
    .init("--tls", nil, "Start the cluster with mutual TLS. A running cluster uses the setting in its cluster file."),
    .init("--roles", nil, "Like --tls, but the clients authenticate as a service, so their permissions are checked."),
    .init("--encrypt", nil, "Start the cluster with encryption of clinical data."),
    .init("--nodes", "3|5|7", "The number of nodes to start. Default 5. PostgreSQL always has 3."),
    .init(
      "--workload", "NAME",
      "The workload to run. Default put. Over FHIR, and for 'capacity', the default is winter-weekend."),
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
    .init(
      "--warm-up", "TIME", "How long to run the load before measuring. Default 2s, or 20s for 'capacity' over FHIR."),
    .init("--value-size", "BYTES", "The size of each value. Default 256."),
    .init(
      "--keys", "N",
      "The number of keys to use. For winter-weekend, it is the number of calls that are kept open. "
        + "Default 10,000, or 1,000 over FHIR."
    ),
    .init("--seed", "N", "The random seed of the operations. Default 1."),
    .init("--rate", "PER-SECOND", "Open loop: start this many operations a second, however slow the answers are."),
    .init(
      "--timeout", "TIME", "Time limit per operation, with retries. A bare number is milliseconds. Default 30s."),
    .init("--scale", "N", "winter-weekend: run N times the national load. Default 1."),
    .init("--hour", "0-23", "winter-weekend: the hour of the day whose load is simulated. Default 10, the peak."),
    .init(
      "--backlog", "CLIENTS", "winter-weekend: extra clients that enter a backlog of paper records as fast as they can."
    ),
    .init(
      "--surge", "N",
      "winter-weekend: grow the load N-fold during the first half of the run. "
        + "A value of 4 simulates the surge at 18:00 on a weekday."),
    .init(
      "--hot", nil,
      "winter-weekend: add contention. 50 dispatchers claim tasks from the same queue, "
        + "and 200 callers compete for 20 appointment slots."),
    .init(
      "--standbys", "any-1|first-2",
      "PostgreSQL: how many standbys must confirm a commit. Default any-1, which is a quorum."),
    .init("--rounds", "N", "How many times to repeat the comparison. Default 3."),
    .init("--kills", "N", "How many times to kill the leader. Default 30."),
    .init("--transfers", "N", "How many times to transfer leadership (Quartet only). Default 10."),
    .init("--cluster", "FILE", "Use the running cluster described by this cluster.json or topology file."),
    .init("--data", "DIR", "The directory for a temporary cluster's data. Default .quartet-bench."),
    .init("--history", "FILE", "Write one JSON line per operation, and check that the history is linearizable."),
    .init("--report", "FILE", "Write an HTML report with charts."),
    .init(
      "--kill", "WHAT",
      "Kill nodes with SIGKILL during the run. WHAT is 'leader' (England's leader), 'node' (one other node), or "
        + "'supplier' or 'nation' (all nodes of the leader's supplier or nation). "
        + "The cluster must have been started by this command or by 'quartet dev'."),
    .init("--syncs", nil, "Count the local servers' fsyncs. Needs root and a source checkout, and installs perf."),
    .init(
      "--thresholds", "FILE",
      "The baseline to compare with. Default Benchmarks/thresholds.json in the source checkout, or "
        + "thresholds-test-build.json for a build that is not fully optimised."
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
        "Send the load to this FHIR server of a running cluster. Repeat the option for each server. "
          + "The cluster file is needed too: give --cluster, or it is found in the same way as by 'quartet'."
      ).repeatable,
      .init(
        "--token-file", "FILE",
        "A file of bearer tokens for FHIR, one per line. Each needs the roles call-handling and dispatch, and has its "
          + "own quotas. Without this option, requests authenticate with your certificate."),
      .init("--fhir-ca", "FILE", "The CA of the FHIR servers' certificates. Default: the system's."),
      .init(
        "--queues", "N",
        "Over FHIR: the number of dispatch queues per nation. Fewer queues make each one longer. Default 200."),
      .init(
        "--synthetic-calls", nil,
        "Allow synthetic ambulance calls in a cluster that has its own key file, and so might hold real patients. "
          + "The calls are never removed."),
      .init("--clean", nil, "Remove this run's keys under bench/ at the end. Synthetic calls are never removed."),
      OptionSpec("--require", "LIST", "Thresholds that set the exit code, such as 'p99<250ms,failed=0'.").repeatable,
      .init(
        "--fault-command", "COMMAND",
        "A command that injects a fault, run with 'bash -e'. You must undo the fault yourself. "
          + "The report quotes the command, so it must not contain secrets."),
      .init("--fault-at", "TIME", "How long after the warm-up the fault begins. Default: halfway through the run."),
      .init("--chart", "FILE", "Write an SVG chart of the successes in each tenth of a second around the fault."),
      .init(
        "--step", "N",
        "Increase --scale or --rate by N at each step. "
          + "By default, the steps run 1, 1.5, 2, 3, 4, 6… times the starting load."),
      .init("--up-to", "N", "The highest --scale or --rate to try."),
    ]
}
