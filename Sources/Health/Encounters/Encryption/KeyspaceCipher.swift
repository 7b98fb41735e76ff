package import QuartetBase
package import QuartetModel
import Synchronization

/// Encrypts one keyspace's transactions and decrypts its rows. It does no I/O.
///
/// New values are encrypted with the same data key as the keyspace's key fingerprint row (the "seal"). Transactions are
/// conditional on that row, so rewriting it switches all clients to a new key at once.
package final class KeyspaceCipher: Sendable {
  /// The digests of a row's plaintext and of its ciphertext. Callers put the plaintext's digest into transaction
  /// conditions, but nodes see only ciphertext, so `plain` is replaced by `stored` before the transaction is sent.
  private struct RowDigestPair {
    let plain: Digest
    let stored: Digest
  }

  private struct State {
    var rows: RowCipher
    /// The index in `DataKeys.forms` used for new values. Nil until the key fingerprint has been read, and it never
    /// decreases.
    var place: Int?
    /// The digests of the key fingerprint row, or nil if the keyspace has none.
    var seal: RowDigestPair?
    var young: [Key: RowDigestPair] = [:]
    var old: [Key: RowDigestPair] = [:]
  }

  /// The capacity of each half of the digest cache (`young` and `old`). It is larger than the number of rows that
  /// ``RecentRows`` caches, because a transaction that uses a row without a cached digest fails once and must be
  /// retried.
  private static let generationMax: Int = 16_384

  private let state: Mutex<State>
  /// The plaintext of the key fingerprint row, if the keyspace is bound to this client's index keys.
  let ownFingerprint: Value

  package init(_ secrets: IndexKeys, of nation: Nation) {
    state = Mutex(State(rows: RowCipher(secrets, of: nation)))
    ownFingerprint = Value(secrets.seal)
  }

  package var rows: RowCipher { state.withLock { $0.rows } }

  /// Installs a cipher with additional data keys. The key for new values stays the same, so requests in flight are
  /// unaffected.
  func replace(_ rows: RowCipher) { state.withLock { $0.rows = rows } }

  /// True if the key fingerprint, as last read, could be decrypted and matched this client's index keys.
  var hasOwnFingerprint: Bool { state.withLock { $0.seal?.plain == ownFingerprint.digest } }
  var hasKeys: Bool { rows.keys.newestKeyID != nil }
  /// The id of the key that encrypts new values, or zero if they are stored as plaintext.
  var currentKeyID: UInt32 { state.withLock { $0.rows.keys.forms[$0.place ?? 0].keyID } }

  /// A transaction condition that the key fingerprint row is unchanged since it was last seen.
  var sealCompare: Compare {
    let digest = state.withLock { $0.seal?.stored }
    return Compare(key: Keys.indexKeys, relation: .equal, target: digest.map { .value($0) } ?? .modRevision(.zero))
  }

  /// Updates the current key from the stored key fingerprint row. Pass nil if the keyspace has no such row.
  package func learn(seal stored: Value?) {
    // Update everything under one lock, so that no transaction combines the new fingerprint's digest with the old key
    // or key list.
    state.withLock { state in
      let rows = state.rows
      let plain = stored.flatMap { try? rows.open($0, at: Keys.indexKeys) }
      // Find the data key that encrypts the fingerprint row, because new values use the same key. Ignore the key id of
      // a row that fails to decrypt, because somebody without any key could have forged that row.
      let place = stored.flatMap { plain == nil ? nil : rows.keys.place(ofKeyID: $0.isEncrypted ? $0.keyID : 0) } ?? 0
      state.place = max(state.place ?? 0, stored == nil && !rows.keys.acceptsClear ? rows.keys.count - 1 : place)
      state.seal = stored.map { RowDigestPair(plain: plain?.digest ?? .zero, stored: $0.digest) }
    }
  }

  /// Uses the key at index `place` for new values, unless a newer one is already in use.
  func advance(to place: Int) { state.withLock { $0.place = max($0.place ?? 0, place) } }

  /// Decrypts a row's value.
  package func open(_ stored: Value, at key: Key) throws(RowCipher.Fault) -> Value {
    if key == Keys.indexKeys { learn(seal: stored) }
    let rows = rows
    let plain = try rows.open(stored, at: key)
    if rows.keys.newestKeyID != nil, RecentRows.keeps(key) {
      remember([(key, RowDigestPair(plain: plain.digest, stored: stored.digest))])
    }
    return plain
  }

  /// Returns the transaction with its values encrypted, and its digest conditions translated to match the ciphertext.
  package func encrypting(_ transaction: Transaction) -> Transaction {
    guard hasKeys else { return transaction }
    var sent = transaction
    let (rows, form) = state.withLock { state in
      let form = state.rows.keys.forms[state.place ?? 0]
      for place in sent.compares.indices {
        let key = sent.compares[place].key
        guard case .value(let digest) = sent.compares[place].target, RowCipher.covers(key) else { continue }
        let known = key == Keys.indexKeys ? state.seal : state.young[key] ?? state.old[key]
        // The node can only compare the ciphertext's digest. If that is not cached, send a zero digest, which makes the
        // condition fail. Sending the plaintext's digest instead would leak it into the Raft log of an encrypted
        // keyspace.
        let otherwise = form.keyID == 0 ? digest : .zero
        sent.compares[place].target = .value(known.flatMap { $0.plain == digest ? $0.stored : nil } ?? otherwise)
      }
      return (state.rows, form)
    }
    var written: [(Key, RowDigestPair)] = []
    func encrypt(_ operation: Operation) -> Operation {
      guard case .put(let key, let plain, let wantsPrevious) = operation, RowCipher.covers(key) else {
        return operation
      }
      let stored = rows.stored(plain, at: key, in: form)
      if RecentRows.keeps(key) { written.append((key, RowDigestPair(plain: plain.digest, stored: stored.digest))) }
      return .put(key: key, value: stored, wantsPrevious: wantsPrevious)
    }
    sent.success = transaction.success.map(encrypt)
    sent.failure = transaction.failure.map(encrypt)
    remember(written)
    return sent
  }

  private func remember(_ digests: [(Key, RowDigestPair)]) {
    state.withLock { state in
      for (key, pair) in digests { state.young[key] = pair }
      if state.young.count > Self.generationMax { state.old = exchange(&state.young, with: [:]) }
    }
  }
}
