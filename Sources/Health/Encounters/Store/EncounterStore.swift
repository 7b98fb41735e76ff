import Glibc
public import QuartetBase
public import QuartetClient

/// What services work with: patients, encounters, dispatch, callbacks, bookings and prescriptions of four nations, over
/// one keyspace each.
///
/// Everything that changes something is an ``EncounterOperation`` given to ``perform(_:as:)``. It has its effect once,
/// however often, from wherever and whenever the same request is sent; an error says whether it was applied.
/// A value: as many copies as there are tasks may use it at once.
public struct EncounterStore<Store: KeyValueStore>: Sendable {
  /// Does all the work. Each method of the store gives it a deadline, and forwards to it.
  package let context: StoreContext

  /// - Parameters:
  ///   - secrets: the same for every process that works with the store, for ever.
  ///   - clock: what requests must not be ahead of if a keyspace reports no cluster time; nil: this
  ///     machine's.
  ///   - keyspace: the store of each nation.
  public init(secrets: IndexKeys, clock: (@Sendable () -> Instant)? = nil, keyspace: (Nation) -> Store) {
    context = StoreContext(SharedByCopies(Nation.allCases.map(keyspace), secrets, clock: clock))
  }

  /// The same with the default keys. Without TLS, those are the public development keys. With TLS, they are the file that
  /// `QUARTET_INDEX_KEYS` names, and requests fail if it names none.
  public init(clock: (@Sendable () -> Instant)? = nil, keyspace: (Nation) -> Store) {
    let stores = Nation.allCases.map(keyspace)
    let usesTLS = stores.contains { ($0 as? Keyspace)?.usesTLS == true }
    let name = getenv(IndexKeys.variable).map { String(cString: $0) }
    self.init(stores, defaults: DefaultKeys(usesTLS: usesTLS, name: name), clock: clock)
  }

  init(_ stores: [Store], defaults: DefaultKeys, clock: (@Sendable () -> Instant)?) {
    let secrets: IndexKeys = if case .named(let keys) = defaults { keys } else { .development }
    context = StoreContext(SharedByCopies(stores, secrets, defaults: defaults, clock: clock))
  }

  package init(_ context: StoreContext) { self.context = context }

  /// Returns a nation's keyspace with its values opened, as an export needs it. All operations go through this too.
  package func store(of nation: Nation) -> EncryptedKeyspace { context.store(of: nation) }

  /// Carries out an operation once.
  ///
  /// - Throws: ``EncounterError``. After `unknown`, and after anything else that may pass, the same request may be sent
  ///   again: by this process or another, for ever.
  @discardableResult
  public func perform<Work: EncounterOperation>(_ operation: Work, as request: Request) async throws(EncounterError)
    -> Performed<Work.Result>
  {
    var request = request
    if ArgumentDigest.hasExcessiveMarks(operation) {
      request.refusal = .invalid("text", "a text of the operation \(CombiningMarks.problem)")
    }
    return try await context.perform(operation, as: request)
  }

  /// Returns a copy of this store whose lists and feeds call `report` for each corrupt row that they find.
  ///
  /// `report` may be called from several tasks at once, and more than once for a row.
  public func reportingDamage(to report: @escaping @Sendable (DamagedRow) -> Void) -> EncounterStore {
    EncounterStore(context.reportingDamage(to: report))
  }

  /// Runs `read` even if some nations are unreachable. `read` gets a store in which their keyspaces appear empty, and
  /// which refuses writes.
  /// - Throws: `unavailable` if no nation answers, or if `read` fails to find something that may be in an unreachable
  ///   nation.
  public func despiteSilence<Value>(timeout: Interval = .seconds(5), _ read: (EncounterStore) async throws -> Value)
    async throws -> PartialAnswer<Value>
  {
    try await context.within(timeout).despiteSilence { try await read(EncounterStore($0)) }
  }

  /// Runs `read` without needing a quorum. The store passed to `read` answers every query from one node's local state.
  ///
  /// ```swift
  /// let queue = try await store.lastKnown(maxAge: .seconds(3_600)) { try await $0.dispatchQueue(of: service) }
  /// ```
  ///
  /// - Throws: `unavailable` if no node's state is within `maxAge`. The store passed to `read` refuses writes.
  public func lastKnown<Value>(maxAge: Interval, _ read: (EncounterStore) async throws -> Value) async rethrows
    -> LastKnown<Value>
  {
    try await context.lastKnown(maxAge: maxAge) { try await read(EncounterStore($0)) }
  }
}

extension EncounterStore where Store == Keyspace {
  /// Over a connection to a cluster.
  public init(_ client: QuartetClient, secrets: IndexKeys) {
    self.init(secrets: secrets) { client.keyspace($0.description) }
  }

  /// The same with the default keys: see ``init(clock:keyspace:)``.
  public init(_ client: QuartetClient) { self.init(keyspace: { client.keyspace($0.description) }) }
}
