import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetTopology
import QuartetWire

/// `quartet kv get`, `range`, `history` and `outcome`.
struct KVReads {
  let invocation: Invocation
  private var console: Console { invocation.console }

  /// How the command line asks for freshness.
  private struct Freshness {
    var bound: StaleBound?
    var options: ReadOptions
  }

  /// An answer of either kind.
  private struct Answer<Value: Sendable> {
    var value: Value
    var origin: Origin
    var age: Interval?
    var isAgeLeast = false

    /// The members that every answer begins with.
    var members: [JSONMember] {
      var members = [JSONMember("header", RowOutput.json(origin))]
      if let age { members.append(JSONMember("age_ms", .integer(age.milliseconds))) }
      if isAgeLeast { members.append(JSONMember("age_is_least", .bool(true))) }
      return members
    }

    /// How old a stale answer is; nil for one that is not.
    var ageText: String? {
      age.map { "\(origin.node) answers as of \(isAgeLeast ? "at least" : "at most") \(Quantities.text($0)) ago" }
    }
  }

  private func freshness() throws(CommandFailure) -> Freshness {
    let how = try invocation.choice("--consistency", of: ["linearizable", "stale"], default: "linearizable")
    let maxAge = try invocation.interval("--max-age")
    if how == "linearizable", maxAge != nil { throw .usage("--max-age needs --consistency stale") }
    return Freshness(
      bound: how == "stale" ? StaleBound(maxAge: maxAge ?? .seconds(10)) : nil,
      options: ReadOptions(timeout: try invocation.timeout(), node: invocation.text("--node")))
  }

  private func ask(
    _ query: ReadRequest.Query, _ freshness: Freshness, of store: some KeyValueStore
  ) async throws(QuartetError) -> Answer<ReadResult.Value> {
    if let bound = freshness.bound {
      let reply = try await store.readStale(query, within: bound, options: freshness.options)
      return Answer(
        value: reply.staleValue, origin: reply.origin, age: reply.age, isAgeLeast: reply.isAgeLeast)
    }
    let reply = try await store.read(query, options: freshness.options)
    return Answer(value: reply.value, origin: reply.origin)
  }

  private func range(
    _ query: RangeQuery, _ freshness: Freshness, of store: some KeyValueStore
  ) async throws -> Answer<RangeResult> {
    let answer = try await ask(.range(query), freshness, of: store)
    guard case .range(let result) = answer.value else { throw Self.mismatch }
    return Answer(value: result, origin: answer.origin, age: answer.age, isAgeLeast: answer.isAgeLeast)
  }

  private static var mismatch: CommandFailure {
    .internal("a node's response type does not match the request")
  }

  private func revision() throws(CommandFailure) -> Revision {
    Revision(try invocation.integer("--revision", in: 0...UInt64.max) ?? 0)
  }

  // MARK: get

  func get() async throws -> ExitCode {
    let output = try invocation.rowOutput()
    let key = try invocation.key(invocation.required(0))
    let query = RangeQuery(range: KeyRange(only: key), revision: try revision(), limit: 1)
    let freshness = try freshness()
    let answer = try await invocation.withKeyspace { store in
      try await range(query, freshness, of: store)
    }
    let row = answer.value.items.first
    if invocation.isJSON {
      console.json(
        .object(answer.members + [JSONMember("found", .bool(row != nil)), JSONMember("row", output.json(row))]))
    } else if let row {
      guard let content = output.content(of: row) else {
        let advice = output.cipher == nil ? "give --index-keys, or --hex for its stored bytes" : "these keys do not decrypt it"
        throw CommandFailure(.badData, "encrypted", "the value is encrypted: \(advice)")
      }
      console.write(output.bytes(content))
      if output.isUnaccepted(row) {
        console.say("the value is not encrypted, and the key file does not list \"clear\": it may be forged")
      }
    } else {
      console.say("no such key in \(answer.origin.keyspace) at revision \(answer.origin.revision)")
      invocation.hintAtWhyNoKeyMatched()
    }
    if !invocation.isJSON, let age = answer.ageText { console.say(age) }
    return row == nil ? .no : .ok
  }

  // MARK: range

  func range() async throws -> ExitCode {
    let output = try invocation.rowOutput()
    let query = try rangeQuery()
    let limit = try invocation.integer("--limit", in: 1...Int.max) ?? Int.max
    let freshness = try freshness()
    return try await invocation.withKeyspace { store in
      if query.countOnly {
        let answer = try await range(query, freshness, of: store)
        if invocation.isJSON {
          printRange(answer, count: answer.value.count ?? 0, rows: [], more: false)
        } else {
          console.line("\(answer.value.count ?? 0)")
        }
      } else {
        try await printPages(query, limit, freshness, output, of: store)
      }
      return .ok
    }
  }

