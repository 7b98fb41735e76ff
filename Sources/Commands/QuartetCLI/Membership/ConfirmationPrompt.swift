import Glibc
import QuartetOperating
import QuartetTopology

/// A yes/no prompt that a command shows on a terminal before an irreversible action.
struct ConfirmationPrompt {
  /// The consequences that the user must accept, one per line.
  let risks: [String]

  init(_ risk: String) { risks = [risk] }

  /// Builds the prompt of `quartet cluster apply`, which lists removed nodes, lowered survival goals and placement
  /// changes. Without it, an outdated topology file would remove nodes permanently.
  init(removed: [String], goalsBefore: [SurvivalGoal], goalsAfter: [SurvivalGoal], placement: [String] = []) {
    let lowered = goalsBefore.filter { old in
      !goalsAfter.contains { $0.dimension == old.dimension && ($0.thenOneNodeMore || !old.thenOneNodeMore) }
    }
    risks =
      (removed.isEmpty
        ? [] : ["This removes \(WriteProblem.list(removed)). A removed node can rejoin only with an empty disk."])
      + lowered.map { "This drops the survival goal '\($0.word)'." } + placement
  }

  /// Asks the user, and throws unless the answer is yes. Does not ask if there are no risks or there is no terminal.
  func obtain(_ console: Console) throws(CommandFailure) {
    guard !risks.isEmpty, console.isInteractive, isatty(STDIN_FILENO) == 1 else { return }
    for risk in risks { console.say(risk) }
    console.say(raw: "Go on? [y/N] ")
    guard ["y", "yes"].contains((readLine() ?? "").trimmed.lowercased()) else {
      throw CommandFailure(.notApplied, "notConfirmed", "nothing was changed; --yes skips the question")
    }
  }
}
