import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetWire

/// `--plan` of `quartet kv delete` and `quartet kv compact`: shows what they would remove, using only reads.
struct KVPlans {
  let invocation: Invocation
  private var console: Console { invocation.console }

  func showDeletion(of range: KeyRange) async throws -> ExitCode {
    let reply: Reply<RangeResult> = try await invocation.withKeyspace {
      try await $0.page(RangeQuery(range: range, keysOnly: true))
    }
    let count: Int = reply.value.count ?? 0
    guard count <= Limits.rangeDeleteKeysMax else {
      throw CommandFailure(
        .notApplied, QuartetError.Code.tooLarge.name,
        "the range has \(count) keys, but one request can delete at most \(Limits.rangeDeleteKeysMax): "
          + "narrow the range")
    }
    let output = RowOutput(form: .automatic)
    let rows: [KeyValue] = reply.value.items
    if invocation.isJSON {
      console.json([
        "header": RowOutput.json(reply.origin), "plan": true, "count": .integer(count),
        "keys": .array(rows.map { output.json($0) }),
      ])
      return .ok
    }
    for row in rows { console.line(output.line(row)) }
    if rows.count < count { console.say("and \(count - rows.count) more") }
    console.say("would delete \(count) key\(count == 1 ? "" : "s") in \(reply.origin.keyspace). Nothing was changed.")
    return .ok
  }

  func showCompaction(through revision: Revision) async throws -> ExitCode {
    let reply: Reply<SupersededValues> = try await invocation.withKeyspace {
      try await countSuperseded(in: $0, through: revision)
    }
    let counts: SupersededValues = reply.value
    if invocation.isJSON {
      console.json([
        "header": RowOutput.json(reply.origin), "plan": true, "through": .integer(revision.rawValue),
        "overwritten": .integer(counts.overwritten), "deleted": .integer(counts.deleted),
      ])
      return .ok
    }
    console.line(
      "would discard \(counts.overwritten) overwritten and \(counts.deleted) deleted values in "
        + "\(reply.origin.keyspace), through revision \(revision)")
    console.say("These values could then no longer be read or reverted. Nothing was changed.")
    return .ok
  }

  private struct SupersededValues: Sendable {
    var overwritten: Int = 0
    var deleted: Int = 0
  }

  /// Counts the old values that a compaction through `revision` would discard. It reads the changes since the last
  /// compaction, and counts one old value for each overwrite and each deletion.
  private func countSuperseded(in keyspace: Keyspace, through revision: Revision) async throws
    -> Reply<SupersededValues>
  {
    defer { console.clearProgress() }
    var counts = SupersededValues()
    var query = ChangeQuery(after: .zero, through: revision)
    query.keysOnly = true
    query.takesCompacted = true
    while true {
      let reply: ChangeReply = try await keyspace.changes(query, options: .standard)
      let page: ChangePage = reply.page
      guard revision <= reply.origin.revision else {
        throw CommandFailure(
          .notApplied, QuartetError.Code.futureRevision.name,
          "the newest revision of \(keyspace.name) is only \(reply.origin.revision)")
      }
      guard revision > page.compacted else {
        throw CommandFailure(
          .notApplied, QuartetError.Code.compacted.name,
          "\(keyspace.name) is already compacted through revision \(page.compacted)")
      }
      for row in page.rows where row.revision > page.compacted {
        if row.value == nil {
          counts.deleted += 1
        } else if row.version > 1 {
          counts.overwritten += 1
        }
      }
      guard page.through < revision else { return Reply(counts, origin: reply.origin) }
      console.progress("revision \(page.through) of \(revision)", isMilestone: false)
      query.after = max(page.through, page.compacted)
      query.skip = page.through < page.compacted ? 0 : page.skip
    }
  }
}
