import Glibc
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetSystem

/// The tool as a function of its words.
public enum CommandLineTool {
  /// Runs the command that `words` name (without the program's own) and returns its exit code.
  public static func run(_ words: [String], engine: Engine, console: Console = .standard) -> ExitCode {
    CoreDumps.enforceLimit()
    let exit = carryOut(words, engine, console)
    let lost = console.lostOutput()
    guard lost != 0, exit == .ok || exit == .no else { return exit }
    console.fail("quartet: the output is incomplete: \(SystemText.error(lost))\n")
    return .storage
  }

  /// The program's own words; nil when one of them is not UTF-8. The standard library would put other characters in the
  /// place of its bytes, and two keys could become one.
  public static var ownWords: [String]? {
    var words: [String] = []
    for place in 1..<max(1, Int(CommandLine.argc)) {
      guard let bytes = CommandLine.unsafeArgv[place], let word = String(validatingCString: bytes) else { return nil }
      words.append(word)
    }
    return words
  }

  private static func carryOut(_ words: [String], _ engine: Engine, _ console: Console) -> ExitCode {
    let isJSON = words.prefix { !$0.utf8.elementsEqual("--".utf8) }.contains { $0.utf8.elementsEqual("--json".utf8) }
    do {
      guard !words.contains(where: CombiningMarks.areExcessive) else {
        throw CommandFailure.usage("an argument \(CombiningMarks.problem)")
      }
      switch try ArgumentParser(root: CommandTree.root).parse(words) {
      case .help(let path, let spec):
        console.write(HelpPage(path: path, spec: spec, hasDrills: engine.hasDrills).text)
        return .ok
      case .run(let command):
        return try perform(Invocation(command: command, console: console, engine: engine))
      }
    } catch let error as UsageError {
      report(CommandFailure(error), isJSON, console)
      if !isJSON { console.fail(usage(after: error)) }
      return .usage
    } catch {
      let failure = CommandFailure(error)
      report(failure, isJSON, console)
      return failure.exit
    }
  }

  private static func isTypographicDash(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.isDash && !scalar.isASCII }

  private static func perform(_ invocation: Invocation) throws -> ExitCode {
    // A word processor turns `--prefix` into `–prefix`, which would pass for an argument, such as the end of a range.
    for word in invocation.command.arguments.map(\.unicodeScalars) where word.first.map(isTypographicDash) == true {
      let name = "--" + String(word.drop { $0.properties.isDash })
      guard invocation.command.spec.allOptions.contains(where: { $0.name == name }) else { continue }
      throw CommandFailure.usage("an argument begins with a typographic dash: write \(name) with two hyphens")
    }
    invocation.adviseIfInterrupted()
    switch invocation.command.spec.action {
    case nil: preconditionFailure("the parser let through a command without an action")
    case .blocking(let action): return try action(invocation)
    case .asynchronous(let action):
      let queue = BlockingQueue<Result<ExitCode, any Error>>()
      Task.detached {
        do {
          queue.put(.success(try await action(invocation.fetchingCluster())))
        } catch {
          queue.put(.failure(error))
        }
      }
      var results: [Result<ExitCode, any Error>] = []
      guard queue.takeAll(into: &results), let result = results.first else {
        preconditionFailure("a command ended without a result")
      }
      return try result.get()
    }
  }

  private static func report(_ failure: CommandFailure, _ isJSON: Bool, _ console: Console) {
    if isJSON {
      console.fail(json: failure.json)
    } else {
      console.fail(failure.text)
    }
  }

  private static func usage(after error: UsageError) -> String {
    let spec = CommandTree.root.descendant(at: error.path) ?? CommandTree.root
    let help = (["quartet"] + error.path + ["--help"]).joined(separator: " ")
    let example = spec.children.isEmpty ? spec.examples.first.map { "Example: \($0.command)  # \($0.meaning)\n" } : nil
    return "Usage: \(HelpPage(path: error.path, spec: spec).usage)\n\(example ?? "")See '\(help)'.\n"
  }
}
