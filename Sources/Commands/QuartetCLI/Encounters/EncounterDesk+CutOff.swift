import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import Synchronization

/// What a desk does when nations or the majority do not answer.
extension EncounterDesk {
  /// Runs a command on the own state of single nodes. Its output is held back, because the age comes first.
  func lastKnown(maxAge: Interval, _ work: DeskCommand.Work) async throws -> ExitCode {
    let output = Mutex<[UInt8]>([])
    var desk = self
    desk.invocation.console = Console(
      output: { bytes in output.withLock { $0 += bytes } },
      errors: { [console] in console.say(raw: String(decoding: $0, as: UTF8.self)) })
    let known = try await store.lastKnown(maxAge: maxAge) { stale in
      desk.store = stale.over { AnyKeyspace($1) }
      return try await work(desk)
    }
    let printed = output.withLock { $0 }
    let age = "\(known.isAgeLeast ? "at least" : "at most") \(Quantities.text(known.age))"
    let line = "Last known state of \(known.nodes.joined(separator: ", ")), \(age) old. It may have changed since."
    guard let members = (try? JSONValue(parsing: printed))?.members else {
      if invocation.isJSON { console.say(line) } else { console.line(line) }
      console.write(printed)
      return known.staleValue
    }
    // A resource is printed as it is stored.
    guard !members.contains(where: { $0.name == "resourceType" }) else {
      console.say(line)
      console.write(printed)
      return known.staleValue
    }
    let head = [
      JSONMember("age_ms", .integer(known.age.milliseconds)), JSONMember("age_is_least", .bool(known.isAgeLeast)),
      JSONMember("nodes", .array(known.nodes.map { .string($0) })),
    ]
    console.json(.object(head + members))
    return known.staleValue
  }

  /// Reads from the nations that answer. `report(silent:)` must follow.
  func despiteSilence<Value>(
    _ read: (EncounterStore<AnsweringKeyspace<AnyKeyspace>>) async throws -> Value
  ) async throws -> PartialAnswer<Value> {
    try await store.despiteSilence(timeout: try invocation.timeout(), read)
  }

  /// Says so if a nation may lack index rows that the answer needs.
  func warnIfNotRebuilt(_ missing: String) async {
    do {
      for nation in try await store.nationsToRebuild(timeout: .seconds(1)) {
        console.say("In \(nation), \(missing): run 'quartet encounters rebuild'")
      }
    } catch {
      console.say("warning: it is not known whether the indexes are complete, so \(missing): \(error.message)")
    }
  }

  /// Names the nations that are missing from an answer, and returns the exit code.
  func report(silent: [Nation]) -> ExitCode {
    guard !silent.isEmpty else { return .ok }
    let names = silent.map(\.description).joined(separator: " and ")
    let hint = invocation.has("--max-age") ? "" : "; --max-age TIME shows what one node last knew"
    console.say("This is not all: \(names) did not answer\(hint)")
    return .partly
  }
}

extension [Nation] {
  var json: JSONValue { .array(map { .string($0.description) }) }
}

extension CommandFailure {
  /// Adds what a desk can do instead, if the cluster does not answer.
  func advising(on command: CommandSpec, _ invocation: Invocation) -> CommandFailure {
    guard [.unavailable, .unknown, .unreachable].contains(exit), code != "noCluster" else { return self }
    var failure = self
    if command.options.contains(where: { $0.name == "--request-id" }) {
      failure.message += ". If this lasts, use paper, and enter it later with --at"
    } else if command.options.contains(where: { $0.name == "--max-age" }), exit == .unavailable {
      failure.message +=
        invocation.has("--max-age")
        ? "; try a greater --max-age" : "; without a majority, --max-age TIME shows what one node last knew"
    }
    return failure
  }
}

extension Performed {
  /// A request that did not get where it was sent must not look like a success to a script.
  var exit: ExitCode { warnings.contains { [.inAnotherQueue, .notWithdrawn].contains($0.code) } ? .partly : .ok }
}
