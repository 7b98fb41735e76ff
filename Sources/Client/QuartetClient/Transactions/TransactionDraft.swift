import QuartetBase
public import QuartetModel

extension QuartetClient {
  /// What the closure of `transact` reads and writes through. Reads see one revision and the closure's own writes. Writes
  /// stay in this process until the closure returns.
  ///
  /// ```swift
  /// try await keyspace.transact { draft in
  ///   let waiting = try await draft.get("waiting", as: Int.self) ?? 0
  ///   try draft.put("waiting", json: waiting + 1)
  /// }
  /// ```
  public final class TransactionDraft {
    private let store: any KeyValueStore
    private let attempt: CommitRun
    private var rows: [Key: KeyValue?] = [:]
    private var writes: [Key: (value: Value?, lease: LeaseID?)] = [:]
    /// Where the first read was answered, whose revision all later reads use.
    private(set) var snapshot: Origin?
    /// It is kept because the closure may catch it, and then write as if the key did not exist.
    private var readFailure: QuartetError?

    var isCompacted: Bool { readFailure?.code == .compacted }
    var hasWrites: Bool { !writes.isEmpty }

    init(_ store: any KeyValueStore, for attempt: CommitRun) {
      self.store = store
      self.attempt = attempt
    }

    /// Reads the values of `keys` in one request, and returns them in the order given. A key that does not exist has nil.
    public nonisolated(nonsending) func get(_ keys: [some KeyConvertible]) async throws(QuartetError) -> [Value?] {
      let keys: [Key] = keys.map(\.asKey)
      try await fetch(keys.filter { writes[$0] == nil })
      return keys.map { key in if let write = writes[key] { write.value } else { rows[key]??.value } }
    }

    /// Reads the value of `key`, or nil if it does not exist.
    public nonisolated(nonsending) func get(_ key: some KeyConvertible) async throws(QuartetError) -> Value? {
      try await get([key])[0]
    }

    /// Reads the JSON of `key`, or nil if it does not exist.
    public nonisolated(nonsending) func get<Content: Decodable>(_ key: some KeyConvertible, as type: Content.Type)
      async throws(QuartetError) -> Content?
    {
      try await get(key)?.json(as: type)
    }

    /// Sets `key` to `value`. With a lease, the key is deleted when the lease ends. A key that the closure has read keeps
    /// its lease, unless the closure has deleted it since.
    public func put(_ key: some KeyConvertible, _ value: some ValueConvertible, lease: LeaseID? = nil) {
      let key: Key = key.asKey
      let kept: LeaseID? = if let write = writes[key] { write.lease } else { rows[key]??.lease }
      writes[key] = (value.asValue, lease ?? kept)
    }

    /// Sets `key` to the JSON of `content`. With a lease, the key is deleted when the lease ends.
    public func put(_ key: some KeyConvertible, json content: some Encodable, lease: LeaseID? = nil)
      throws(QuartetError)
    {
      put(key, try Value(json: content), lease: lease)
    }

    /// Deletes `key`. It is no error if the key does not exist.
    public func delete(_ key: some KeyConvertible) { writes[key.asKey] = (nil, nil) }

    /// Returns the row as it is at the snapshot, whatever the closure has written.
    nonisolated(nonsending) func storedRow(_ key: Key) async throws(QuartetError) -> KeyValue? {
      try await fetch([key])
      return rows[key] ?? nil
    }

    private nonisolated(nonsending) func fetch(_ keys: [Key]) async throws(QuartetError) {
      let missing: [Key] = Set(keys.filter { rows[$0] == nil }).sorted()
      guard !missing.isEmpty else { return }
      do {
        let reply: Reply<[KeyValue?]> = try await store.get(
          missing, asOf: snapshot?.revision ?? .zero, options: attempt.readOptions)
        snapshot = snapshot ?? reply.origin
        for (key, row) in zip(missing, reply.value) { rows[key] = .some(row) }
      } catch {
        readFailure = readFailure ?? attempt.failure(error)
        throw attempt.failure(error)
      }
    }

    func requireCompleteReads() throws(QuartetError) { if let readFailure { throw readFailure } }

    /// Returns the transaction that makes the writes if the fence holds and no row that was read has changed.
    func transaction(fence: Compare?) throws(QuartetError) -> Transaction {
      var compares: [Compare] = []
      for (key, row) in rows.sorted(by: { $0.key < $1.key }) {
        compares.append(Compare(key: key, relation: .equal, target: .modRevision(row?.modRevision ?? .zero)))
      }
      let limit: Int = Limits.transactionOperationsMax
      var transaction = Transaction(compares: compares, success: [])
      if let fence { transaction.add(fence: fence) }
      guard transaction.compares.count <= limit, writes.count <= limit else {
        throw QuartetError(
          code: .tooLarge, outcome: .notApplied,
          message:
            "the closure needs \(transaction.compares.count) compares, one for each key read and for a fence, and "
            + "\(writes.count) writes. A transaction allows \(limit) of each: divide the work")
      }
      for (key, write) in writes.sorted(by: { $0.key < $1.key }) {
        transaction.success.append(
          write.value.map { .put(key: key, value: $0, wantsPrevious: false) }
            ?? .delete(KeyRange(only: key), wantsPrevious: false))
        transaction.leases[key] = write.lease
      }
      // The random limit changes nothing, but makes this attempt's bytes differ from those of any other call. So of two
      // calls that send the same writes under one id, only one is told that it has applied them.
      if attempt.hasKey, let key = transaction.compares.first?.key ?? writes.keys.min() {
        let mark = RangeQuery(range: KeyRange(only: key), limit: Int.random(in: 1..<1 << 30), countOnly: true)
        transaction.failure.append(.range(mark))
      }
      return transaction
    }
  }
}
