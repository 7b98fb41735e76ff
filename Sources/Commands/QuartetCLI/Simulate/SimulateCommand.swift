/// `quartet simulate`: whole clusters in virtual time, one seed after the other.
enum SimulateCommand {
  static let spec = CommandSpec(
    "simulate", "Run deterministic cluster simulations with fault injection",
    discussion: """
      Runs the real node code with a simulated network, disks, clocks and clients. A seed decides everything: the \
      cluster, its timers, the requests, and the faults. Every invariant is checked at every step; then the faults end \
      and the cluster must recover. Profile 'core' keeps data in memory; 'disk' keeps it in SQLite on a simulated \
      disk; in 'encounters' the clients are services that open encounters, send ambulances, book and prescribe, and \
      the domain invariants are checked too; in 'members' nodes are replaced, removed and added; in 'watches' clients \
      also watch keys and hold key leases and locks.

      A failing seed is printed with the command that replays it, event by event, on any machine. --minimise looks for \
      the shortest time and the fewest faults that still break the same invariant. --keep, --without, --until and \
      --variant reproduce its result; --defect injects a known bug to test the checkers.

      The simulator is a separate program, quartet-drill, and must be beside this one: 'swift build -c release \
      --product quartet-drill' builds it.

      Exit code 0: passed. 1: an invariant was violated. 130: interrupted, with no violation so far.
      """,
    options: [
      OptionSpec("--seed", "N", "Only this seed.", .wholeNumber),
      OptionSpec("--seeds", "A..B", "Seeds A through B. Default 1..20."),
      OptionSpec("--minutes", "M", "Fresh random seeds until M minutes have passed.", .wholeNumber),
      OptionSpec("--profile", "NAME", "core, disk, encounters, members or watches. Default core."),
      OptionSpec("--jobs", "J", "Run in J processes at once. Default: one for each processor.", .wholeNumber),
      OptionSpec("--record", "FILE", "Save each finished run in FILE, so that the same command can resume."),
      OptionSpec("--trace", nil, "With --seed: print every event."),
      OptionSpec("--minimise", nil, "Shrink the first failing seed."),
      OptionSpec("--keep", "LIST", "With --seed: inject only these of its faults, by number; 'none' for none."),
      OptionSpec("--without", "LIST", "With --seed: disable these network faults: loss, repeats, delays, disorder."),
      OptionSpec("--until", "TIME", "With --seed: heal everything at this virtual time.", .duration),
      OptionSpec("--variant", "K", "With --seed: the same cluster and faults, and other latencies.", .wholeNumber),
      OptionSpec("--defect", "NAME", "Inject a known bug, which the checkers should find; 'list' prints the names."),
      OptionSpec("--find-defects", "FILE", "Find a seed for every known bug, and write the list."),
    ],
    examples: [
      .init("quartet simulate --minutes 5", "Run random seeds for five minutes."),
      .init("quartet simulate --seeds 1..20000 --record night.jsonl", "A long, resumable run."),
      .init("quartet simulate --seed 4711 --trace", "Replay one seed with a full trace."),
      .init("quartet simulate --seed 4711 --minimise", "Shrink a failure."),
      .init("quartet simulate --seed 1 --defect forgetsVotes", "Check that a known bug is detected."),
    ],
    action: .blocking { invocation in
      guard let simulate = invocation.engine.simulate else { try DrillProgram.takeOver(invocation.command) }
      return try simulate(invocation)
    })
}
