import QuartetBase
public import QuartetClient
public import QuartetModel
public import QuartetWire

/// Wraps a keyspace to encrypt values on write and decrypt them on read.
///
/// A value that cannot be decrypted is reported and replaced by a placeholder, so that one bad row does not fail a
/// whole list. There are two exceptions. Range reads drop such rows of the by-encounter index (`ix/enc/`). And a read
/// throws if the keyspace's key fingerprint shows that the key file is at fault.
public struct EncryptedKeyspace: ChangeSource {
  let context: StoreContext
  let nation: Nation
  /// If true, reads fall back to stale data when the nation is partitioned.
  var isWatched: Bool = false
  /// Set for the writes that bind the keyspace to the keys on purpose.
  var mayBind: Bool = false

  /// A function that performs a read on the underlying keyspace, either linearizable or stale.
  private typealias ReadFunction = (ReadRequest.Query) async throws(QuartetError) -> StaleReply<ReadResult.Value>

  public var name: String { context.rawStore(of: nation).name }
  /// True if a watched keyspace has answered from its last known copy.
  var isAway: Bool { isWatched && context.gaps?.isAway(nation) == true }
  var cipher: KeyspaceCipher { shared.ciphers[nation.place] }
  private var shared: SharedByCopies { context.shared }

  // MARK: Reading

