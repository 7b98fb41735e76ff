import Glibc
import QuartetBase
import QuartetJSON
import QuartetRestore

/// Shows the other clusters that a restore can see, in its question and in its report.
extension OtherCluster {
  private var summary: String {
    let time: String = written.map { "last written \(UTCText.time($0))" } ?? "last written at an unknown time"
    return "\(id), \(time), in " + directories.map { "'\($0)'" }.joined(separator: ", ")
  }

  var reportLines: [String] {
    let treatment: String =
      switch standing {
      case .later: "Its requests are undone, its revocations are kept, and the new revisions start above its own."
      case .earlier: "It had stopped by the recovery point, and is not read."
      case .leftOut: "It is not read: its requests are not listed, its revocations are lost, and revisions may repeat."
      }
    return ["  \(standing.rawValue): \(summary)", "    \(treatment)"]
  }

  var json: JSONValue {
    [
      "cluster": .string(id.description),
      "standing": .string(standing.rawValue),
      "last_written": written.map { .string(UTCText.time($0)) } ?? .null,
      "directories": .array(directories.map { .string($0) }),
    ]
  }

  /// Shows the later clusters, and asks whether to trust them. Without a terminal it throws an error with the commands
  /// that accept them and that leave them out.
  static func confirm(_ later: [OtherCluster], restoring cluster: Identifier, _ invocation: Invocation) throws {
    guard !invocation.has("--yes") else { return }
    let subject: String = later.count == 1 ? "another cluster" : "\(later.count) other clusters"
    let lines: [String] =
      ["\(subject) wrote after the recovery point of cluster \(cluster):"] + later.map { "  \($0.summary)" } + [
        "The restore lists a later cluster's requests as undone, keeps its revocations, and starts above its revisions.",
        "Backups are not signed, so leave out a cluster that you do not know, or that was only a test.",
      ]
    let leftOut: [String] = [invocation.text("--without")].compactMap(\.self) + later.map(\.id.description)
    let leavingOut: String = command(invocation, setting: "--without", to: leftOut.joined(separator: ","))

    guard invocation.console.isInteractive, isatty(STDIN_FILENO) == 1 else {
      let choices: [String] = [
        "To go on, run:", "  " + command(invocation, setting: "--yes", to: ""),
        "To leave \(later.count == 1 ? "it" : "them all") out, run:", "  " + leavingOut, "Nothing was written",
      ]
      throw CommandFailure(.notApplied, "notConfirmed", String((lines + choices).page.dropLast()))
    }
    invocation.console.clearProgress()
    for line in lines { invocation.console.say(line) }
    try ConfirmationPrompt("To leave one out, answer no, and add its id to --without.").obtain(invocation.console)
  }

  /// Returns the command line of `invocation` for a shell, with one option added or replaced.
  private static func command(_ invocation: Invocation, setting name: String, to value: String) -> String {
    let options: [String: String] = invocation.command.options.merging([name: value]) { _, new in new }
    var words: [String] = ["quartet"] + invocation.command.path
    words += invocation.command.arguments.map { $0.hasPrefix("-") ? "./\($0)" : $0 }
    for option in invocation.command.spec.allOptions {
      guard let text = options[option.name] else { continue }
      words += option.value == nil ? [option.name] : [option.name, text]
    }
    return words.map { $0.isEmpty ? "''" : DevTour.quoted($0) }.joined(separator: " ")
  }
}
