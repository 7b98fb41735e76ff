import QuartetBase
import QuartetClient
import QuartetNetwork
import Synchronization

/// The state that all copies of an `EncounterStore` share. That struct is copied at every step of a request, and
/// keeping this state behind one reference makes copying cheap.
final class SharedByCopies: Sendable {
  let secrets: Mutex<IndexKeys>
  let ciphers: [KeyspaceCipher]
  /// True if binding a keyspace to the public development keys should give a warning, because the client uses TLS but
  /// was given no keys.
  let warnsOfSealing: Bool
  let clock: @Sendable () -> Instant
  let sealed: SealedKeyspaces = SealedKeyspaces()
  let times: ClusterTimes = ClusterTimes()
  let contacts: RecentContacts = RecentContacts()
  let knownQueues: KnownQueues = KnownQueues()
  private let defaults: DefaultKeys?
  private let hasChosenKeys: Atomic<Bool> = Atomic(false)

  /// - Parameter defaults: if set, it chooses keys that replace `secrets` before the first read or write.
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

  /// The key chooser that has yet to run, or nil once ``secrets`` has been chosen.
  var pendingKeys: DefaultKeys? { hasChosenKeys.load(ordering: .acquiring) ? nil : defaults }

  /// Chooses the default keys if that is still pending. Every read and write calls this first. Code that hashes with
  /// ``secrets`` before its first read must call it too.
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
