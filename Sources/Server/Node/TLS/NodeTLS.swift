import QuartetBase
import QuartetGateway
import QuartetNetwork
import QuartetReplica
import QuartetRights
import QuartetTopology
import Synchronization

/// Manages a node's own certificate: validates it at start-up, reloads it after a renewal, and warns of problems.
final class NodeTLS: Sendable {
  let credentials: TLSCredentials
  let gatewayRefusals = GatewayRefusals()
  let seen = SeenCertificates()
  private let principal: Principal
  private let httpHost: String?
  private let log: NodeLog
  private let state: Mutex<State>

  private struct State {
    /// The certificate chain, up to and including the root.
    var chain: [ChainCertificate]
    /// Why changed TLS files could not be loaded, or nil if the last reload succeeded.
    var fault: String?
    var knowsRevocations = false
    var rules = AccessRules()
    var refusals: UInt64 = 0
  }

  private struct ChainCertificate {
    let title: String
    let validity: Validity
    let keyHash: Digest
  }

  init(_ files: NodeConfiguration.TLS, of node: NodeDescription, log: NodeLog) throws(TLSError) {
    self.log = log
    httpHost = HostAndPort(node.httpAddress)?.host
    credentials = try TLSCredentials(TLSFiles(root: files.root, certificate: files.certificate, key: files.key))
    if let reason = credentials.name.mismatch(
      node: node.id.name, nation: "\(node.nation)", supplier: node.supplier.name)
    {
      throw TLSError("'\(files.certificate)' does not match the settings: \(reason)")
    }
    principal = credentials.name.principal
    state = Mutex(State(chain: try Self.chain(of: credentials.context)))
    noteOwnCertificate()
  }

  /// Adds the node's own certificate to those it has seen. In a cluster of one node, no peer handshake would record a
  /// renewal.
  private func noteOwnCertificate() {
    let context = credentials.context
    if let own = context.roots.holder(of: context.chain) { seen.note(own, at: Clock.wall()) }
  }

  /// Verifies and returns the certificate chain, ignoring validity dates. They must not prevent a start, because the
  /// clock may not be set yet and a renewal needs no restart.
  private static func chain(of context: TLSContext) throws(TLSError) -> [ChainCertificate] {
    try context.verify(checksDates: false).map {
      ChainCertificate(title: $0.title, validity: $0.validity, keyHash: $0.keyHash)
    }
  }

  /// Loads renewed TLS files and logs any warnings. This reads the disk, so it must not run on the event loop.
  func reloadCertificates() {
    do {
      if try credentials.reload(reachedAt: httpHost) {
        let chain = try Self.chain(of: credentials.context)
        state.withLock { $0.chain = chain }
        noteOwnCertificate()
        log.info("loaded renewed TLS files, valid until \(UTCText.time(gatewayState.expires))")
      }
      state.withLock { $0.fault = nil }
    } catch {
      state.withLock { $0.fault = "the changed TLS files are not used, and the old ones stay in force: \(error)" }
    }
    for warning in warnings { log.warning(warning) }
  }

  var warnings: [String] {
    let (now, revoked, state) = (Clock.wall(), credentials.revoked, state.withLock { $0 })
    let ofChain = state.chain.compactMap { part in
      revoked.contains(part.keyHash)
        ? "\(part.title) is revoked: other nodes refuse this one"
        : part.validity.warning(at: now).map { "\(part.title) \($0): see 'quartet cert --help'" }
    }
    return ofChain + [state.fault, Self.tokenWarning(state.rules, at: now)].compactMap(\.self)
  }

  private static func tokenWarning(_ rules: AccessRules, at now: WallTime) -> String? {
    let due = rules.lastSecrets.compactMap { token in
      Validity(issued: token.issued, expires: token.expires, at: now).warning(at: now).map {
        "the token \(token.principal) \($0)"
      }
    }
    return Validity.summary(of: due).map { "\($0): run 'quartet token renew' or 'quartet token revoke'" }
  }

  func noteRevocationsKnown() { state.withLock { $0.knowsRevocations = true } }

  /// Passes the cluster metadata's revocations to the TLS handshakes, and its access rules to the gateway.
  func follow(_ view: ControlView) {
    credentials.revocations = view.revocations
    state.withLock { $0.rules = view.access }
  }

  /// The number of requests refused for lack of permission, on the client port and over HTTP.
  var refusals: UInt64 { state.withLock { $0.refusals } }

  func noteRefusal(_ reason: String) {
    state.withLock { $0.refusals += 1 }
    log.warning("refused a request: \(reason)")
  }

  /// Whether every certificate of the chain is valid now.
  var hasValidDates: Bool {
    let now: WallTime = Clock.wall()
    return state.withLock { $0.chain.allSatisfy { $0.validity.problem(at: now) == nil } }
  }

  var gatewayState: Gateway.TLSState {
    state.withLock { state in
      var result = Gateway.TLSState(
        expires: WallTime(milliseconds: state.chain.lazy.map(\.validity.until.milliseconds).min() ?? 0),
        knowsRevocations: state.knowsRevocations)
      (result.rules, result.node) = (state.rules, principal)
      let now = Clock.wall()
      result.dateProblem =
        state.chain.compactMap { part in part.validity.problem(at: now).map { "\(part.title) \($0)" } }.first
      return result
    }
  }
}

extension NodeLog {
  /// Logs a connection that was closed because of a TLS error.
  /// - Parameter what: the text before the peer's address, such as "a client connection from".
  func failure(_ what: String, _ peer: Address, _ error: TLSError) {
    // Omit the port, so that the log recognises and throttles repeats.
    let text = "\(what) \(peer.host) is closed: \(error)"
    // Warn only of refusals. Aborted handshakes are normal: a command may exit before all nodes have answered.
    if error.isRefusal { warning(text) } else { info(text) }
  }
}
