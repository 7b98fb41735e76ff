import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetOperating

/// `quartet diff`
enum DiffCommand {
  static let spec = CommandSpec(
    "diff", "List the keys that differ between two revisions",
    discussion: """
      Prints one line for each key that was added, changed or deleted, with the revision, time and writer of its last \
      change. A key that has the same value at both revisions is left out. It shows no values; 'quartet kv get KEY \
      --revision N' does. Exit code 1: keys differ.
      """,
    arguments: [
      ArgumentSpec("FROM", "The earlier state, as KEYSPACE@REVISION."),
      ArgumentSpec("TO", "The later state of the same keyspace. Default: the newest.", .optional),
      ArgumentSpec("PREFIX", "With --prefix: only the keys that begin so.", .optional),
    ],
    options: [
      OptionSpec("--prefix", nil, "The word that is no state is a prefix of keys."), CommandTree.timeoutOption,
      CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet diff england@412000 england@412388", "What 388 revisions have changed."),
      .init("quartet diff wales@900 --prefix r/Slot/ --json", "The slots that have changed since."),
    ],
    action: .asynchronous { try await run($0) })

  private static func point(_ word: String) throws(CommandFailure) -> (keyspace: String, revision: Revision) {
    let parts = word.trimmed.split(separator: "@", omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 2, let keyspace = try? ValueKind.keyspace.reading(parts[0]),
      let number = (try? ValueKind.wholeNumber.reading(parts[1])).flatMap({ UInt64($0) })
    else { throw .usage("write a state as KEYSPACE@REVISION, such as england@412000") }
    return (keyspace, Revision(number))
  }

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    var words = (0..<3).compactMap(invocation.argument)
    var range = KeyRange.all
    if invocation.has("--prefix") {
      guard words.count > 1 else { throw CommandFailure.usage("--prefix needs a state and the beginning of keys") }
      range = KeyRange(prefix: Key(words.remove(at: words.firstIndex { (try? point($0)) == nil } ?? words.count - 1)))
    }
    guard words.count < 3 else { throw CommandFailure.usage("a third word goes with --prefix") }
    let (from, to) = (try point(words[0]), try words.dropFirst().first.map(point))
    guard to?.keyspace ?? from.keyspace == from.keyspace else {
      throw CommandFailure.usage("both states must be of one keyspace, because each has revisions of its own")
    }
    let diff = try await invocation.withClient { client, _ in
      try await RevisionDiff(
        of: from.keyspace, after: from.revision, through: to?.revision, range: range, client)
    }
    if invocation.isJSON {
      let keys = diff.differences.map { kind, row -> JSONValue in
        .object(
          [
            ByteForm.automatic.member("key", row.key.bytes), JSONMember("change", .string(kind.rawValue)),
            JSONMember("revision", .integer(row.revision.rawValue)),
          ] + Stamp.members(row.stamp))
      }
      invocation.console.json([
        "keyspace": .string(from.keyspace), "from": .integer(from.revision.rawValue),
        "to": .integer(diff.through.rawValue), "keys": .array(keys),
      ])
    } else {
      for (kind, row) in diff.differences {
        let origin = row.stamp.map { "  \($0.timeText)  \($0.writerText)" } ?? ""
        invocation.console.line("\(kind)  \(ByteText.oneLine(row.key.bytes))  @\(row.revision)\(origin)")
      }
      invocation.console.say(
        "keys that differ between revisions \(from.revision) and \(diff.through): \(diff.differences.count)")
    }
    return diff.differences.isEmpty ? .ok : .no
  }
}
