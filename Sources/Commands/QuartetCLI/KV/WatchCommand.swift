import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// `quartet kv watch`.
enum WatchCommand {
  static let spec = CommandSpec(
    "watch", "Print the changes of a key or a range as they happen",
    discussion: """
      One line for each change: revision, put or delete, key and value, tab-separated. With --json, one line of JSON \
      for each update, even when nothing has changed. It survives node failures, and says on standard error when it \
      may be behind. To resume, give the last revision as --after.
      """,
    arguments: [
      ArgumentSpec("KEY", "The key, the first key, or the prefix."),
      ArgumentSpec("END", "The key to stop before.", .optional),
    ],
    options: [
      OptionSpec("--prefix", nil, "KEY is a prefix."),
      OptionSpec("--after", "REVISION", "Begin with the changes after this revision. Default now.", .wholeNumber),
      OptionSpec("--previous", nil, "Also print the row that each change replaced."),
      OptionSpec(
        "--limit", "N", "Stop after N changes, but finish printing the last revision. Default: never stop.",
        .wholeNumber),
    ] + KVCommands.forms + [KVCommands.hexKeys] + KVCommands.base,
    examples: [
      .init("quartet kv watch rota/ --prefix --keyspace wales", "All changes of the rota from now on."),
      .init(
        "quartet kv watch rota/ --prefix --after 4200 --previous --json",
        "Resume after revision 4200, and print old and new values as JSON."),
    ],
    action: .asynchronous { try await run($0) })

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let (console, output) = (invocation.console, try invocation.rowOutput())
    let start = try invocation.key(invocation.required(0))
    let end = try invocation.argument(1).map { try invocation.key($0) }
    if invocation.has("--prefix"), end != nil { throw CommandFailure.usage("--prefix cannot be combined with END") }
    if let end, end <= start { throw CommandFailure.usage("END must come after KEY") }
    let range =
      invocation.has("--prefix") ? KeyRange(prefix: start) : KeyRange(start: start, end: end ?? start.successor)
    let after = try invocation.integer("--after", in: 0...UInt64.max).map { Revision($0) }
    var left = try invocation.integer("--limit", in: 1...Int.max) ?? Int.max
    return try await invocation.withKeyspace { store in
      let watch: Watch<Keyspace>
      do throws(QuartetError) {
        let options = WatchOptions(wantsPrevious: invocation.has("--previous"))
        watch = try await store.startWatch(range, after: after, options: options)
      } catch {
        guard error.code == .futureRevision else { throw error }
        throw CommandFailure.usage("--after is beyond the newest revision: \(error.message)")
      }
      if !invocation.isJSON, invocation.takesPrefixForKey {
        console.say("watching only this exact key. To watch all keys that begin with it, add --prefix")
      }
      var lag = WatchLagReporter(console)
      for try await var update in watch {
        if update.changes.count >= left {
          update.through = update.changes[left - 1].item.modRevision
          update.changes.removeAll { [through = update.through] in $0.item.modRevision > through }
        }
        if invocation.isJSON {
          console.jsonLine(json(update, output))
        } else {
          for change in update.changes {
            let revision = change.item.modRevision
            if let previous = change.previous { console.line("\(revision)\twas\t\(output.line(previous))") }
            console.line("\(revision)\t\(change.isDeletion ? "delete" : "put")\t\(output.line(change.item))")
          }
          lag.note(isBehind: update.isBehind, through: update.through)
        }
        left -= update.changes.count
        if left <= 0 || console.isOutputGone { break }
      }
      return .ok
    }
  }

  private static func json(_ update: WatchUpdate, _ output: RowOutput) -> JSONValue {
    let changes = update.changes.map { change in
      var row = output.json(change.item)
      row.setMember("deleted", to: .bool(change.isDeletion))
      if let previous = change.previous { row.setMember("previous", to: output.json(previous)) }
      return row
    }
    return ["changes": .array(changes), "through": .integer(update.through.rawValue), "behind": .bool(update.isBehind)]
  }
}

/// Says once that a watch is behind, and once that it has caught up.
struct WatchLagReporter {
  private let console: Console
  private var wasBehind = false

  init(_ console: Console) { self.console = console }

  mutating func note(isBehind: Bool, through: Revision) {
    defer { wasBehind = isBehind }
    guard isBehind != wasBehind else { return }
    console.say(
      isBehind ? "BEHIND: changes after revision \(through) may be missing; still trying" : "up to date again")
  }
}
