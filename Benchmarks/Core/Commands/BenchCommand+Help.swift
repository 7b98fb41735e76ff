public import QuartetCLI

extension BenchCommand {
  public static let root: CommandSpec = CommandSpec(
    "quartet-bench", "Load tests and benchmarks for Quartet",
    discussion: """
      To learn whether a deployed cluster can handle winter load, start with 'capacity'. Then use 'run' with \
      --fault-command to see what the loss of a supplier costs. Without --cluster or --fhir, both start a cluster on \
      this machine. Ctrl-C prints the figures so far.

      Exit codes:

      \(list([
        ("0", "All thresholds were met."),
        ("1", "An operation failed, a threshold was missed, or a check found a lost write."),
        ("64", "Invalid or refused command line."),
        ("69", "The run, its fault or its clean-up could not be completed."),
        ("130", "Interrupted."),
      ]))
      """,
    options: [OptionSpec("--json", nil, "Print the report as JSON.")],
    examples: [
      .init("quartet-bench run --workload put --clients 64", "Measure puts on five local nodes."),
      .init("quartet-bench capacity \(overFHIR)", "Find a deployed cluster's capacity."),
    ],
    children: allCases.map { command in
      var spec: CommandSpec = command.page
      spec.options = command.options
      return spec
    })

  private static let overFHIR: String = "--fhir https://fhir-1.example.org --token-file token --synthetic-calls"

  private static let thresholds: String = """
    A threshold compares a figure with a limit, as in p99<250ms, using <, <=, =, >= or >. The figures are p50, p99, \
    p99.9 or any other percentile, max, gap (the longest time in which no nation had a success), rate (successes a \
    second) and failed (a count, or a percentage such as 0.1%). To restrict a threshold to some operations, add a \
    prefix, as in writes.p99, reads.p99 or dispatch.p99. \
    Latency counts from an operation's scheduled start, and covers successes only. So failed=0 applies unless \
    you set another limit on failed.
    """

  private static let access: String = """
    To test a running cluster, you need its cluster file and, with TLS, a certificate. Clinical workloads (calls, and \
    winter-weekend over FHIR) leave synthetic calls in it permanently, so prefer a staging cluster. \
    The other workloads write plain keys under bench/. An administrator prepares a load tester like this:

      quartet cert service load --authority pki/care
      quartet role set load-test 'delete:*:bench/' 'read:*:meta/index-keys' --kib-per-second 1000000
      quartet grant care/service/load load-test
      quartet token create load --role call-handling,dispatch,load-test --serve --supplier care > token
    """

  private static func list(_ rows: [(name: String, meaning: String)]) -> String {
    let width: Int = (rows.map(\.name.count).max() ?? 0) + 2
    return rows.map { "  \($0.name)\(String(repeating: " ", count: width - $0.name.count))\($0.meaning)" }
      .joined(separator: "\n")
  }

  private static func workloads(without omitted: [String] = []) -> String {
    "Workloads:\n\n" + list(Workload.summaries.filter { !omitted.contains($0.name) })
  }

