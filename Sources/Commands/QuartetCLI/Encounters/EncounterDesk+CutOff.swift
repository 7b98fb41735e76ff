import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import Synchronization

/// Stale and partial reads, for when a keyspace has lost its quorum or a nation is unreachable.
extension EncounterDesk {
  /// Runs a command with stale reads (`--max-age`), which single nodes answer without a quorum. The output is buffered,
  /// because the data's age is printed first but is known only at the end.
  func lastKnown(maxAge: Interval, _ work: DeskCommand.Work) async throws -> ExitCode {
    let output = Mutex<[UInt8]>([])
    var desk = self
    desk.invocation.console = Console(
      output: { bytes in output.withLock { $0 += bytes } },
      errors: { [console] in console.say(raw: String(decoding: $0, as: UTF8.self)) })
    desk.invocation.console.isJSON = console.isJSON
    let known = try await store.lastKnown(maxAge: maxAge) { stale in
      desk.store = stale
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
    // Do not add the age fields to a FHIR resource. Print it unchanged, and report the age on standard error.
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

  /// Runs `read` on the reachable nations only. The caller must pass the others to `report(silent:)`.
  func despiteSilence<Value>(
    _ read: (StoreContext) async throws -> Value
  ) async throws -> PartialAnswer<Value> {
    try await store.within(invocation.timeout()).despiteSilence(read)
  }

  /// Warns about each nation whose indexes need a rebuild. `missing` describes what the answer may lack as a result.
  func warnIfNotRebuilt(_ missing: String) async {
    do {
      for nation in try await store.within(.seconds(1)).nationsToRebuild() {
        gaps.noteOmission()
        console.say("In \(nation), \(missing): run 'quartet encounters rebuild'")
      }
    } catch {
      gaps.noteOmission()
      console.warn("it is not known whether the indexes are complete, so \(missing): \(error.message)")
    }
  }

  /// Reports the unreachable nations that an answer omits. Returns `.partly` if there are any, and otherwise `.ok`.
  func report(silent: [Nation]) -> ExitCode {
    guard !silent.isEmpty else { return .ok }
    let names = silent.map(\.description).joined(separator: " and ")
    let hint = invocation.has("--max-age") ? "" : "; --max-age TIME allows a stale read from one node"
    console.say("This answer is incomplete: \(names) did not answer\(hint)")
    return .partly
  }
}

extension [Nation] {
  var json: JSONValue { .array(map { .string($0.description) }) }
}

extension CommandFailure {
  /// If the cluster was unavailable, adds advice to the error message: after a write, to keep paper records for now;
  /// after a read, to allow stale data with `--max-age`.
  func advising(on command: CommandSpec, _ invocation: Invocation) -> CommandFailure {
    guard [.unavailable, .unknown, .unreachable].contains(exit), code != "noCluster" else { return self }
    var failure = self
    if command.options.contains(where: { $0.name == "--request-id" }) {
      failure.message += ". If the outage continues, use paper records, and enter them later with --at"
    } else if command.options.contains(where: { $0.name == "--max-age" }), exit == .unavailable,
      !invocation.has("--changed")
    {
      failure.message +=
        invocation.has("--max-age")
        ? "; try a greater --max-age" : "; without a majority, --max-age TIME allows a stale read from one node"
    }
    return failure
  }
}

extension Performed {
  /// The operation's exit code. It is `.partly` if the task is in a different service's queue than the one requested,
  /// or if a call was marked as entered in error but one of its prescriptions or bookings was not cancelled. A script
  /// must not mistake either for success.
  var exit: ExitCode { warnings.contains { [.inAnotherQueue, .notWithdrawn].contains($0.code) } ? .partly : .ok }
}
