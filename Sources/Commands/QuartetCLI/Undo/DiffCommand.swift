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
      ArgumentSpec("PREFIX", "With --prefix: only keys with this prefix.", .optional),
    ],
    options: [
      OptionSpec("--prefix", nil, "Treat the argument that is not KEYSPACE@REVISION as a key prefix."),
      CommandTree.timeoutOption,
      CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet diff england@412000 england@412388", "List the keys that differ between two revisions."),
      .init("quartet diff wales@900 --prefix r/Slot/ --json", "List the slots changed since revision 900."),
    ],
    action: .asynchronous { try await run($0) })

  /// A keyspace at one revision, written as KEYSPACE@REVISION.
  private struct KeyspaceAtRevision {
    let keyspace: String
    let revision: Revision
  }

  private struct Arguments {
    let from: KeyspaceAtRevision
    /// The revision to compare with `from`, or nil for the newest.
    let through: Revision?
    let range: KeyRange
  }

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let arguments = try arguments(invocation)
    let from = arguments.from
    let diff = try await invocation.withClient { client, _ in
      try await RevisionDiff(
        of: from.keyspace, after: from.revision, through: arguments.through,
        range: arguments.range, client)
    }

    if invocation.isJSON {
      invocation.console.json(json(diff, from: from))
    } else {
      show(diff, from: from, on: invocation.console)
    }
    return diff.differences.isEmpty ? .ok : .no
  }

  // MARK: Arguments

  private static func arguments(_ invocation: Invocation) throws(CommandFailure) -> Arguments {
    var words = (0..<3).compactMap(invocation.argument)
    var range = KeyRange.all
    if invocation.has("--prefix") {
      guard words.count > 1 else { throw .usage("--prefix needs both KEYSPACE@REVISION and a key prefix") }
      // The prefix is the first argument that is not KEYSPACE@REVISION, or else the last argument.
      let firstOtherWord = words.firstIndex { (try? point($0)) == nil }
      let prefix = words.remove(at: firstOtherWord ?? words.count - 1)
      range = KeyRange(prefix: Key(prefix))
    }
    guard words.count < 3 else { throw .usage("a third argument is a key prefix, and needs --prefix") }

    let from = try point(words[0])
    guard words.count > 1 else { return Arguments(from: from, through: nil, range: range) }

    let to = try point(words[1])
    guard to.keyspace == from.keyspace else {
      throw .usage("FROM and TO must name the same keyspace, because each keyspace has its own revisions")
    }
    return Arguments(from: from, through: to.revision, range: range)
  }

  private static func point(_ word: String) throws(CommandFailure) -> KeyspaceAtRevision {
    let parts = word.trimmed.split(separator: "@", omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 2,
      let keyspace = try? ValueKind.keyspace.reading(parts[0]),
      let digits = try? ValueKind.wholeNumber.reading(parts[1]),
      let number = UInt64(digits)
    else { throw .usage("write FROM and TO as KEYSPACE@REVISION, such as england@412000") }
    return KeyspaceAtRevision(keyspace: keyspace, revision: Revision(number))
  }

  // MARK: Output

  private static func show(_ diff: RevisionDiff, from: KeyspaceAtRevision, on console: Console) {
    for difference in diff.differences {
      let row = difference.last
      var line = "\(difference.kind)  \(TerminalText.escaped(bytes: row.key.bytes))  @\(row.revision)"
      if let stamp = row.stamp { line += "  \(stamp.timeText)  \(stamp.writerText)" }
      console.line(line)
    }

    let count = diff.differences.count
    console.say("keys that differ between revisions \(from.revision) and \(diff.through): \(count)")
  }

  private static func json(_ diff: RevisionDiff, from: KeyspaceAtRevision) -> JSONValue {
    let keys = diff.differences.map { difference -> JSONValue in
      let row = difference.last
      let members = [
        ByteForm.automatic.member("key", row.key.bytes),
        JSONMember("change", .string(difference.kind.rawValue)),
        JSONMember("revision", .integer(row.revision.rawValue)),
      ]
      return .object(members + Stamp.members(row.stamp))
    }
    return [
      "keyspace": .string(from.keyspace),
      "from": .integer(from.revision.rawValue),
      "to": .integer(diff.through.rawValue),
      "keys": .array(keys),
    ]
  }
}
