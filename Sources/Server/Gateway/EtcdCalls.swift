import QuartetHTTP
import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetNetwork
import QuartetWire

/// Carries out etcd's requests on one keyspace.
struct EtcdCalls: Sendable {
  let store: any KeyValueStore
  let headers: CallHeaders
  let limits: GatewayLimits
  let deadline: Deadline
  let ticket: Admission.Ticket
  /// Is told the keys and the time of a range that took several pages, none of which need have been slow.
  var notePagedRange: @Sendable (_ keys: Int, Interval) -> Void = { _, _ in }

  init(store: any KeyValueStore, headers: CallHeaders, limits: GatewayLimits, ticket: Admission.Ticket) {
    self.store = store
    self.headers = headers
    self.limits = limits
    self.ticket = ticket
    deadline = Deadline(in: headers.timeout)
  }

  // MARK: Writes

  func put(_ request: EtcdPut) async throws(GatewayError) -> JSONValue {
    let reply = try await request.mustExist ? putKeepingLease(request) : single(request.operation, request.transaction)
    guard reply.value.succeeded else { throw Self.missingKey }
    guard case .put(let previous)? = reply.value.responses.first else { throw .mismatch(.applied) }
    return try applied { () throws(GatewayError) in try EtcdAnswer.put(previous, EtcdAnswer.header(reply.origin)) }
  }

  /// The lease is read first. The put is repeated if the key has changed meanwhile.
  private func putKeepingLease(_ request: EtcdPut) async throws(GatewayError) -> Reply<TransactionResult> {
    while true {
      let query = RangeQuery(range: KeyRange(only: request.key), keysOnly: true)
      var transaction = request.transaction
      let row = try await page(query, serializable: false, notBefore: .zero).result.items.first
      // Every copy of a named request must have the same body, so its conditions cannot depend on what is read.
      guard headers.request.isZero else {
        guard row?.lease == nil else { throw .unimplemented("'ignore_lease' on a leased key cannot be used with X-Request-ID: give the lease's id in 'lease' instead") }
        return try await single(request.operation, transaction)
      }
      guard let row else { throw Self.missingKey }
      transaction.compares = [Compare(key: request.key, relation: .equal, target: .modRevision(row.modRevision))]
      transaction.leases[request.key] = row.lease
      if case let reply = try await single(request.operation, transaction), reply.value.succeeded { return reply }
    }
  }

  private static var missingKey: GatewayError {
    .invalid("the key does not exist, but ignore_lease requires an existing key", error: EtcdText.keyNotFound)
  }

  func delete(_ request: EtcdDeleteRange) async throws(GatewayError) -> JSONValue {
    let reply = try await single(request.operation, Transaction(success: [request.operation]))
    guard case .delete(let count, let previous)? = reply.value.responses.first else { throw .mismatch(.applied) }
    return try applied { () throws(GatewayError) in
      try EtcdAnswer.delete(count, previous, EtcdAnswer.header(reply.origin))
    }
  }

  func transaction(_ request: EtcdTransaction) async throws(GatewayError) -> JSONValue {
    let reply = try await transaction(request.transaction)
    return try applied { () throws(GatewayError) in try EtcdAnswer.transaction(reply.value, reply.origin) }
  }

  func compact(_ request: EtcdCompaction) async throws(GatewayError) -> JSONValue {
    try check(.compact(request.revision))
    do {
      return EtcdAnswer.compaction(try await store.compact(request.revision, options: writeOptions).origin)
    } catch {
      throw GatewayError(error)
    }
  }

  /// A transaction that is one put or delete. Its result may have been lost on the way and be too long to be
  /// remembered; then it is found again in what its keys held before.
  private func single(
    _ operation: Operation, _ transaction: Transaction
  ) async throws(GatewayError) -> Reply<TransactionResult> {
    do {
      return try await self.transaction(transaction)
    } catch {
      guard error.reason == QuartetError.Code.resultNotKept.name, let revision = error.revision,
        let reply = await result(of: operation, appliedAt: revision)
      else { throw error }
      return reply
    }
  }