  private func rangeQuery() throws(CommandFailure) -> RangeQuery {
    let start = try invocation.argument(0).map { (word) throws(CommandFailure) in try invocation.key(word) }
    let end = try invocation.argument(1).map { (word) throws(CommandFailure) in try invocation.key(word) }
    let range: KeyRange
    if invocation.has("--prefix") {
      guard let start, end == nil else { throw .usage("--prefix needs exactly one argument, the prefix") }
      range = KeyRange(prefix: start)
    } else {
      range = KeyRange(start: start ?? Key([]), end: end)
    }
    return RangeQuery(
      range: range, revision: try revision(), keysOnly: invocation.has("--keys-only"),
      countOnly: invocation.has("--count"), reverse: invocation.has("--reverse"))
  }

  private static let openRangeHint =
    "The range goes from START to the last key. For only the keys that begin with START, add --prefix."

  /// Reads page by page as of the first page's revision. Text is printed as it comes; JSON is one document.
  private func printPages(
    _ query: RangeQuery, _ limit: Int, _ freshness: Freshness, _ output: RowOutput, of store: some KeyValueStore
  ) async throws {
    var query = query
    var rows: [JSONValue] = []
    var left = limit
    // Only the first page has the count.
    var count: Int?
    let openStart = query.range.end == nil ? query.range.start.bytes : []
    var isBeyondPrefix = false
    while true {
      query.limit = min(left, 1_000)
      let answer = try await range(query, freshness, of: store)
      if query.revision == .zero { query.revision = answer.origin.revision }
      count = count ?? answer.value.count
      for row in answer.value.items {
        if !isBeyondPrefix, !invocation.isJSON, !row.key.bytes.starts(with: openStart) {
          isBeyondPrefix = true
          console.say(Self.openRangeHint)
        }
        if invocation.isJSON { rows.append(output.json(row)) } else { console.line(output.line(row)) }
      }
      left -= answer.value.items.count
      guard left > 0, let rest = query.rest(after: answer.value) else {
        if invocation.isJSON {
          printRange(answer, count: count ?? 0, rows: rows, more: answer.value.more)
        } else if let age = answer.ageText {
          console.say(age)
        }
        if answer.value.more, !invocation.isJSON { console.say("more keys follow beyond --limit") }
        // A long listing has pushed the first hint off the screen.
        if isBeyondPrefix, limit - left > 20 { console.say(Self.openRangeHint) }
        if count == 0, !invocation.isJSON {
          console.say("no keys in that range in \(answer.origin.keyspace)")
          invocation.hintAtWhyNoKeyMatched()
        }
        return
      }
      query = rest
    }
  }

  private func printRange(_ answer: Answer<RangeResult>, count: Int, rows: [JSONValue], more: Bool) {
    console.json(
      .object(
        answer.members + [
          JSONMember("count", .integer(count)), JSONMember("more", .bool(more)),
          JSONMember("rows", .array(rows)),
        ]))
  }

  // MARK: history

  func history() async throws -> ExitCode {
    let output = try invocation.rowOutput()
    let key = try invocation.key(invocation.required(0))
    let limit = try invocation.integer("--limit", in: 1...Limits.rangeKeysMax) ?? 100
    let before = Revision(try invocation.integer("--before", in: 0...UInt64.max) ?? 0)
    let freshness = try freshness()
    let answer = try await invocation.withKeyspace { store in
      try await ask(
        .history(key, before: before, limit: limit), freshness, of: store)
    }
    guard case .history(let items, let more) = answer.value else { throw Self.mismatch }
    if invocation.isJSON {
      console.json(
        .object(
          answer.members + [
            JSONMember("more", .bool(more)), JSONMember("rows", .array(items.map { output.json($0) })),
          ]))
    } else {
      var table = TextTable([">REVISION", ">VERSION", ">CREATED AT", ">BYTES", "TIME", "WRITER", "VALUE"])
      for item in items {
        let value = item.item.value
        table.add([
          "\(item.item.modRevision)", "\(item.item.version)", "\(item.item.createRevision)",
          value.map { "\($0.bytes.count)" } ?? "", item.stamp?.timeText ?? "-", item.stamp?.writerText ?? "-",
          item.isDeletion ? "(deleted)" : Self.glimpse(item.item, output),
        ])
      }
      console.write(table.text)
      if items.isEmpty { invocation.hintAtWhyNoKeyMatched() }
      if more { console.say("for older changes, add --before \(items.last?.item.modRevision ?? .zero)") }
    }
    return items.isEmpty ? .no : .ok
  }

