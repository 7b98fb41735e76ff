/// `quartet simulate`: whole clusters in virtual time, one seed after the other.
enum SimulateCommand {
  static let spec = CommandSpec(
    "simulate", "Run whole clusters in virtual time under faults and check every promise",
    discussion: """
      The program that runs on nodes runs here, on a network, disks, clocks and clients that are made up. A seed decides \
      everything: the cluster, its timers, the requests, which faults there are and when. First everything goes wrong that \
      the seed has drawn, and every rule is checked at every step; then the cluster is healed and must come right. Profile \
      'core' keeps data in memory; 'disk' keeps it in SQLite on a made-up disk; in 'encounters' the clients are services \
      that open encounters, send ambulances, book and prescribe, and the rules of the domain are judged too; in \
      'members' nodes are replaced, removed and added; in 'watches' clients also watch keys and hold leases and locks.

      A seed that breaks a rule is printed with the command that repeats it, event by event, on any machine. --minimise \
      looks for the shortest time and the fewest faults that still break the same rule. --keep, --without, --until and \
      --variant are what it found; --defect plants a mistake, to see that it would be noticed.

      The simulator is a program of its own, quartet-drill, and must lie beside this one: 'swift build -c release --product \
      quartet-drill' builds it.

      Exit code 0: every rule held. 1: one broke. 130: interrupted, and every rule had held until then.
      """,
    options: [
      OptionSpec("--seed", "N", "This seed alone.", .wholeNumber),
      OptionSpec("--seeds", "A..B", "Seeds A through B. Default 1..20."),
      OptionSpec("--minutes", "M", "Fresh random seeds until M minutes have passed.", .wholeNumber),
      OptionSpec("--profile", "NAME", "core, disk, encounters, members or watches. Default core."),
      OptionSpec("--jobs", "J", "Run in J processes at once. Default: one for each processor.", .wholeNumber),
      OptionSpec("--record", "FILE", "Keep each run in FILE as it ends. The same command with the same FILE goes on where it was."),
      OptionSpec("--trace", nil, "Print everything that happens, one line each; with --seed."),
      OptionSpec("--minimise", nil, "Make the first seed that breaks a rule as short and as mild as it can be."),
      OptionSpec("--keep", "LIST", "With --seed: inject only these of its faults, by number; 'none' for none."),
      OptionSpec("--without", "LIST", "With --seed: leave out what the network does to messages: loss, repeats, delays, disorder."),
      OptionSpec("--until", "TIME", "With --seed: heal everything at this virtual time.", .duration),
      OptionSpec("--variant", "K", "With --seed: the same cluster and faults, and other latencies.", .wholeNumber),
      OptionSpec("--defect", "NAME", "Plant a known mistake, which the checkers should find; 'list' prints the names."),
      OptionSpec("--find-defects", "FILE", "Find a seed for every mistake that can be planted, and write the list."),
    ],
    examples: [
      .init("quartet simulate --minutes 5", "Look for trouble for five minutes."),
      .init("quartet simulate --seeds 1..20000 --record night.jsonl", "Many hours of work, which may be interrupted."),
      .init("quartet simulate --seed 4711 --trace", "Replay one seed, with all that happened."),
      .init("quartet simulate --seed 4711 --minimise", "Find out what of it matters."),
      .init("quartet simulate --seed 1 --defect forgetsVotes", "See a mistake being found."),
    ],
    action: .blocking { invocation in
      guard let simulate = invocation.engine.simulate else { try DrillProgram.takeOver(invocation.command) }
      return try simulate(invocation)
    })
}