  /// nil when it cannot be told any more: the revision before is compacted, or nobody answers.
  private func result(of operation: Operation, appliedAt revision: Revision) async -> Reply<TransactionResult>? {
    let range: KeyRange
    switch operation {
    case .put(let key, _, _): range = KeyRange(only: key)
    case .delete(let deleted, _): range = deleted
    case .range: return nil
    }
    guard revision > Revision(1), let (items, found) = await rows(of: range, asOf: Revision(revision.rawValue - 1))
    else { return nil }
    var origin = found
    origin.revision = revision
    // Only with the rows before is the result of one operation too long to be remembered, so they were asked for.
    var response = OperationResult.delete(count: items.count, previous: items)
    if case .put = operation { response = .put(previous: items.first) }
    return Reply(TransactionResult(succeeded: true, responses: [response]), origin: origin)
  }

  private func rows(of range: KeyRange, asOf revision: Revision) async -> (items: [KeyValue], origin: Origin)? {
    var query = RangeQuery(range: range, revision: revision)
    var items: [KeyValue] = []
    while let page = try? await page(query, serializable: false, notBefore: .zero) {
      items += page.result.items
      guard page.result.more, let last = items.last else { return (items, page.origin) }
      query.range.start = last.key.successor
    }
    return nil
  }

  private func transaction(_ transaction: Transaction) async throws(GatewayError) -> Reply<TransactionResult> {
    try check(.transaction(transaction))
    do {
      // What is remembered under a name has to be in the log, whatever it did.
      if headers.request.isZero {
        var run = UnchangingRun(store: store, deadline: deadline)
        if let reply = try await run.answer(transaction) { return reply }
      }
      return try await store.transaction(transaction, options: writeOptions)
    } catch {
      if error.code == .tooLarge, error.outcome != .applied, let refusal = await fullLease(in: transaction) { throw refusal }
      throw GatewayError(error)
    }
  }

  /// What would be refused whatever the state, in etcd's words; nothing was sent then.
  private func check(_ body: CommandBody) throws(GatewayError) {
    let envelope = Envelope(
      request: headers.request, keepFor: headers.keepFor, actor: writeOptions.actor, correlation: headers.correlation)
    do {
      try Command(envelope: envelope, body: body).validate()
    } catch {
      throw GatewayError(error)
    }
    guard !headers.includingReserved else { return }
    do { try body.refuseIfReserved(in: store.name, unless: "send 'X-Including-Reserved: true'") } catch {
      throw GatewayError(error)
    }
  }

  /// The gateway's own session carries each write, so within it a write is resent and happens once. Beyond it only the
  /// caller can send again, and only `X-Request-ID` makes that safe.
  var writeOptions: WriteOptions {
    WriteOptions(
      request: headers.request, keepFor: headers.keepFor, actor: Actor(principal: headers.principal),
      correlation: headers.correlation, timeout: deadline.remaining, includingReserved: headers.includingReserved)
  }

  /// An answer that cannot be written down does not undo its write.
  private func applied(_ answer: () throws(GatewayError) -> JSONValue) throws(GatewayError) -> JSONValue {
    do {
      return try answer()
    } catch {
      var error = error
      error.outcome = .applied
      throw error
    }
  }

  // MARK: Reads

  /// The answer's text.
  func range(_ request: EtcdRange) async throws(GatewayError) -> [UInt8] {
    guard !request.range.isEmpty else { return try await emptyRange(request) }
    while true {
      var gathering = RangeGathering(request, limits: limits)
      do throws(GatewayError) {
        try await gather(&gathering, request)
      } catch {
        // Who asks for the present names no revision that could be compacted: its pages were pinned to one here.
        guard request.revision == .zero, error.reason == QuartetError.Code.compacted.name else { throw error }
        guard !deadline.isOver else { throw .compactedTooOften }
        ticket.release(gathering.bytes)
        continue
      }
      guard let first = gathering.first else { throw .mismatch(.notApplied) }
      return try gathering.takeAnswer(try await header(request, first))
    }
  }

