package import QuartetBase
import Synchronization

/// Remembers the certificate that each holder showed in its last handshake, so that a server can warn of its expiry.
package final class SeenCertificates: Sendable {
  package struct Holder: Sendable {
    package let identity: TLSIdentity
    package var lastSeen: WallTime

    package var name: String { identity.name.principal.description }

    /// True if the certificate expired over a week ago, and the holder has not been seen for a week. Such a holder is
    /// presumed retired, and causes no warning.
    package func isGone(at now: WallTime) -> Bool {
      now.milliseconds - max(identity.expires.milliseconds, lastSeen.milliseconds) > 7 * 86_400_000
    }

    package func warning(at now: WallTime) -> String? {
      Validity.warning(ofChain: identity.chain.map(\.validity), heldBy: name, at: now)
    }
  }

  /// The scope of the `holdersMax` limit. A supplier can issue any number of names, so each supplier has separate
  /// limits for its nodes, services and persons.
  private struct SupplierAndKind: Hashable {
    let supplier: String
    let kind: Principal.Kind

    init(_ name: Principal) { (supplier, kind) = (name.supplier, name.kind) }
  }

  private struct State {
    var holders: [SupplierAndKind: [Principal: Holder]] = [:]
    var overflowed: Set<SupplierAndKind> = []
  }

  /// The maximum number of holders that are remembered for each supplier and kind of principal.
  package static let holdersMax: Int = 200

  private let state: Mutex<State> = Mutex(State())

  package init() {}

  /// Records the certificate of a completed handshake. Beyond `holdersMax` holders of one supplier and kind, it evicts
  /// the one that least needs an expiry warning: one that is presumed retired (`isGone`), or else the one whose
  /// certificate expires last.
  package func note(_ identity: TLSIdentity, at now: WallTime) {
    let name = identity.name.principal
    let group = SupplierAndKind(name)
    state.withLock { state in
      state.holders[group, default: [:]][name] = Holder(identity: identity, lastSeen: now)
      guard state.holders[group, default: [:]].count > Self.holdersMax else { return }
      func unimportance(_ holder: Holder) -> Int64 {
        holder.isGone(at: now) ? .max : holder.identity.expires.milliseconds
      }
      guard let last = state.holders[group]?.max(by: { unimportance($0.value) < unimportance($1.value) }) else {
        return
      }
      state.holders[group]?[last.key] = nil
      if !last.value.isGone(at: now) { state.overflowed.insert(group) }
    }
  }

  /// Updates `lastSeen` for holders that are still connected. A connection can outlive its certificate, and the expiry
  /// warning must last as long as the connection.
  package func noteConnected(_ names: some Sequence<Principal>, at now: WallTime) {
    state.withLock { state in
      for name in names { state.holders[SupplierAndKind(name)]?[name]?.lastSeen = now }
    }
  }

  /// All remembered holders, ordered by expiry, soonest first.
  package var holders: [Holder] {
    state.withLock { $0.holders.values.flatMap(\.values) }.map { ($0.identity.expires.milliseconds, $0.name, $0) }
      .sorted { ($0.0, $0.1) < ($1.0, $1.1) }.map(\.2)
  }

  /// The groups for which the list is incomplete, as prefixes such as `a/person/`. Each had more than `holdersMax`
  /// holders, so those with the latest expiry dates were evicted.
  package var overflowed: [String] {
    state.withLock { $0.overflowed.map { "\($0.supplier)/\($0.kind.rawValue)/" } }.sorted()
  }

  /// The services and persons to monitor for certificate expiry, excluding retired and revoked ones. Nodes monitor
  /// their own certificates.
  package func callers(at now: WallTime, revocations: Revocations) -> [Holder] {
    holders.filter {
      $0.identity.name.kind != .node && !$0.isGone(at: now) && $0.identity.revocation(among: revocations) == nil
    }
  }
}
