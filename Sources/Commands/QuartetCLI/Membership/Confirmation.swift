import Glibc
import QuartetOperating
import QuartetTopology

/// The question that a command asks on a terminal before it does what cannot be undone.
struct Confirmation {
  /// What the person must agree to, a line each.
  let risks: [String]

  init(_ risk: String) { risks = [risk] }

  /// For `apply`. An outdated topology file would otherwise remove nodes for good.
  init(removed: [String], goalsBefore: [SurvivalGoal], goalsAfter: [SurvivalGoal], placement: [String] = []) {
    let lowered = goalsBefore.filter { old in
      !goalsAfter.contains { $0.dimension == old.dimension && ($0.thenOneNodeMore || !old.thenOneNodeMore) }
    }
    risks =
      (removed.isEmpty ? [] : ["This removes \(WriteProblem.list(removed)). Only an empty disk can come back."])
      + lowered.map { "This gives up the goal '\($0.word)'." } + placement
  }

  /// Returns at once if there is nothing to agree to, or nobody to ask.
  func obtain(_ console: Console) throws(CommandFailure) {
    guard !risks.isEmpty, console.isInteractive, isatty(STDIN_FILENO) == 1 else { return }
    for risk in risks { console.say(risk) }
    console.say(raw: "Go on? [y/N] ")
    guard ["y", "yes"].contains((readLine() ?? "").trimmed.lowercased()) else {
      throw CommandFailure(.notApplied, "notConfirmed", "nothing was changed; --yes skips the question")
    }
  }
}