  private var page: CommandSpec {
    switch self {
    case .run:
      CommandSpec(
        rawValue, "Measure one workload, optionally with a fault",
        discussion: """
          It starts a cluster on this machine, unless --cluster or --fhir names a running one. Each client waits for \
          its last answer (a closed loop), unless --rate or winter-weekend sets a schedule (an open loop). \
          Unless you set a latency threshold, winter-weekend has max<5s, and the other workloads have none.

          \(Self.thresholds)

          \(Self.access)

          \(Self.workloads())
          """,
        examples: [
          .init(
            "quartet-bench run --cluster cluster.json --rate 500 --require 'p99<250ms,failed=0' --clean",
            "Measure puts on a running cluster."),
          .init(
            "quartet-bench run \(Self.overFHIR) \\\n"
              + "    --seconds 1m --report fault.html \\\n"
              + "    --fault-command 'for n in england-1 scotland-1; do ssh $n systemctl kill -s STOP quartet; done'",
            "Run the national peak load, and freeze one supplier's nodes. Resume them afterwards with -s CONT. "
              + "A graceful stop would transfer leadership first, and so hide the cost of a failure."),
        ])
    case .capacity:
      CommandSpec(
        rawValue, "Raise the load in steps, and report the last rate that met the thresholds",
        discussion: """
          It starts a cluster on this machine, unless --cluster or --fhir names a running one. The last step overloads \
          that cluster, unless --up-to ends the search earlier. The first step is --scale 1, the national peak, or \
          --rate 500. If it fails, the exit code is 1. To measure without a supplier, stop its nodes first.

          Each step must serve 90 % of its rate. Unless you set a latency threshold, it must also meet p99<250ms, and for \
          winter-weekend writes.p99<250ms and max<5s.

          \(Self.thresholds)

          \(Self.access)

          \(Self.workloads(without: ["calls"]))
          """,
        examples: [
          .init(
            "quartet-bench capacity \(Self.overFHIR) \\\n    --report winter.html",
            "Can this cluster handle the winter peak?"),
          .init(
            "quartet-bench capacity --cluster cluster.json --workload put --step 500 --clean",
            "Puts, in steps of 500 a second."),
        ])
    case .clean:
      CommandSpec(
        rawValue, "Remove the plain keys that earlier runs left in a cluster",
        discussion: """
          It removes the keys under bench/NUMBER-NUMBER/ in the four nations, including those of a run in progress. Their \
          history stays until the next compaction. Without --cluster, it uses the same cluster file as 'quartet'.
          """,
        examples: [.init("quartet-bench clean --cluster cluster.json", "Clean up after a run without --clean.")])
    case .report:
      CommandSpec(
        rawValue, "Make an HTML report from JSON reports",
        arguments: [ArgumentSpec("FILE", "The --json output of run, capacity, versus or strain.", .any)],
        examples: [
          .init(
            "quartet-bench report capacity.json fault.json --report winter.html", "Combine two reports on one page.")
        ])
    case .compare:
      CommandSpec(
        rawValue, "Show two JSON reports side by side",
        arguments: [
          ArgumentSpec(
            "BEFORE", "The --json output of run, versus or capacity. For capacity, the last passing step is used."),
          ArgumentSpec("AFTER", "The report to compare it with."),
        ],
        examples: [.init("quartet-bench compare before.json after.json", "What has an upgrade changed?")])
    case .versus:
      CommandSpec(
        rawValue, "Compare Quartet with etcd or PostgreSQL on this machine",
        discussion: """
          The systems take turns, and each pair of runs gives a ratio. Run it from a clone's build directory. It \
          installs the other system from Debian. Etcd has no suppliers, so --kill supplier kills its leader and as \
          many members as Quartet loses.

          \(Self.workloads(without: ["calls", "winter-weekend"]))
          """,
        arguments: [ArgumentSpec("PEER", "etcd or postgres.", .one, .word(["etcd", "postgres"]))],
        examples: [
          .init(
            "quartet-bench versus etcd --tls --clients 256 --connections 64", "Reproduce the comparison in the README.")
        ])
    case .failover:
      CommandSpec(
        rawValue, "Measure write pauses when a local cluster's leader is killed or transferred",
        discussion: """
          The load is puts. After a kill, the goals are a pause of at most 800 ms, and a wait of at most 1 s for \
          requests in flight. A leadership transfer may pause writes for 50 ms.
          """,
        examples: [.init("quartet-bench failover --kills 3 --transfers 7", "A short run.")])
    case .faults:
      CommandSpec(
        rawValue, "Measure write pauses during a supplier's partial failure, compared with etcd",
        discussion: """
          Each run starts five TLS nodes in separate network namespaces, and takes 10 to 15 s. It needs root, and the \
          programs ip, nft, nsenter, strace and etcd. The exit code is 1 if Quartet lost or duplicated a write.

          Faults:

          \(Self.list(Fault.allCases.map { ($0.rawValue, $0.title) }))

          Systems:

          \(Self.list(FaultSystem.allCases.map { ($0.rawValue, $0.summary) }))
          """,
        examples: [
          .init(
            "quartet-bench faults --faults mtu --systems quartet,etcd", "Inject the MTU fault at each supplier in turn."
          )
        ])
    case .strain:
      CommandSpec(
        rawValue, "Compare a local cluster's performance with and without a fault or extra load",
        discussion: "Scenarios:\n\n" + Self.list(Strain.allCases.map { ($0.rawValue, $0.summary) }),
        arguments: [ArgumentSpec("SCENARIO", "One of the above.", .one, .word(Strain.allCases.map(\.rawValue)))],
        examples: [.init("quartet-bench strain backup --nodes 3", "What do backups cost?")])
    case .floor:
      CommandSpec(
        rawValue, "Measure this machine's fsync, SQLite and loopback",
        examples: [.init("quartet-bench floor --data /var/tmp/floor", "Measure the disk that holds this directory.")])
    case .micro:
      CommandSpec(
        rawValue, "Run the microbenchmarks: codec, Raft, log, apply, snapshot and digest",
        examples: [.init("quartet-bench micro", "Fail if a component is slower than its saved baseline.")])
    case .version:
      CommandSpec(
        rawValue, "Print the program's version and whether it is optimised",
        examples: [.init("quartet-bench --version", "The same as 'quartet-bench version'.")])
    }
  }
}
