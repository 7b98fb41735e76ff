import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetClient
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetCLI
@testable import QuartetGateway

/// Runs encounter commands over keyspaces in memory: everything but the connection to a cluster.
struct Shift {
  let store: EncounterStore<MemoryKeyspace>
  let nations: [MemoryKeyspace]
  /// The only role of the commands' caller, and who is told of each refusal.
  var role: String?
  var refusals: (@Sendable (String) -> Void)?

  init(_ nations: [MemoryKeyspace] = Nation.allCases.map { MemoryKeyspace("\($0)") }) {
    self.nations = nations
    store = EncounterStore { nations[Int($0.rawValue) - 1] }
  }

  /// Output as JSON.
  @discardableResult
  func json(_ words: String...) async throws -> JSONValue { try await json(words: words) }

  @discardableResult
  func json(words: [String]) async throws -> JSONValue {
    let recorder = Recorder()
    _ = try await run(words + ["--json"], recorder)
    return try JSONValue(parsing: Array(recorder.output.utf8))
  }

  func text(_ words: String...) async throws -> String {
    let recorder = Recorder()
    _ = try await run(words, recorder)
    return recorder.output
  }

  /// Everything that a command gives a shell.
  func result(_ words: String...) async throws -> (exit: ExitCode, output: String, errors: String) {
    let recorder = Recorder()
    return (try await run(words, recorder), recorder.output, recorder.errors)
  }

  func failure(_ words: String...) async throws -> CommandFailure { try await failure(words: words) }

  func failure(words: [String]) async throws -> CommandFailure {
    do {
      _ = try await run(words, Recorder())
    } catch {
      return CommandFailure(error)
    }
    throw NotHere()
  }

  func run(_ words: [String], _ recorder: Recorder) async throws -> ExitCode {
    // No test waits by the clock, however busy the machine is.
    let words = words.contains("--timeout") ? words : words + ["--timeout", "1h"]
    guard case .run(let command) = try ArgumentParser(root: CommandTree.root).parse(words) else { throw NotHere() }
    let invocation = Invocation(command: command, console: recorder.console, engine: .withoutNode)
    let group = try #require(DeskGroup.all.first { $0.name == command.path.first })
    let work = try #require(group.commands.first { $0.name == command.path.last }).work
    guard let role else { return try await work(try EncounterDesk(invocation) { nations[Int($0.rawValue) - 1] }) }
    let caller = Caller(try #require(Principal("a/service/desk")))
    let rules = AccessRules(grants: ["a/service/desk": [role]])
    let desk = try EncounterDesk(invocation) {
      CallersKeyspace(store: nations[Int($0.rawValue) - 1], caller: caller, rules: rules) { refusals?($0) }
    }
    return try await work(desk)
  }
}

extension JSONValue {
  /// The id in `{"reference": "Type/id", …}`, or in `Type/id`.
  func id() throws -> String {
    let text = try #require(self["reference"]?.string ?? string)
    return String(try #require(text.split(separator: "/").last))
  }
}

/// Common beginnings. Each returns the id of what it made.
extension Shift {
  func call(at service: String = "england/X26", _ more: String...) async throws -> String {
    try #require(try await json(words: ["encounter", "open", "--service", service] + more)["encounter"]).id()
  }

  func ambulance(for call: String, _ service: String = "england/RX6", _ priority: String = "C1") async throws -> String {
    let asked = try await json("encounter", "dispatch", call, "--service", service, "--priority", priority, "--to", "the pier")
    return try #require(asked["task"]).id()
  }

  func item(for call: String) async throws -> String {
    let issued = try await json(
      "encounter", "prescribe", call, "--medicine", "39720311000001101", "--dosage", "two at night", "--pharmacy", "FQ111",
      "--organisation", "X26")
    return try #require(issued["items"]?[0]).id()
  }

  func slot(in nation: String = "england", from: String = "1/7/2090 09:00") async throws -> (slot: String, schedule: String) {
    let lines = try await text(
      "appointment", "publish", "--nation", nation, "--dos-service", "2000777", "--name", "Clinic", "--from", from
    ).split(separator: "\n").map { String($0.split(separator: " ")[1]) }
    return (lines[1], lines[0])
  }
}
