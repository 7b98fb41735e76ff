package import QuartetBase
import QuartetClient
import QuartetModel

/// The progress of re-encrypting one nation's rows with the newest data key.
package struct EncryptionProgress: Sendable {
  package let nation: Nation
  /// The number of rows scanned, including those of other applications.
  package var rowsSeen: Int = 0
  package var rowsRewritten: Int = 0
  /// The first few rows that could not be re-encrypted and were left unchanged. `badRowCount` has the total.
  package var badRows: [DamagedRow] = []
  package var badRowCount: Int = 0
}

extension StoreContext {
  private static var rewrittenRowsMax: Int { 100 }
  private static var rewrittenBytesMax: Int { 1 << 20 }
  private static var namedBadRowsMax: Int { 20 }

  /// Switches all clients to writing with the newest data key, and then re-encrypts the current rows that do not use
  /// it. If it is interrupted, calling it again completes the work.
  package func encrypt(onProgress: (EncryptionProgress) -> Void = { _ in })
    async throws(EncounterError) -> [EncryptionProgress]
  {
    guard secrets.data.newestKeyID != nil, let form = secrets.data.forms.last else {
      throw .invalid("data", "the key file has no data key: add one as 'quartet help index-keys' shows")
    }
    try await requireOwnKeys()
    for nation in Nation.allCases { try await requireNotRetired(form, in: nation) }
    for nation in Nation.allCases { try await switchSeal(of: nation, to: form) }
    var done: [EncryptionProgress] = []
    for nation in Nation.allCases {
      var progress = EncryptionProgress(nation: nation)
      var next: RangeQuery? = RangeQuery(range: .all, limit: 1_000)
      while let query = next {
        let keyspace = rawStore(of: nation)
        let page = try await reading { () async throws(QuartetError) in
          try await keyspace.range(query, options: clock.reading)
        }
        try await rewrite(page.value.items, from: page.node, to: form, &progress)
        progress.rowsSeen += page.value.items.count
        onProgress(progress)
        next = query.rest(after: page.value)
      }
      done.append(progress)
    }
    return done
  }

  /// Returns true if any reachable nation encrypts new values.
  package func isEncrypted() async throws(EncounterError) -> Bool {
    guard secrets.data.acceptsClear, secrets.data.newestKeyID != nil else { return !secrets.data.acceptsClear }
    return try await everywhere { (store) async throws(QuartetError) in
      try await store.readSeal(clock.reading)
      return store.cipher.currentKeyID != 0
    }.heard.contains(where: \.value)
  }

  /// Throws if the nation has already retired this key. A key file in the wrong order would otherwise switch the
  /// cluster back to a key that may be compromised.
  private func requireNotRetired(_ form: DataKeys.StorageForm, in nation: Nation)
    async throws(EncounterError)
  {
    do {
      let mark = try await rawStore(of: nation).get(Keys.retiredKey(form.keyID), options: clock.reading)
      if mark.value == nil { return }
    } catch {
      var failure = EncounterError(reading: error)
      failure.message = "all four nations are needed, and '\(nation)' cannot be read: \(failure.message)"
      throw failure
    }
    throw .invalid(
      "data",
      "the last data key in the key file is an old one, which '\(nation)' has already retired: "
        + "list the oldest key first, and the new key last")
  }

  private func switchSeal(of nation: Nation, to form: DataKeys.StorageForm)
    async throws(EncounterError)
  {
    let cipher = RowCipher(secrets, of: nation)
    let seal = cipher.stored(Value(secrets.seal), at: Keys.indexKeys, in: form)
    let keyspace = rawStore(of: nation)
    while true {
      let row = try await reading { () async throws(QuartetError) in
        try await keyspace.get([Keys.indexKeys], options: clock.reading).value[0]
      }
      if row?.value == seal { return }
      var puts: [Operation] = [.put(key: Keys.indexKeys, value: seal, wantsPrevious: false)]
      if let stored = row?.value {
        let plain = cipher.opened(stored, at: Keys.indexKeys).bytes
        guard plain == secrets.seal else { throw .otherSeal(plain, in: nation) }
        if stored.isEncrypted, stored.keyID != form.keyID {
          let key = Keys.retiredKey(stored.keyID)
          puts.append(.put(key: key, value: cipher.stored(Value([]), at: key, in: form), wantsPrevious: false))
        }
      } else {
        let mark = cipher.stored(Value([]), at: Keys.fullyIndexed, in: form)
        puts.append(.put(key: Keys.fullyIndexed, value: mark, wantsPrevious: false))
      }
      let unchanged = Compare(key: Keys.indexKeys, relation: .equal, target: .modRevision(row?.modRevision ?? .zero))
      if try await commit(Transaction(compares: [unchanged], success: puts), in: nation) { return }
    }
  }

  private func rewrite(
    _ rows: [KeyValue], from node: String, to form: DataKeys.StorageForm, _ progress: inout EncryptionProgress
  ) async throws(EncounterError) {
    let nation = progress.nation
    let cipher = RowCipher(secrets, of: nation)
    var rest = rows.filter {
      RowCipher.covers($0.key) && ($0.value?.isEncrypted != true || $0.value?.keyID != form.keyID)
    }[...]
    while !rest.isEmpty {
      var transaction = Transaction(success: [])
      var bytes = 0
      while transaction.success.count < Self.rewrittenRowsMax, bytes < Self.rewrittenBytesMax, let row = rest.popFirst()
      {
        do throws(RowCipher.Fault) {
          guard let old = row.value else { throw .notGenuine }
          let new = cipher.stored(try cipher.open(old, at: row.key), at: row.key, in: form)
          guard new.bytes.count <= Limits.valueBytesMax else { throw .tooLarge }
          // Write the row only if it still has the value that was read. Comparing revisions would not be enough: a
          // malicious node could return an old value with the current revision, and this code would then write the old
          // value back.
          transaction.compares.append(Compare(key: row.key, relation: .equal, target: .value(old.digest)))
          transaction.success.append(.put(key: row.key, value: new, wantsPrevious: false))
          bytes += new.bytes.count
        } catch {
          progress.badRowCount += 1
          guard progress.badRows.count < Self.namedBadRowsMax else { continue }
          progress.badRows.append(DamagedRow(row.key, of: nation, fault: error, from: node))
        }
      }
      guard !transaction.success.isEmpty else { continue }
      if try await commit(transaction, in: nation) {
        progress.rowsRewritten += transaction.success.count
        continue
      }
      // A client changed one of the rows, which thereby got the new key. Read the batch again and retry the rest.
      let (keyspace, keys) = (rawStore(of: nation), transaction.compares.map(\.key))
      let again = try await reading { () async throws(QuartetError) in
        try await keyspace.get(keys, options: clock.reading)
      }
      let fresh = again.value.compactMap(\.self)
      guard !fresh.elementsEqual(transaction.compares, by: { $1.target == .value($0.value?.digest ?? .zero) }) else {
        throw .damaged(
          "node \(again.node) returned rows of '\(nation)' that the keyspace's leader does not have: "
            + "run 'quartet cluster verify'")
      }
      try await rewrite(fresh, from: again.node, to: form, &progress)
    }
  }

  private func commit(_ transaction: Transaction, in nation: Nation) async throws(EncounterError)
    -> Bool
  {
    let keyspace = rawStore(of: nation)
    return try await reading { () async throws(QuartetError) in
      try await keyspace.transaction(transaction, options: WriteOptions(timeout: timeout, includingReserved: true))
        .value.succeeded
    }
  }
}
