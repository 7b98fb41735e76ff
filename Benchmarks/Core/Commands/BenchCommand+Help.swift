public import QuartetCLI

extension BenchCommand {
  public static let root: CommandSpec = CommandSpec(
    "quartet-bench", "Load tests and benchmarks for Quartet",
    discussion: """
      To learn whether a deployed cluster can handle winter load, start with 'capacity'. Then use 'run' with \
      --fault-command to measure the effect of losing a supplier's nodes. Without --cluster or --fhir, both commands \
      start a temporary cluster on this machine. Ctrl-C ends a run early and prints the results so far.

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
    Use --require to set the thresholds that a run must meet, such as p99<250ms. Each compares one of these figures \
    with a limit, using <, <=, =, >= or >:

    \(list([
      ("p99", "A latency percentile. Any other works too, such as p50 or p99.9."),
      ("max", "The highest latency."),
      ("gap", "The longest time in which no operation succeeded in any nation."),
      ("rate", "Successful operations a second."),
      ("failed", "Failed operations, as a count or a percentage such as 0.1%."),
    ]))

    To restrict a threshold to some operations, add a prefix, as in writes.p99, reads.p99 or dispatch.p99. \
    Latency is measured from an operation's scheduled start. Failed operations do not count towards latency, so a \
    run must also meet failed=0, unless you set your own limit on failures.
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
          This command starts a cluster on this machine, unless --cluster or --fhir names a running one.

          By default, each client sends its next request when the previous one is answered (a closed loop). With \
          --rate or the workload winter-weekend, requests start on a schedule instead (an open loop). Only \
          winter-weekend has a default latency threshold, which is max<5s.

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
          This command starts a cluster on this machine, unless --cluster or --fhir names a running one. It raises the \
          load until a step fails, so it will overload the cluster unless you cap the load with --up-to. To measure \
          the capacity during a supplier's outage, stop that supplier's nodes first.

          By default, the workload winter-weekend starts at the national peak load (--scale 1), and other workloads at \
          500 operations a second (--rate 500). If even the first step fails, the exit code is 1.

          A step passes if the cluster serves at least 90 % of the offered rate and meets the thresholds. The default \
          latency threshold is p99<250ms. For winter-weekend, the defaults also include writes.p99<250ms and max<5s.

          \(Self.thresholds)

          \(Self.access)

          \(Self.workloads(without: ["calls"]))
          """,
        examples: [
          .init(
            "quartet-bench capacity \(Self.overFHIR) \\\n    --report winter.html",
            "Test whether a running cluster can handle the winter peak, and write an HTML report."),
          .init(
            "quartet-bench capacity --cluster cluster.json --workload put --step 500 --clean",
            "Raise the load by 500 puts a second at each step, and remove the keys afterwards."),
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
        examples: [.init("quartet-bench compare before.json after.json", "Compare runs before and after an upgrade.")])
    case .versus:
      CommandSpec(
        rawValue, "Compare Quartet with etcd or PostgreSQL on this machine",
        discussion: """
          This command runs the same workload on Quartet and on the other system in turn, and reports the ratios of \
          their results. Run it from the build directory of a source checkout. It uses the other system's \
          programs on the PATH, or else installs Debian's.

          Etcd does not group its members by supplier. So for etcd, --kill supplier kills the leader and, in a cluster \
          of more than three, one other member.

          \(Self.workloads(without: ["calls", "winter-weekend"]))
          """,
        arguments: [ArgumentSpec("PEER", "etcd or postgres.", .one, .word(["etcd", "postgres"]))],
        examples: [
          .init(
            "quartet-bench versus etcd --tls --clients 64 --connections 2", "Compare puts over mutual TLS.")
        ])
    case .failover:
      CommandSpec(
        rawValue, "Measure write pauses when a local cluster's leader is killed or transferred",
        discussion: """
          Clients write keys throughout the run. When the leader is killed, the goals are that writes pause for at \
          most 800 ms, and that requests in flight wait at most 1 s. For a planned leadership transfer, the goal is a \
          pause of at most 50 ms.
          """,
        examples: [
          .init(
            "quartet-bench failover --kills 3 --transfers 7",
            "Kill the leader 3 times, and transfer leadership 7 times.")
        ])
    case .faults:
      CommandSpec(
        rawValue, "Measure write pauses during a supplier's partial failure, compared with etcd",
        discussion: """
          Each run starts five TLS nodes in separate network namespaces, and takes 10 to 15 s. It needs root, and the \
          programs ip, nft, nsenter, strace and etcd. The exit code is 1 if Quartet lost or duplicated a write.

          Faults (A is the faulty supplier, and B and C are the other two):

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
        examples: [.init("quartet-bench strain backup --nodes 3", "Measure how much backups slow down three nodes.")])
    case .floor:
      CommandSpec(
        rawValue, "Measure this machine's raw speed of fsync, SQLite and loopback TCP",
        examples: [.init("quartet-bench floor --data /var/tmp/floor", "Measure the disk that holds this directory.")])
    case .micro:
      CommandSpec(
        rawValue, "Run the microbenchmarks: codec, Raft, log, apply, snapshot, digest and requests",
        examples: [.init("quartet-bench micro", "Fail if a part is slower or allocates more than its saved baseline.")])
    case .version:
      CommandSpec(
        rawValue, "Print the program's version and whether it is optimised",
        examples: [.init("quartet-bench --version", "The same as 'quartet-bench version'.")])
    }
  }
}
