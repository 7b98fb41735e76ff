import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetTopology

/// `quartet audit`
enum AuditCommand {
  static let selectingOptions = [
    OptionSpec("--by", "WHO", "A principal such as b/service/booking, a prefix such as b/service/, or a supplier."),
    OptionSpec("--since", "TIME", "Start time, date or age: 2026-01-10T09:30:00Z, 10/1/2026, 2h."),
    OptionSpec("--until", "TIME", "End time, in the same forms."),
  ]

  static let spec = CommandSpec(
    "audit", "List what a principal or a supplier has changed",
    discussion: """
      Prints one line for each key that was put or deleted, and for each compaction: time, keyspace@revision, writer, \
      change. Cluster metadata is under c/ in 'system'. It shows no values; 'quartet kv history' does.

      The writer is the name in the certificate that the leader authenticated. A write that reached a node over HTTP \
      is shown as 'NAME via NODE', and --by finds it under either name. The cluster records writers from feature level \
      2 on, and keeps each writer's name for as long as it keeps the row. The command says where the list may be \
      incomplete. It needs the role auditor. Exit code 1: nothing was found.
      """,
    options: selectingOptions + [
      OptionSpec("--keyspace", "NAME", "Only this keyspace. Default: all.", .keyspace),
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet audit --by b/service/booking --since 2h", "List what one service changed in the last two hours."),
      .init(
        "quartet audit --by B --since '10/1/2026 02:00' --json", "List all of supplier B's changes since that time."),
    ],
    action: .asynchronous { try await run($0) })

  static func audit(_ invocation: Invocation) throws(CommandFailure) -> AuditSearch {
    let writer = invocation.text("--by").map(Invocation.principalText)
    if let writer, !AuditSearch.isWriter(writer) {
      throw CommandFailure.usage("--by takes SUPPLIER/KIND/NAME, a prefix such as b/service/, or a supplier")
    }
    return AuditSearch(by: writer, since: try time("--since", invocation), until: try time("--until", invocation))
  }

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let audit = try audit(invocation)
    var printer = AuditEntryPrinter(invocation: invocation)
    try await invocation.withClient { client, _ in
      for keyspace in invocation.text("--keyspace").map({ [$0] }) ?? ClusterDescription.standardKeyspaces {
        let gaps = try await audit.run(keyspace, client) { revision, end in
          if revision < end {
            invocation.console.progress("\(keyspace): revision \(revision) of \(end)", isMilestone: false)
          }
        } found: {
          printer.print($0, of: keyspace)
        }
        printer.note(gaps, of: keyspace)
      }
    }
    return printer.finish()
  }

  /// Parses a time option, given as a time, a date or an age such as "2h ago". Returns nil if the option is absent.
  static func time(_ option: String, _ invocation: Invocation) throws(CommandFailure) -> WallTime? {
    guard let typed = invocation.text(option)?.trimmed else { return nil }
    let length = typed.lowercased().hasSuffix("ago") ? String(typed.dropLast("ago".count)) : typed
    do {
      if let ago = Quantities.interval(try ValueKind.duration.reading(length)) {
        return WallTime(milliseconds: max(0, Clock.wall().milliseconds - ago.milliseconds))
      }
    } catch {
      if Quantities.hasAmbiguousUnit(length) { throw .usage("\(option) \(error.text)") }
    }
    let text = TimeArgument.withDates(typed, now: Clock.wall())
    // A date alone means the start of that day for `--since`, and its end for `--until`. The `--time` of a restore must
    // include the time of day.
    let wholeDay = (option == "--time" ? nil : try? DateArgument(text)).map {
      "\($0) \(option == "--since" ? "00:00" : "23:59:59")"
    }
    do {
      return Instant(try ValueKind.moment.reading(wholeDay ?? text)).map { WallTime(milliseconds: $0.milliseconds) }
    } catch {
      throw .usage("\(option) \(error.text). You can also give a relative time, such as 2h")
    }
  }

  /// Prints audit entries. Text lines are printed as they arrive; JSON entries are collected into one document.
  private struct AuditEntryPrinter {
    let invocation: Invocation
    var revisions = 0
    var keys = 0
    var compactions = 0
    var entries: [JSONValue] = []
    var warnings: [String] = []

    mutating func print(_ entry: AuditSearch.Entry, of keyspace: String) {
      revisions += 1
      keys += entry.rows.count
      if entry.compactedThrough != nil { compactions += 1 }
      guard !invocation.isJSON else { return entries.append(json(entry, keyspace)) }
      let start = "\(entry.stamp.timeText)  \(keyspace)@\(entry.revision)  \(entry.stamp.writerText)  "
      if let target = entry.compactedThrough { invocation.console.line(start + "compact through \(target)") }
      for row in entry.rows {
        invocation.console.line(
          start + (row.value == nil ? "delete " : "put ") + TerminalText.escaped(bytes: row.key.bytes))
      }
    }

    private func json(_ entry: AuditSearch.Entry, _ keyspace: String) -> JSONValue {
      let keys = entry.rows.map { row -> JSONValue in
        .object([ByteForm.automatic.member("key", row.key.bytes), JSONMember("deleted", .bool(row.value == nil))])
      }
      return .object(
        [JSONMember("keyspace", .string(keyspace)), JSONMember("revision", .integer(entry.revision.rawValue))]
          + Stamp.members(entry.stamp) + [
            JSONMember("keys", .array(keys)),
            JSONMember("compacted_through", entry.compactedThrough.map { .integer($0.rawValue) } ?? .null),
          ])
    }

    mutating func note(_ gaps: AuditSearch.HistoryGaps, of keyspace: String) {
      if let revision = gaps.compacted {
        warnings.append(
          "\(keyspace) is compacted through revision \(revision): up to that revision, only each key's latest put is listed"
        )
      }
      if let revision = gaps.unstamped {
        warnings.append(
          "\(keyspace) has no record of writers through revision \(revision): "
            + "recording them needs TLS and feature level 2")
      }
    }

    func finish() -> ExitCode {
      if invocation.isJSON {
        invocation.console.json(["changes": .array(entries), "warnings": .array(warnings.map { .string($0) })])
      } else {
        for warning in warnings { invocation.console.warn(warning) }
        invocation.console.say("revisions: \(revisions), changed keys: \(keys), compactions: \(compactions)")
        if revisions == 0, invocation.has("--by") {
          invocation.console.say(
            "--by takes a supplier, or a full name such as b/service/booking. Omit it to see every writer")
        }
        if revisions == 0, invocation.has("--since") {
          let order: String = invocation.has("--until") ? ", which must be before --until" : ""
          invocation.console.say("no change matches: try an earlier --since\(order)")
        }
      }
      return revisions == 0 ? .no : .ok
    }
  }
}

extension Stamp {
  var timeText: String { UTCText.time(milliseconds: time.milliseconds, showsFraction: true) }
  /// The writer's authenticated name, or "-" if there is none, as in a cluster without TLS.
  var writerText: String { writer.name.isEmpty ? "-" : writer.description }

  static func members(_ stamp: Stamp?) -> [JSONMember] {
    func name(_ text: String?) -> JSONValue { text.flatMap { $0.isEmpty ? nil : .string($0) } ?? .null }
    return [
      JSONMember("time", name(stamp?.timeText)), JSONMember("writer", name(stamp?.writer.name)),
      JSONMember("via", name(stamp?.writer.via)),
    ]
  }
}
