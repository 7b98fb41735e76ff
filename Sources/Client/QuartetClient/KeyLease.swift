public import QuartetBase
public import QuartetModel

/// Keys that are put with a lease are deleted when it ends. Only the caller that was granted it can use it.
public struct KeyLease<Store: KeyValueStore>: Sendable {
  public let store: Store
  public let id: LeaseID

  /// Refers to an existing lease, such as one that was granted to another process of the same caller.
  public init(_ id: LeaseID, of store: Store) {
    self.id = id
    self.store = store
  }

  /// Renews the lease for its full time to live, counted from the start of this call.
  /// - Throws: `leaseNotFound` if the lease has expired or was revoked.
  @discardableResult
  public func renew(options: WriteOptions = .standard) async throws(QuartetError) -> Reply<LeaseState> {
    try await store.oneLease(.renew(id), options)
  }

  /// Ends the lease and deletes its keys, in one revision.
  @discardableResult
  public func revoke(options: WriteOptions = .standard) async throws(QuartetError) -> Reply<Void> {
    try await store.transaction(Transaction(.revoke(id)), options: options).map { _ in () }
  }

  public func inspect(options: WriteOptions = .standard) async throws(QuartetError) -> Reply<LeaseState> {
    try await store.oneLease(.inspect(id), options)
  }
}

extension KeyValueStore {
  /// - Parameter timeToLive: 2 seconds to 7 days. The lease ends when it has not been renewed for so long.
  public func grantLease(_ timeToLive: Interval, options: WriteOptions = .standard) async throws(QuartetError)
    -> KeyLease<Self>
  {
    KeyLease(try await oneLease(.grant(timeToLive: timeToLive), options).value.id, of: self)
  }

  /// Lists the caller's leases, without their keys.
  public func leases(options: WriteOptions = .standard) async throws(QuartetError) -> Reply<[LeaseState]> {
    try await leaseStep(.list, options)
  }

  package func leaseStep(_ step: LeaseStep, _ options: WriteOptions) async throws(QuartetError) -> Reply<[LeaseState]> {
    do throws(QuartetError) {
      return try await transaction(Transaction(step), options: options).map(\.leases)
    } catch {
      // The response was lost, and was too large to be kept for retries. Only listing and inspecting have such large
      // results, and they change nothing, so it is safe to run the step again.
      guard error.code == .resultNotKept else { throw error }
      return try await transaction(Transaction(step), options: options).map(\.leases)
    }
  }

  package func oneLease(_ step: LeaseStep, _ options: WriteOptions) async throws(QuartetError) -> Reply<LeaseState> {
    let reply = try await leaseStep(step, options)
    guard let lease = reply.value.first else {
      throw .malformed("the response contains no lease", outcome: .applied, node: reply.node)
    }
    return reply.map { _ in lease }
  }
}
