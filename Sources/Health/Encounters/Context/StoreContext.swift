package import QuartetBase
package import QuartetClient
package import QuartetModel
package import QuartetWire
import Synchronization

/// What one request works with: the keyspaces, a deadline, a policy for nations that do not answer, and a log of gaps.
///
/// An entrance chooses these once. Queries and operations are functions of the context, and take no timeouts. A step
/// that needs other terms makes a copy, such as ``within(_:)-(Interval)`` or ``observed()``.
package struct StoreContext: Sendable {
  let shared: SharedByCopies
  package private(set) var clock: Deadline = Deadline(eachRead: .seconds(5))
  /// The policy of each nation. Nil if all are strict, and only then may the context write.
  var policies: [ReadPolicy]?
  private(set) var gaps: GapLog?
  /// Set if all reads of a nation must be at one revision.
  private(set) var snapshot: ReadSnapshot?
  var cache: RequestCache?
  private(set) var permissions: (any RequestPermissions)?
  /// Set if the reads are those of an operation's check. See ``CheckReader``.
  var label: CheckLabel?
  /// If set, a list reports its corrupt rows here and leaves them out. See ``failingOnUnreportedCorruption(_:)``.
  private(set) var damageReport: (@Sendable (DamagedRow) -> Void)?
  /// If true, range reads keep the index rows that cannot be decrypted. Only the checker sets this.
  var keepsBadRows: Bool = false
  /// If false, no read looks for a partition, so each waits for a quorum until its deadline.
  package var watchesAbsence: Bool = true

  init(_ shared: SharedByCopies) { self.shared = shared }

  package init(secrets: IndexKeys, keyspace: (Nation) -> any KeyValueStore) {
    self.init(SharedByCopies(Nation.allCases.map(keyspace), secrets, clock: nil))
  }

  package init(_ client: QuartetClient, secrets: IndexKeys) {
    self.init(secrets: secrets) { client.keyspace($0.description) }
  }

  package var secrets: IndexKeys { shared.secrets.withLock { $0 } }
  var localTime: @Sendable () -> Instant { shared.clock }
  var sealed: SealedKeyspaces { shared.sealed }
  var times: ClusterTimes { shared.times }
  var contacts: RecentContacts { shared.contacts }
  var knownQueues: KnownQueues { shared.knownQueues }
  var longRows: LongRows { shared.longRows }
  var recent: RecentRows { shared.recent.of(permissions?.principal) }
  package var timeout: Interval { clock.rest }

  /// Returns a nation's keyspace as this context reads and writes it, with its values decrypted.
  package func store(of nation: Nation) -> EncryptedKeyspace { EncryptedKeyspace(context: self, nation: nation) }

  /// Returns a nation's keyspace without encryption, permissions or any policy.
  package func rawStore(of nation: Nation) -> any KeyValueStore { shared.keyspaces[nation.place] }

  /// Gives all copies of this context further data keys. The other keys must stay as they are.
  func replace(_ secrets: IndexKeys) { shared.replace(secrets) }

  // MARK: Copies with other terms

  package func within(_ deadline: Deadline) -> StoreContext { with { $0.clock = deadline } }

  /// Returns a copy whose reads must all end within `timeout` from now.
  package func within(_ timeout: Interval) -> StoreContext { within(Deadline(timeout)) }

  /// Returns a copy for a job of any length, in which each read may take `timeout`.
  package func allowingEachRead(_ timeout: Interval) -> StoreContext { within(Deadline(eachRead: timeout)) }

  package func guarded(by permissions: (any RequestPermissions)?) -> StoreContext {
    with { $0.permissions = permissions }
  }

  package func pinned(to snapshot: ReadSnapshot?) -> StoreContext { with { $0.snapshot = snapshot } }

  /// Returns a copy that reads no row twice. Use it for one request only.
  package func caching() -> StoreContext { with { $0.cache = cache ?? RequestCache() } }

  package func reportingDamage(to report: @escaping @Sendable (DamagedRow) -> Void) -> StoreContext {
    with { $0.damageReport = report }
  }

  /// Returns a copy with a new log, for a caller that names the gaps of its reads, corrupt rows included. This
  /// context's log gets them too.
  package func observed() -> (store: StoreContext, gaps: GapLog) {
    let log = GapLog(within: gaps)
    return (logging(to: log).reportingDamage(to: damageReport ?? { _ in }), log)
  }

  package func logging(to log: GapLog?) -> StoreContext { with { $0.gaps = log } }

  private func with(_ change: (inout StoreContext) -> Void) -> StoreContext {
    var copy = self
    change(&copy)
    return copy
  }

  /// Returns the value of `work`, or logs its failure as a gap and returns nil. The caller must name that gap in its
  /// result, unless it gets the value in another way.
  @discardableResult
  package func unlessFailed<Value>(_ work: () async throws -> Value?) async -> Value? {
    do { return try await work() } catch {
      gaps?.noteOmission()
      return nil
    }
  }
}

/// Decides what a request's caller may read and write, for a program that has wider permissions than its callers.
package protocol RequestPermissions: Sendable {
  /// The caller. An operation decides only on cached rows that the same caller has read or written.
  var principal: Principal? { get }

  /// - Throws: `unauthorised`.
  func require(_ query: ReadRequest.Query, in keyspace: String) throws(QuartetError)

  /// Returns the options with which the command is sent.
  /// - Throws: `unauthorised`, or `overloaded` if the caller writes too much.
  func admit(_ command: CommandBody, in keyspace: String, options: WriteOptions) async throws(QuartetError)
    -> WriteOptions
}

extension Nation {
  /// The nation's index in `allCases`.
  var place: Int { Int(rawValue) - 1 }
}
