import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetSystem

/// `quartet kv put`, `delete`, `txn` and `compact`.
struct KVWrites {
  let invocation: Invocation
  private var console: Console { invocation.console }

  private func options() throws(CommandFailure) -> WriteOptions {
    var options = WriteOptions(timeout: try invocation.timeout())
    let keepFor = try invocation.interval("--keep-for")
    if keepFor != nil, !invocation.has("--request-id") { throw .usage("--keep-for needs --request-id") }
    // It has a name in any case: whoever is told that the outcome is unknown can ask for it.
    options.request = try invocation.text("--request-id").map { (text) throws(CommandFailure) in
      try invocation.idempotencyKey(text)
    } ?? .random()
    options.isNew = !invocation.has("--request-id")
    options.keepFor = keepFor ?? (options.isNew ? options.keepFor : Limits.keepForNamed)
    options.includingReserved = invocation.has("--including-reserved")
    guard options.keepFor <= Limits.keepForMax else { throw .usage("--keep-for must be at most 7d") }
    return options
  }

  private func write<Result>(
    _ options: WriteOptions, _ body: (Keyspace) async throws -> Result
  ) async throws -> Result {
    invocation.printIfInterrupted(request: options.request, keptFor: options.keepFor)
    do { return try await invocation.withKeyspace(body) } catch {
      var failure = CommandFailure(error)
      if failure.exit == .unknown {
        failure.message += "\nTo find out whether it was applied: quartet kv outcome \(options.request) --keyspace \(invocation.keyspaceName)"
          + invocation.connectionOptions
      }
      throw failure
    }
  }

  private func header(_ origin: Origin) -> JSONMember { JSONMember("header", RowOutput.json(origin)) }

  /// What is said of a write that returned nothing else; on standard error, as results alone go to standard output.
  private func confirm(_ what: String, _ origin: Origin) {
    console.say("\(what) in \(origin.keyspace) at revision \(origin.revision)")
  }

  /// Refuses as the client would, but before it connects or plans, and names the option.
  private func refuseIfReserved(_ transaction: Transaction, _ options: WriteOptions) throws(QuartetError) {
    guard !options.includingReserved else { return }
    try CommandBody.transaction(transaction).refuseIfReserved(in: invocation.keyspaceName, unless: "add --including-reserved")
  }

  func put() async throws -> ExitCode {
    let output = try invocation.rowOutput()
    let key = try invocation.key(invocation.required(0))
    let value = try value()
    let options = try options()
    try refuseIfReserved(Transaction(success: [.put(key: key, value: "")]), options)
    let reply = try await write(options) { store in
      try await store.put(key, value, wantsPrevious: invocation.has("--prev"), options: options)
    }
    if invocation.isJSON {
      console.json(.object([header(reply.origin), JSONMember("previous", output.json(reply.value.previous))]))
    } else {
      if let row = reply.value.previous {
        let previous = output.content(of: row) ?? Array(RowOutput.encrypted.utf8)
        if console.outputIsTerminal, output.form == .automatic {
          console.line(TerminalText.escaped(bytes: previous))
        } else {
          console.write(output.bytes(previous))
        }
      }
      confirm("put", reply.origin)
    }
    return .ok
  }

  private func value() throws -> [UInt8] {
    // One byte more than is allowed is enough to see that it is too much; the store names the limit.
    let limit = 2 * Limits.valueBytesMax
    switch (invocation.argument(1), invocation.text("--file")) {
    case (nil, let path?): return try LocalFiles.contents(of: path, limit: limit)
    case ("-", nil): return try LocalFiles.standardInput(limit: limit)
    case (let word?, nil): return Array(word.utf8)
    case (nil, nil): throw CommandFailure.usage("give the value as an argument, with --file PATH, or '-' for standard input")
    case (.some, .some): throw CommandFailure.usage("give the value either as an argument or with --file, not both")
    }
  }

