package import QuartetBase
package import QuartetModel
import Synchronization

/// Turns one keyspace's transactions into their stored form and its rows back, without input or output.
///
/// The form of the keyspace's seal is the form of new values. Operations compare the seal, so one put switches them all.
package final class KeyspaceCipher: Sendable {
  /// A compare names the digest of a plain value, and a node knows only that of the stored bytes.
  private struct Digests {
    let plain: Digest
    let stored: Digest
  }

  private struct State {
    var rows: RowCipher
    /// The place of the current form in the list. It is nil until the seal was seen, and it never goes back.
    var place: Int?
    /// It is nil if the keyspace has no seal.
    var seal: Digests?
    var young: [Key: Digests] = [:]
    var old: [Key: Digests] = [:]
  }

  /// It is more than ``RecentRows`` holds. A digest that is forgotten costs one more try.
  private static let generationMax: Int = 16_384

  private let state: Mutex<State>

  package init(_ secrets: IndexKeys, of nation: Nation) { state = Mutex(State(rows: RowCipher(secrets, of: nation))) }

  package var rows: RowCipher { state.withLock { $0.rows } }

  /// Takes a longer list of data keys. New values keep their form, so requests in flight are not affected.
  func replace(_ rows: RowCipher) { state.withLock { $0.rows = rows } }

  /// Whether the list has one form only, or the seal has told which one counts.
  var knowsSeal: Bool { !hasKeys || state.withLock { $0.place != nil } }
  var hasKeys: Bool { rows.keys.newestKeyID != nil }
  /// The id of the key of new values. It is zero if they stay in clear.
  var currentKeyID: UInt32 { state.withLock { $0.rows.keys.forms[$0.place ?? 0].keyID } }

  var hasUnopenedSeal: Bool { state.withLock { $0.seal?.plain == .zero } }

  /// The condition that the seal is as it was last seen.
  var sealCompare: Compare {
    let digest = state.withLock { $0.seal?.stored }
    return Compare(key: Keys.indexKeys, relation: .equal, target: digest.map { .value($0) } ?? .modRevision(.zero))
  }

  /// Takes the seal's row as it is stored, or nil if there is none.
  package func learn(seal stored: Value?) {
    guard hasKeys else { return }
    // One lock covers it all, so that no transaction has the new seal's digest and the old form or list.
    state.withLock { state in
      let rows = state.rows
      let plain = stored.flatMap { try? rows.open($0, at: Keys.indexKeys) }
      // Anybody can store a seal that does not open, so that one moves no desk to another key.
      let place = stored.flatMap { plain == nil ? nil : rows.keys.place(ofKeyID: $0.isEncrypted ? $0.keyID : 0) } ?? 0
      state.place = max(state.place ?? 0, stored == nil && !rows.keys.acceptsClear ? rows.keys.count - 1 : place)
      state.seal = stored.map { Digests(plain: plain?.digest ?? .zero, stored: $0.digest) }
    }
  }

  /// Makes new values take this form of the list, unless they have a later one.
  func advance(to place: Int) { state.withLock { $0.place = max($0.place ?? 0, place) } }

  /// Returns the row's plain value.
  package func open(_ stored: Value, at key: Key) throws(RowCipher.Fault) -> Value {
    if key == Keys.indexKeys { learn(seal: stored) }
    let rows = rows
    let plain = try rows.open(stored, at: key)
    if rows.keys.newestKeyID != nil, RecentRows.keeps(key) {
      remember([(key, Digests(plain: plain.digest, stored: stored.digest))])
    }
    return plain
  }

  /// Returns the transaction as it is sent.
  package func encrypting(_ transaction: Transaction) -> Transaction {
    guard hasKeys else { return transaction }
    var sent = transaction
    let (rows, form) = state.withLock { state in
      let form = state.rows.keys.forms[state.place ?? 0]
      for place in sent.compares.indices {
        let key = sent.compares[place].key
        guard case .value(let digest) = sent.compares[place].target, RowCipher.covers(key) else { continue }
        let known = key == Keys.indexKeys ? state.seal : state.young[key] ?? state.old[key]
        // The digest of a plain value must not reach an encrypted keyspace's log. With zero the compare fails.
        let otherwise = form.keyID == 0 ? digest : .zero
        sent.compares[place].target = .value(known.flatMap { $0.plain == digest ? $0.stored : nil } ?? otherwise)
      }
      return (state.rows, form)
    }
    var written: [(Key, Digests)] = []
    func encrypt(_ operation: Operation) -> Operation {
      guard case .put(let key, let plain, let wantsPrevious) = operation, RowCipher.covers(key) else {
        return operation
      }
      let stored = rows.stored(plain, at: key, in: form)
      if RecentRows.keeps(key) { written.append((key, Digests(plain: plain.digest, stored: stored.digest))) }
      return .put(key: key, value: stored, wantsPrevious: wantsPrevious)
    }
    sent.success = transaction.success.map(encrypt)
    sent.failure = transaction.failure.map(encrypt)
    remember(written)
    return sent
  }

  private func remember(_ digests: [(Key, Digests)]) {
    state.withLock { state in
      for (key, pair) in digests { state.young[key] = pair }
      if state.young.count > Self.generationMax { state.old = exchange(&state.young, with: [:]) }
    }
  }
}