  private func gather(_ gathering: inout RangeGathering, _ request: EtcdRange) async throws(GatewayError) {
    let begun = Clock.now()
    var pages = 0
    defer { if pages > 1 { notePagedRange(gathering.first?.result.count ?? 0, Clock.now() - begun) } }
    while let query = gathering.next {
      pages += 1
      let page = try await page(query, serializable: request.serializable, notBefore: gathering.notBefore)
      let before = gathering.bytes
      try gathering.add(page)
      guard ticket.charge(gathering.bytes - before) else {
        throw .overloaded("the responses in flight use too much memory; request fewer keys, or retry later")
      }
    }
  }

  /// A range that ends before it starts holds nothing, for etcd; only the header has to be asked for.
  private func emptyRange(_ request: EtcdRange) async throws(GatewayError) -> [UInt8] {
    let query = RangeQuery(range: Self.probe(of: request.range), revision: request.revision, countOnly: true)
    let page = try await page(query, serializable: request.serializable, notBefore: .zero)
    var text = RangeText()
    return text.takeAnswer(try await header(request, page), more: false, count: 0)
  }

  /// One key at the start of a range, for a question that needs only a header. The start itself may be too long for a key,
  /// because the page after the longest key begins one byte behind it.
  private static func probe(of range: KeyRange) -> KeyRange {
    KeyRange(only: Key(Array(range.start.bytes.prefix(Limits.keyBytesMax))))
  }

  /// The header tells the keyspace's present revision, for etcd. A page of the past carries that of the past, so the
  /// present one is asked for.
  private func header(_ request: EtcdRange, _ page: RangePage) async throws(GatewayError) -> JSONValue {
    var page = page
    if request.revision > .zero {
      let query = RangeQuery(range: Self.probe(of: request.range), countOnly: true)
      page = try await self.page(query, serializable: request.serializable, notBefore: page.origin.revision)
    }
    return EtcdAnswer.header(page.origin, age: page.age)
  }

  private func page(
    _ query: RangeQuery, serializable: Bool, notBefore: Revision
  ) async throws(GatewayError) -> RangePage {
    do {
      try query.validate()
    } catch {
      throw GatewayError(error)
    }
    let (value, origin, age) = try await read(.range(query), serializable: serializable, notBefore: notBefore)
    guard case .range(let result) = value else { throw .mismatch(.notApplied) }
    return RangePage(result: result, origin: origin, age: age)
  }

  func outcome(of request: Identifier) async throws(GatewayError) -> JSONValue {
    do throws(QuartetError) {
      let reply = try await store.outcome(of: request, options: ReadOptions(timeout: deadline.remaining))
      return EtcdAnswer.outcome(reply.value, reply.origin)
    } catch {
      throw GatewayError(error)
    }
  }

  /// - Parameter notBefore: no node is asked that has yet to see this revision.
  private func read(
    _ query: ReadRequest.Query, serializable: Bool, notBefore: Revision
  ) async throws(GatewayError) -> (ReadResult.Value, Origin, Staleness?) {
    let options = ReadOptions(timeout: deadline.remaining)
    do {
      guard serializable else {
        let reply = try await store.read(query, options: options)
        return (reply.value, reply.origin, nil)
      }
      let bound = StaleBound(maxAge: headers.maxAge, notBefore: notBefore)
      let reply = try await store.readStale(query, within: bound, options: options)
      return (reply.staleValue, reply.origin, Staleness(age: reply.age, isLeast: reply.isAgeLeast))
    } catch {
      throw GatewayError(error)
    }
  }
}

extension GatewayError {
  fileprivate static let compactedTooOften = GatewayError(
    .deadlineExceeded, reason: "deadlineExceeded",
    "the keyspace was compacted repeatedly while the range was being read; request a smaller range")

  /// A store that answers another question than the one asked.
  static func mismatch(_ outcome: Outcome) -> GatewayError {
    GatewayError(
      .internal, reason: "malformedAnswer", "the cluster's response does not match the kind of request",
      outcome: outcome)
  }
}
