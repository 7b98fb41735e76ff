import QuartetBase
import QuartetClient
import QuartetNetwork
import Synchronization

/// A store is copied at every step of a request, so what never differs between copies is behind one reference.
final class SharedByCopies: Sendable {
  let secrets: Mutex<IndexKeys>
  let ciphers: [KeyspaceCipher]
  /// Whether binding a keyspace to the development keys is a mistake: the store uses TLS, and was given no keys.
  let warnsOfSealing: Bool
  let clock: @Sendable () -> Instant
  let sealed: SealedKeyspaces = SealedKeyspaces()
  let times: ClusterTimes = ClusterTimes()
  let contacts: RecentContacts = RecentContacts()
  let knownQueues: KnownQueues = KnownQueues()
  private let defaults: DefaultKeys?
  private let hasChosenKeys: Atomic<Bool> = Atomic(false)

  /// - Parameter defaults: replaces `secrets` before the first read or write.
  init(
    _ secrets: IndexKeys, orElse defaults: DefaultKeys? = nil, warnsOfSealing: Bool = false,
    clock: (@Sendable () -> Instant)?
  ) {
    self.secrets = Mutex(secrets)
    ciphers = Nation.allCases.map { KeyspaceCipher(secrets, of: $0) }
    self.defaults = defaults
    self.warnsOfSealing = warnsOfSealing
    self.clock = clock ?? { Instant(milliseconds: Clock.wall().milliseconds) ?? SharedRow.epoch }
  }

  /// Nil once ``secrets`` is final.
  var pendingKeys: DefaultKeys? { hasChosenKeys.load(ordering: .acquiring) ? nil : defaults }

  /// Every read and write calls this first. Code that hashes with ``secrets`` before its first read must call it too.
  func chooseKeys(timeout: Interval?) async throws(QuartetError) {
    guard let pending = pendingKeys else { return }
    replace(try await pending.keys(timeout: timeout ?? .seconds(5)))
    hasChosenKeys.store(true, ordering: .releasing)
  }

  func replace(_ keys: IndexKeys) {
    for (nation, cipher) in zip(Nation.allCases, ciphers) { cipher.replace(RowCipher(keys, of: nation)) }
    secrets.withLock { $0 = keys }
  }
}