  public func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError)
    -> Reply<ReadResult.Value>
  {
    if isOmitted { return Reply(emptyAnswer.staleValue, origin: emptyAnswer.origin) }
    try shared.requireKeys()
    let reply = try await answer(query, by: asking(options))
    return Reply(reply.staleValue, origin: reply.origin)
  }

  public func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    if isOmitted, context.snapshot != nil { return emptyAnswer }
    try shared.requireKeys()
    return try await answer(query, by: asking(options, within: bound))
  }

  private var isOmitted: Bool { if case .omitted = context.policy(of: nation) { true } else { false } }

  private var emptyAnswer: StaleReply<ReadResult.Value> {
    StaleReply(
      .range(RangeResult(items: [], more: false, count: 0)),
      origin: Origin(keyspace: name, revision: .zero, node: "", nation: "", cluster: .zero, term: 0), age: .zero)
  }

  private func asking(_ options: ReadOptions, within bound: StaleBound? = nil) -> ReadFunction {
    { (query) async throws(QuartetError) in
      try await context.send(query, to: nation, within: bound, isWatched: isWatched, options)
    }
  }

  private func answer(_ query: ReadRequest.Query, by ask: ReadFunction) async throws(QuartetError) -> StaleReply<
    ReadResult.Value
  > {
    var reply = try await ask(query)
    try shared.requireKeys(for: reply.origin)
    var opener = ResponseDecryptor(cipher: cipher, nation: nation, node: reply.node)
    var next: RangeQuery?
    switch (query, reply.staleValue) {
    case (.range(let range), .range(var found)):
      let last = found.items.last?.key
      try opener.open(&found.items, of: range)
      if !context.keepsBadRows, !opener.bad.isEmpty { found.items.removeAll(where: Self.isUndecryptableIndexRow) }
      if found.items.isEmpty, found.more, let last { next = range.continued(after: last, at: reply.revision) }
      reply.staleValue = .range(found)
    case (.rows(let keys, _), .range(var found)):
      // Unlike the other cases, this one does not check that the node returned only rows that were asked for. The
      // calling code rejects any other row when it matches the rows to the keys that it requested.
      opener.open(&found.items)
      if !found.more, keys.contains(Keys.indexKeys), !found.items.contains(where: { $0.key == Keys.indexKeys }) {
        cipher.learn(seal: nil)
      }
      reply.staleValue = .range(found)
    case (.history(let key, _, _), .history(var items, let more)):
      for place in items.indices where !items[place].isDeletion {
        guard items[place].item.key == key else { throw opener.unasked }
        opener.open(&items[place].item.value, at: key)
      }
      reply.staleValue = .history(items, more: more)
    default: break
    }
    try await judge(opener.bad, by: ask)
    // If every row of the page was dropped, fetch the next page. Callers resume after a page's last row, so they need
    // one.
    return if let next { try await answer(.range(next), by: ask) } else { reply }
  }

  /// Returns true for a row of the by-encounter index that fails decryption. Such rows are dropped: readers use only
  /// their keys, so a forged one could add another patient's resource to an encounter.
  private static func isUndecryptableIndexRow(_ row: KeyValue) -> Bool {
    RowCipher.Fault(standIn: row.value?.bytes) != nil && row.key.bytes.starts(with: "ix/enc/".utf8)
  }

  /// Reports rows that could not be decrypted. It throws instead if the key file is at fault: that is, if a row has an
  /// unknown key or is unexpectedly in plaintext, and the keyspace's key fingerprint has the same fault.
  private func judge(_ bad: [DamagedRow], by ask: ReadFunction) async throws(QuartetError) {
    let rows = bad.filter { $0.key != Keys.indexKeys }
    guard !rows.isEmpty else { return }
    if let fault = rows.lazy.compactMap(\.fault).first(where: { $0 != .notGenuine }) {
      let reply = try await ask(.rows([Keys.indexKeys], revision: .zero))
      if case .range(let found) = reply.staleValue, let seal = found.items.first?.value,
        cipher.rows.opened(seal, at: Keys.indexKeys) == fault.standIn
      {
        let message = EncounterError.otherSeal(fault.standIn.bytes, in: nation).message
        throw QuartetError(
          code: .wrongDataKeys, outcome: .notApplied, message: "\(message) (node \(reply.node))", node: reply.node)
      }
    }
    for row in rows { context.report(row) }
  }

  // MARK: Writing

  public func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    guard context.label == nil, context.policies == nil, context.cache == nil else {
      throw QuartetError(
        code: .unsupported, outcome: .notApplied, message: "a view that may be stale or partial is read-only")
    }
    let reading = ReadOptions(timeout: options.timeout)
    try await requireOwnFingerprint(reading)
    guard case .transaction(let transaction) = command else {
      return try await context.send(command, to: nation, options.writingReserved)
    }
    let isGuarded =
      !cipher.hasKeys || transaction.compares.count == Limits.transactionOperationsMax
      || transaction.compares.contains { $0.key == Keys.indexKeys }
    guard !isGuarded else { return try await send(transaction, guardedBy: [], options) }
    // Make the write conditional on the key fingerprint row, and retry if that has changed. Otherwise a row could be
    // written with the old key after a key rotation has already scanned past it.
    while true {
      let seal = cipher.sealCompare
      let reply = try await send(transaction, guardedBy: [seal], options)
      guard case .transaction(let result) = reply.value, !result.succeeded else { return reply }
      try await readSeal(reading)
      if cipher.sealCompare == seal { return reply }
      try await requireOwnFingerprint(reading)
    }
  }

  /// Throws unless the keyspace has the fingerprint of these keys. A condition in the transaction is not enough: a
  /// transaction whose conditions fail is still in every node's Raft log, in the form that the wrong keys gave it. A
  /// fingerprint that matches is read only once.
  ///
  /// Only on a cluster without real patients does the first write bind a keyspace. With TLS, a wrong key file would
  /// otherwise bind it for ever.
  private func requireOwnFingerprint(_ options: ReadOptions) async throws(QuartetError) {
    guard !cipher.hasOwnFingerprint else { return }
    let reply = try await get([Keys.indexKeys], options: options)
    guard let stored = reply.value[0]?.value?.bytes else {
      guard reply.origin.isOverTLS, !mayBind, cipher.ownFingerprint.bytes != IndexKeys.development.seal else { return }
      throw .wrongKeys(
        "'\(nation)' is not bound to a key file yet: ask an administrator to run 'quartet encounters seal'")
    }
    guard stored != cipher.ownFingerprint.bytes else { return }
    throw .wrongKeys(EncounterError.otherSeal(stored, in: nation).message)
  }

  /// Writes the fingerprint of these keys over another, if that row was last changed at `revision`.
  func replaceFingerprint(of revision: Revision, _ options: WriteOptions) async throws(QuartetError) -> Bool {
    let replacement = Transaction(
      compares: [Compare(key: Keys.indexKeys, relation: .equal, target: .modRevision(revision))],
      success: [.put(key: Keys.indexKeys, value: cipher.ownFingerprint, wantsPrevious: false)])
    guard case .transaction(let result) = try await send(replacement, guardedBy: [], options).value else {
      return false
    }
    return result.succeeded
  }

  func readSeal(_ options: ReadOptions) async throws(QuartetError) {
    _ = try await get([Keys.indexKeys], options: options)
  }

  private func send(_ transaction: Transaction, guardedBy compares: [Compare], _ options: WriteOptions)
    async throws(QuartetError) -> Reply<CommandResult>
  {
    var sent = cipher.encrypting(transaction)
    sent.compares += compares
    var reply = try await context.send(.transaction(sent), to: nation, options.writingReserved)
    guard case .transaction(var result) = reply.value else { return reply }
    var opener = ResponseDecryptor(cipher: cipher, nation: nation, node: reply.node)
    for (place, operation) in (result.succeeded ? sent.success : sent.failure).enumerated() {
      if case .put(Keys.indexKeys, let seal, _) = operation { cipher.learn(seal: seal) }
      // Only range responses need decrypting, because this library never requests the previous value of a put or
      // delete.
      guard case .range(let range) = operation, place < result.responses.count,
        case .range(var found) = result.responses[place]
      else { continue }
      do { try opener.open(&found.items, of: range) } catch {
        throw QuartetError(code: error.code, outcome: .unknown, message: error.message, node: error.node)
      }
      result.responses[place] = .range(found)
    }
    if !result.succeeded { try await judge(opener.bad, by: asking(ReadOptions(timeout: options.timeout))) }
    reply.value = .transaction(result)
    return reply
  }
}

