public import QuartetBase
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
    public nonisolated(nonsending) func get(_ keys: [Key]) async throws(QuartetError) -> [Value?] {
      try await fetch(keys.filter { writes[$0] == nil })
      return keys.map { key in if let write = writes[key] { write.value } else { rows[key]??.value } }
    }

    /// Reads the value of `key`, or nil if it does not exist.
    public nonisolated(nonsending) func get(_ key: Key) async throws(QuartetError) -> Value? { try await get([key])[0] }

    /// Reads the JSON of `key`, or nil if it does not exist.
    public nonisolated(nonsending) func get<Content: Decodable>(_ key: Key, as type: Content.Type)
      async throws(QuartetError) -> Content?
    {
      try await get(key)?.json(as: type)
    }

    /// Sets `key` to `value`. With a lease, the key is deleted when the lease ends. A key that the closure has read keeps
    /// its lease, unless the closure has deleted it since.
    public func put(_ key: Key, _ value: Value, lease: LeaseID? = nil) {
      let kept: LeaseID? = if let write = writes[key] { write.lease } else { rows[key]??.lease }
      writes[key] = (value, lease ?? kept)
    }

    /// Sets `key` to the JSON of `content`. With a lease, the key is deleted when the lease ends.
    public func put(_ key: Key, json content: some Encodable, lease: LeaseID? = nil) throws(QuartetError) {
      put(key, try Value(json: content), lease: lease)
    }

    /// Deletes `key`. It is no error if the key does not exist.
    public func delete(_ key: Key) { writes[key] = (nil, nil) }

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
      var compares: [Compare] = fence.map { [$0] } ?? []
      for (key, row) in rows.sorted(by: { $0.key < $1.key }) {
        compares.append(Compare(key: key, relation: .equal, target: .modRevision(row?.modRevision ?? .zero)))
      }
      let limit: Int = Limits.transactionOperationsMax
      guard compares.count <= limit, writes.count <= limit else {
        throw QuartetError(
          code: .tooLarge, outcome: .notApplied,
          message: "the closure needs \(compares.count) compares, one for each key read and for a fence, and "
            + "\(writes.count) writes. A transaction allows \(limit) of each: divide the work")
      }
      var transaction = Transaction(compares: compares, success: [])
      for (key, write) in writes.sorted(by: { $0.key < $1.key }) {
        transaction.success.append(
          write.value.map { .put(key: key, value: $0, wantsPrevious: false) }
            ?? .delete(KeyRange(only: key), wantsPrevious: false))
        transaction.leases[key] = write.lease
      }
      // The fence's row tells a lost lock from a conflict.
      if let fence { transaction.failure = [.range(RangeQuery(range: KeyRange(only: fence.key)))] }
      // The random limit changes nothing, but makes this attempt's bytes differ from those of any other call. So of two
      // calls that send the same writes under one id, only one is told that it has applied them.
      if attempt.hasKey, let key = compares.first?.key ?? writes.keys.min() {
        let mark = RangeQuery(range: KeyRange(only: key), limit: Int.random(in: 1..<1 << 30), countOnly: true)
        transaction.failure.append(.range(mark))
      }
      return transaction
    }
  }
}

/// The same calls with text for keys and values.
extension QuartetClient.TransactionDraft {
  /// Reads the values of `keys` in one request, and returns them in the order given.
  @_disfavoredOverload
  public nonisolated(nonsending) func get(_ keys: [String]) async throws(QuartetError) -> [Value?] {
    try await get(keys.map { Key($0) })
  }

  /// Reads the value of `key`, or nil if it does not exist.
  @_disfavoredOverload
  public nonisolated(nonsending) func get(_ key: String) async throws(QuartetError) -> Value? {
    try await get(Key(key))
  }

  /// Reads the JSON of `key`, or nil if it does not exist.
  @_disfavoredOverload
  public nonisolated(nonsending) func get<Content: Decodable>(_ key: String, as type: Content.Type)
    async throws(QuartetError) -> Content?
  {
    try await get(Key(key), as: type)
  }

  /// Sets `key` to the UTF-8 of `value`.
  @_disfavoredOverload
  public func put(_ key: String, _ value: String, lease: LeaseID? = nil) { put(Key(key), Value(value), lease: lease) }

  /// Sets `key` to the UTF-8 of `value`.
  @_disfavoredOverload
  public func put(_ key: Key, _ value: String, lease: LeaseID? = nil) { put(key, Value(value), lease: lease) }

  /// Sets `key` to `value`.
  @_disfavoredOverload
  public func put(_ key: String, _ value: Value, lease: LeaseID? = nil) { put(Key(key), value, lease: lease) }

  /// Sets `key` to the JSON of `content`.
  @_disfavoredOverload
  public func put(_ key: String, json content: some Encodable, lease: LeaseID? = nil) throws(QuartetError) {
    try put(Key(key), json: content, lease: lease)
  }

  /// Deletes `key`. It is no error if the key does not exist.
  @_disfavoredOverload
  public func delete(_ key: String) { delete(Key(key)) }
}
