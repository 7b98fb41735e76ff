import QuartetBase
import QuartetClient
import QuartetNetwork
import Synchronization

/// The state that all copies of a ``StoreContext`` share. That struct is copied at every step of a request, and
/// keeping this state behind one reference makes copying cheap.
final class SharedByCopies: Sendable {
  let keyspaces: [any KeyValueStore]
  let secrets: Mutex<IndexKeys>
  let ciphers: [KeyspaceCipher]
  /// Set if the store was given no keys.
  let defaults: DefaultKeys?
  private let lacksDataKeys: Bool
  let clock: @Sendable () -> Instant
  let sealed: SealedKeyspaces = SealedKeyspaces()
  let times: ClusterTimes = ClusterTimes()
  let contacts: RecentContacts = RecentContacts()
  let knownQueues: KnownQueues = KnownQueues()
  let recent: RecentRows = RecentRows()
  let longRows: LongRows = LongRows()

  init(
    _ keyspaces: [any KeyValueStore], _ secrets: IndexKeys, defaults: DefaultKeys? = nil,
    clock: (@Sendable () -> Instant)?
  ) {
    self.keyspaces = keyspaces
    self.secrets = Mutex(secrets)
    ciphers = Nation.allCases.map { KeyspaceCipher(secrets, of: $0) }
    self.defaults = defaults
    lacksDataKeys = !secrets.data.isStated
    self.clock = clock ?? { Instant(milliseconds: Clock.wall().milliseconds) ?? SharedRow.epoch }
  }

  /// Throws if the store has no keys. Every read and write calls this first.
  func requireKeys() throws(QuartetError) {
    if case .missing(let error)? = defaults { throw error }
  }

  /// Throws if this reply shows that the cluster has TLS, and nobody has asked for the development keys or for
  /// plaintext. An application's own wrapper around a keyspace hides TLS until then.
  func requireKeys(for origin: Origin) throws(QuartetError) {
    guard origin.isOverTLS else { return }
    if case .development? = defaults { throw .keysNeeded }
    if lacksDataKeys { throw .wrongKeys("the key file \(IndexKeys.missingDataText)") }
  }

  func replace(_ keys: IndexKeys) {
    for (nation, cipher) in zip(Nation.allCases, ciphers) { cipher.replace(RowCipher(keys, of: nation)) }
    secrets.withLock { $0 = keys }
  }
}
