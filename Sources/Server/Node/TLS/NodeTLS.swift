import QuartetBase
import QuartetGateway
import QuartetNetwork
import QuartetReplica
import QuartetRights
import QuartetTopology
import Synchronization

/// A node's own certificate: its check at the start, its renewal, and what an administrator is told of it.
final class NodeTLS: Sendable {
  let credentials: TLSCredentials
  let gatewayRefusals = GatewayRefusals()
  let seen = SeenCertificates()
  private let principal: Principal
  private let log: NodeLog
  private let state: Mutex<State>

  private struct State {
    /// Up to and with the root.
    var chain: [Part]
    /// Why the files on disk are not in force.
    var fault: String?
    var knowsRevocations = false
    var rules = AccessRules()
    var refusals: UInt64 = 0
  }

  private struct Part {
    let title: String
    let validity: Validity
    let keyHash: Digest
  }

  init(_ files: NodeConfiguration.TLS, of node: NodeDescription, log: NodeLog) throws(TLSError) {
    self.log = log
    credentials = try TLSCredentials(TLSFiles(root: files.root, certificate: files.certificate, key: files.key))
    if let reason = credentials.name.mismatch(
      node: node.id.name, nation: "\(node.nation)", supplier: node.supplier.name)
    {
      throw TLSError("'\(files.certificate)' does not fit the settings: \(reason)")
    }
    principal = credentials.name.principal
    state = Mutex(State(chain: try Self.chain(of: credentials.context)))
    noteOwnCertificate()
  }

  /// A node without peers makes no handshake that would show its renewal.
  private func noteOwnCertificate() {
    let context = credentials.context
    if let own = context.roots.holder(of: context.chain) { seen.note(own, at: Clock.wall()) }
  }

  /// Dates do not keep a node from starting: its clock may not be set yet, and a renewal needs no restart.
  private static func chain(of context: TLSContext) throws(TLSError) -> [Part] {
    try context.roots.verify(context.chain, checksDates: false).map {
      Part(title: $0.title, validity: $0.validity, keyHash: $0.keyHash)
    }
  }

  /// Takes up renewed files and logs the warnings. It reads the disk, so it must not run on the reactor.
  func reloadCertificates() {
    do {
      if try credentials.reload() {
        let chain = try Self.chain(of: credentials.context)
        state.withLock { $0.chain = chain }
        noteOwnCertificate()
        log.info("uses renewed TLS files, valid until \(UTCText.time(gatewayState.expires))")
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

  /// Gives handshakes and the gateway what the control rows say.
  func follow(_ view: ControlView) {
    credentials.revocations = view.revocations
    state.withLock { $0.rules = view.access }
  }

  /// The requests that were refused for lack of rights, on the client port and over HTTP.
  var refusals: UInt64 { state.withLock { $0.refusals } }

  func noteRefusal(_ reason: String) {
    state.withLock { $0.refusals += 1 }
    log.warning("a request is refused: \(reason)")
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
  /// - Parameter what: the kind of connection, to be followed by the address.
  func failure(_ what: String, _ peer: Address, _ error: TLSError) {
    // Without the port, so that repeats are recognised.
    let text = "\(what) \(peer.host) is closed: \(error)"
    // Commands break off handshakes whenever they end before all nodes have answered.
    if error.isRefusal { warning(text) } else { info(text) }
  }
}