  /// What of a value fits in a table.
  private static func glimpse(_ row: KeyValue, _ output: RowOutput) -> String {
    guard let bytes = output.content(of: row) else { return row.value == nil ? "" : RowOutput.encrypted }
    let text = output.form == .automatic ? TerminalText.escaped(bytes: Array(bytes.prefix(256))) : ByteText.hex(bytes)
    return output.mark(of: row) + (text.count > 60 ? text.prefix(59) + "…" : text)
  }

  // MARK: outcome

  func outcome() async throws -> ExitCode {
    let request = try invocation.idempotencyKey(invocation.required(0))
    let freshness = try freshness()
    let names = invocation.has("--keyspace") ? [invocation.keyspaceName] : ClusterDescription.standardKeyspaces
    let answer =
      if names.count == 1 {
        try await invocation.withKeyspace { store in try await lookUp(request, freshness, in: store) }
      } else {
        try await invocation.withClient { client, _ in try await seek(request, in: names, freshness, client) }
      }
    let outcome = answer.value
    if invocation.isJSON {
      console.json(.object(answer.members + Self.members(outcome, askedOf: names)))
    } else {
      console.line(Self.line(outcome, in: answer.origin.keyspace, askedOf: names))
    }
    if case .applied = outcome { return .ok }
    return .no
  }

  static func line(_ outcome: RememberedOutcome, in keyspace: String, askedOf names: [String]) -> String {
    switch outcome {
    case .applied(let revision, let succeeded, _, _):
      "applied in \(keyspace) at revision \(revision)" + (succeeded ? "" : ", its compares did not hold")
    case .notApplied(.undone, let revision, _):
      "applied in \(keyspace) at revision \(revision), and undone by a restore: a retry will not run it again"
    case .notApplied(let reason, let revision, _):
      "refused in \(keyspace) at revision \(revision) (\(reason)): it changed nothing"
    case .notRemembered:
      "no record of this request in \(names.joined(separator: ", ")): "
        + "it has not been applied so far, or its idempotency key has expired"
    }
  }

  static func members(_ outcome: RememberedOutcome, askedOf names: [String]) -> [JSONMember] {
    switch outcome {
    case .applied(let revision, let succeeded, let logTime, _):
      remembered(revision, succeeded, logTime)
    case .notApplied(let reason, let revision, let logTime):
      remembered(revision, false, logTime) + [JSONMember("refused", .string(reason.name))]
    case .notRemembered:
      [JSONMember("remembered", false), JSONMember("keyspaces", .array(names.map { .string($0) }))]
    }
  }

  private static func remembered(_ revision: Revision, _ succeeded: Bool, _ logTime: LogTime) -> [JSONMember] {
    [
      JSONMember("remembered", true), JSONMember("revision", .integer(revision.rawValue)),
      JSONMember("succeeded", .bool(succeeded)), JSONMember("log_time_ms", .integer(logTime.nanoseconds / 1_000_000)),
    ]
  }

  private func lookUp(
    _ request: Identifier, _ freshness: Freshness, in store: some KeyValueStore
  ) async throws(QuartetError) -> Answer<RememberedOutcome> {
    if let bound = freshness.bound {
      let reply = try await store.stale(maxAge: bound.maxAge).outcome(of: request, options: freshness.options)
      return Answer(value: reply.staleValue, origin: reply.origin, age: reply.age, isAgeLeast: reply.isAgeLeast)
    }
    let reply = try await store.outcome(of: request, options: freshness.options)
    return Answer(value: reply.value, origin: reply.origin)
  }

  /// The first keyspace's answer that knows the request, else the last one's. "Not remembered" is said only when every one
  /// of them has said so.
  private func seek(
    _ request: Identifier, in names: [String], _ freshness: Freshness, _ client: QuartetClient
  ) async throws -> Answer<RememberedOutcome> {
    var last: Answer<RememberedOutcome>?
    var failure: QuartetError?
    for name in names {
      do throws(QuartetError) {
        let answer = try await lookUp(request, freshness, in: client.keyspace(name))
        if answer.value != .notRemembered { return answer }
        last = answer
      } catch {
        failure = failure ?? error
      }
    }
    if let failure { throw failure }
    guard let last else { preconditionFailure("nobody was asked") }
    return last
  }
}