extension EncryptedKeyspace {
  public func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    try shared.requireKeys()
    try context.requirePermission(for: .range(RangeQuery(range: query.range)), in: nation)
    guard context.isStrict(in: nation), let source = context.rawStore(of: nation) as? any ChangeSource else {
      throw QuartetError(
        code: .unsupported, outcome: .notApplied, message: "this view of the keyspace cannot be watched")
    }
    var reply = try await source.changes(query, options: options)
    var opener = ResponseDecryptor(cipher: cipher, nation: nation, node: reply.origin.node)
    for rows in [\ChangePage.rows, \ChangePage.previous] where !query.keysOnly {
      for (place, row) in reply.page[keyPath: rows].enumerated() where row.value != nil {
        guard query.range.contains(row.key) else { throw opener.unasked }
        opener.open(&reply.page[keyPath: rows][place].value, at: row.key)
      }
    }
    try await judge(opener.bad, by: asking(options))
    return reply
  }
}

/// Decrypts the rows of one response, and collects those that fail.
private struct ResponseDecryptor {
  let cipher: KeyspaceCipher
  let nation: Nation
  let node: String
  private(set) var bad: [DamagedRow] = []

  init(cipher: KeyspaceCipher, nation: Nation, node: String) {
    self.cipher = cipher
    self.nation = nation
    self.node = node
  }

  /// The error for a response with an unrequested row. Decryption would not catch this, because another patient's row
  /// is authentic too.
  var unasked: QuartetError {
    QuartetError(
      code: .malformedAnswer, outcome: .notApplied,
      message: "node \(node) returned a row that was not requested",
      node: node)
  }

  mutating func open(_ rows: inout [KeyValue], of query: RangeQuery) throws(QuartetError) {
    guard rows.allSatisfy({ query.range.contains($0.key) }) else { throw unasked }
    guard !query.keysOnly, !query.countOnly else { return }
    if rows.isEmpty, query.range == KeyRange(only: Keys.indexKeys) { cipher.learn(seal: nil) }
    open(&rows)
  }

  mutating func open(_ rows: inout [KeyValue]) {
    for place in rows.indices {
      let key = rows[place].key
      open(&rows[place].value, at: key)
    }
  }

  mutating func open(_ value: inout Value?, at key: Key) {
    guard RowCipher.covers(key) else { return }
    do throws(RowCipher.Fault) {
      guard let stored = value else { throw .notGenuine }
      value = try cipher.open(stored, at: key)
    } catch {
      value = error.standIn
      bad.append(DamagedRow(key, of: nation, fault: error, from: node))
    }
  }
}

extension WriteOptions {
  fileprivate var writingReserved: WriteOptions {
    var options = self
    options.includingReserved = true
    return options
  }
}

extension RangeQuery {
  fileprivate func continued(after last: Key, at answered: Revision) -> RangeQuery {
    var next = self
    if reverse { next.range.end = last } else { next.range.start = last.successor }
    if revision == .zero { next.revision = answered }
    return next
  }
}
