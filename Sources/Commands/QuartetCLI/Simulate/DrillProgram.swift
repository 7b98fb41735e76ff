import Glibc
import QuartetSystem

/// Launches `quartet-drill`. The simulator is in that separate executable, to keep it out of the one that nodes run.
enum DrillProgram {
  static let name = "quartet-drill"

  /// Replaces this process with `quartet-drill`, running the same command.
  static func takeOver(_ command: ParsedCommand) throws -> Never {
    let folder = LocalFiles.directory(of: try ProcessTable.ownExecutable())
    let path = folder + "/" + name
    guard access(path, X_OK) == 0 else {
      throw CommandFailure(
        .notApplied, "noSimulator",
        "the simulator is a separate program, and '\(path)' is missing: "
          + "build it with 'swift build -c release --product \(name)'")
    }
    try ChildProcess.become(path, words(of: command))
  }

  /// Rebuilds the command line from a parsed command. The command must have only options, and no positional arguments.
  static func words(of command: ParsedCommand) -> [String] {
    let options = command.options.sorted { $0.key < $1.key }.map { name, value in
      let takesValue = command.spec.allOptions.contains { $0.name == name && $0.value != nil }
      return takesValue ? "\(name)=\(value)" : name
    }
    return command.path + options
  }
}