  func delete() async throws -> ExitCode {
    let start = try invocation.key(invocation.required(0))
    let range: KeyRange
    if invocation.has("--prefix") {
      guard invocation.argument(1) == nil else { throw CommandFailure.usage("--prefix cannot be combined with END") }
      guard !start.bytes.isEmpty || invocation.has("--all") else {
        throw CommandFailure.usage(
          "an empty prefix means every key of \(invocation.keyspaceName): add --all if you mean it")
      }
      range = KeyRange(prefix: start)
    } else if let end = invocation.argument(1) {
      range = KeyRange(start: start, end: try invocation.key(end))
    } else {
      range = KeyRange(only: start)
    }
    let options = try options()
    try refuseIfReserved(Transaction(success: [.delete(range, wantsPrevious: false)]), options)
    if invocation.has("--plan") { return try await KVPlans(invocation: invocation).showDeletion(of: range) }
    let reply = try await write(options) { store in
      try await store.delete(range, wantsPrevious: invocation.has("--prev"), options: options)
    }
    let isRange = range != KeyRange(only: start) && reply.value.count > 0
    let revert = isRange && reply.origin.keyspace != "system" ? invocation.revertCommand(for: reply.revision, in: reply.origin.keyspace) : nil
    if invocation.isJSON {
      let output = RowOutput(form: .automatic)
      console.json(
        .object([
          header(reply.origin), JSONMember("deleted", .integer(reply.value.count)),
          JSONMember("previous", .array(reply.value.previous.map { output.json($0) })),
        ] + (revert.map { [JSONMember("revert", .string($0))] } ?? [])))
    } else {
      confirm("deleted \(reply.value.count) key\(reply.value.count == 1 ? "" : "s")", reply.origin)
      if reply.value.count == 0, invocation.takesPrefixForKey {
        console.say("there is no such exact key. To delete all keys that begin with it, add --prefix")
      } else if reply.value.count == 0 {
        invocation.hintAtWhyNoKeyMatched()
      }
      if isRange {
        let extent = invocation.has("--prefix") ? "with that prefix" : "from the first argument up to, but not including, the second"
        console.say("The deletion covered every key \(extent).")
      }
      if let revert { console.say("To undo it before the history is compacted: \(revert)") }
    }
    return .ok
  }

  func transaction() async throws -> ExitCode {
    let output = try invocation.rowOutput()
    let path = invocation.required(0)
    let bytes = try path == "-" ? LocalFiles.standardInput() : LocalFiles.contents(of: path)
    let transaction = try TransactionFile.parse(bytes)
    let options = try options()
    try refuseIfReserved(transaction, options)
    let reply = try await write(options) { store in
      try await store.transaction(transaction, options: options)
    }
    let result = reply.value
    if invocation.isJSON {
      console.json(
        .object([
          header(reply.origin), JSONMember("succeeded", .bool(result.succeeded)),
          JSONMember("responses", .array(result.responses.map { output.json($0) })),
        ]))
    } else {
      for response in result.responses { show(response, output) }
      let branch = result.succeeded ? "compares held, so the success branch ran" : "compares did not hold, so the failure branch ran"
      confirm("\(branch): \(result.responses.count) operations", reply.origin)
    }
    return result.succeeded ? .ok : .no
  }

  private func show(_ response: OperationResult, _ output: RowOutput) {
    switch response {
    case .put(let previous):
      console.line(previous == nil ? "put" : "put, replacing:")
      if let previous { console.line(output.line(previous)) }
    case .delete(let count, let previous):
      console.line("deleted \(count)")
      for row in previous { console.line(output.line(row)) }
    case .range(let range):
      console.line("range \(range.items.count) of \(range.count ?? 0)")
      for row in range.items { console.line(output.line(row)) }
    }
  }

  private func compactionTarget() async throws -> UInt64 {
    let word = invocation.required(0)
    if let digits = try? ValueKind.wholeNumber.reading(word), let number = UInt64(digits), number > 0 { return number }
    guard word.trimmed.lowercased() == "newest" else {
      throw CommandFailure.usage("REVISION must be a whole number above 0, or 'newest'")
    }
    return try await invocation.withKeyspace {
      try await $0.range(RangeQuery(range: .all, countOnly: true)).revision.rawValue
    }
  }

  func compact() async throws -> ExitCode {
    let number = try await compactionTarget()
    let options = try options()
    if invocation.has("--plan") { return try await KVPlans(invocation: invocation).showCompaction(through: Revision(number)) }
    let reply = try await write(options) { store in
      try await store.compact(Revision(number), options: options)
    }
    if invocation.isJSON {
      console.json(.object([header(reply.origin), JSONMember("compacted", .integer(number))]))
    } else {
      confirm("compacted the history through revision \(number)", reply.origin)
    }
    return .ok
  }
}

extension Invocation {
  func idempotencyKey(_ text: String) throws(CommandFailure) -> Identifier {
    // HTTP also drops the blanks around a header's value.
    let id = Identifier(naming: text.trimmed)
    guard !id.isZero else { throw .usage("a request id must not be empty or the nil UUID") }
    return id
  }

  func requestID(_ text: String) throws(CommandFailure) -> Identifier {
    guard let id = Identifier(text), !id.isZero else {
      throw .usage("a request id must be 32 hexadecimal digits, not all 0, hyphens allowed")
    }
    return id
  }
}
