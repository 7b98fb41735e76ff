import QuartetAdministration
import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetRights
import QuartetTopology
import QuartetWire

/// What certificates decide on a node's connections. In plaintext nothing here refuses anything.
extension NodeLoop {
  func failed(_ connection: ConnectionID, with peer: Address, on listener: ListenerID?, error: TLSError) {
    if let listener {
      context.log.failure("a \(listener == peers.listener ? "peer" : "client") connection from", peer, error)
    } else if let event = probes.ended(connection, reason: "\(error)") {
      events.append(event)
    } else if let node = peers.failed(connection, error) {
      context.log.failure("the link to \(node) at", peer, error)
      if error.isOwnRevoked { events.append(.refusedAsRevoked(by: node)) }
      if error.revokedPart != nil { events.append(.peerIsRevoked(node)) }
    }
  }

  // MARK: Peers

  func tlsOptions(toReach node: NodeID) -> TLSOptions? {
    context.tls.map { context.peerCertificates.options($0.credentials, callee: node) }
  }

  /// Whether the holder of a certificate may send this frame. If it greets under a false name, its link is closed.
  func accepts(_ frame: PeerFrame, from name: TLSName, on link: LinkID, at now: Moment) -> Bool {
    switch frame {
    case .hello(let hello), .welcome(let hello), .timedWelcome(let hello, _):
      let objection =
        name.name == hello.node.name
        ? PeerCertificates.objection(to: name, member: replicas.placement(of: hello.node))
        : "the certificate is of \(name), but it greets as \(hello.node)"
      guard let objection else { return true }
      context.log.warning("a peer connection is closed: \(objection)")
      if let connection = peers.connection(link) { reactor.close(connection) }
      return false
    case .admission(_, let copy):
      // A node that hears the leader of `system` needs no control rows from a node that it does not know as a member.
      // Nor does it let a peer lift a revocation: the peer may have its rows from the revoked node.
      let keepsRevocations = Set(copy.rows.map(\.key)).isSuperset(of: replicas.controlView.revokingRows)
      if keepsRevocations, replicas.controlView.peers.contains(where: { $0.node.name == name.name }) { return true }
      return !replicas.groupStatus(at: now).contains {
        $0.keyspace == ControlKey.keyspace && !$0.leader.isEmpty
          && $0.lastContact <= context.configuration.raft.electionMax
      }
    // The replicas take all other frames only after a hello, or from the node that was dialled.
    default: return true
    }
  }

  /// Brings the checks of handshakes in line with the control rows.
  func expectCertificates() {
    guard let tls = context.tls else { return }
    certificatesAsOf = replicas.controlRevision
    tls.follow(replicas.controlView)
    var standings: [String: PeerCertificates.Standing] = [:]
    for peer in replicas.controlView.peers { standings[peer.node.name] = replicas.placement(of: peer.node) }
    context.peerCertificates.expect(standings)
  }

  // MARK: Clients

  /// Returns nil in plaintext.
  func caller(on connection: ConnectionID) -> Caller? {
    guard let holder = reactor.identity(of: connection) else { return nil }
    if holder.name.kind != .node {
      // The log may be the only place that still has the hash of a lost certificate's key.
      let role = holder.isAdministrator ? "an administrator" : "a client"
      context.log.info("\(role) connects: \(holder.name), key SHA-256 \(holder.keyHash)")
    }
    return Caller(
      holder.name.principal, hasAdministratorsCertificate: holder.isAdministrator,
      keys: [holder.keyHash] + holder.authorityHashes)
  }

  /// What the node refuses before its replicas see a request. They check the rights to all others.
  func refusal(of request: ClientRequest.Body, by caller: Caller?) -> (code: FailureCode, message: String)? {
    guard let tls = context.tls else { return nil }
    guard let caller else { return (.unauthorised, "the connection has no certificate") }
    if revocationWait != nil, record.genesis != nil, RevocationWait.holdsBack(request) {
      return (.unavailable, "this node does not know yet which certificates are revoked")
    }
    let act: AccessRules.Act
    switch request {
    case .genesis: act = .steer("found a cluster")
    case .backup: act = .steer("ask for a backup")
    case .status: act = .seeStatus
    default: return nil
    }
    guard let refusal = replicas.controlView.access.refusal(of: act, in: "", by: caller) else { return nil }
    tls.noteRefusal(refusal.message)
    return (refusal.code, refusal.message)
  }

  /// The list is long, so it goes only to those who have a use for it.
  func certificateReport(for token: ClientToken) -> CertificateReport? {
    guard let tls = context.tls, clients.version(token.connection) >= 5,
      let caller = clients.connection(token.connection).flatMap({ clients.caller($0) }),
      replicas.controlView.access.maySeeCredentials(caller)
    else { return nil }
    return CertificateReport(tls.seen, revocations: replicas.controlView.revocations, at: Clock.wall())
  }

  // MARK: Each turn

  func tendCertificates(at now: Moment) {
    guard context.tls != nil, record.genesis != nil else { return }
    if now - connectedNoted >= .seconds(1) {
      connectedNoted = now
      context.tls?.seen.noteConnected(clients.names, at: Clock.wall())
    }
    // A member's supplier can change while the view stays the same.
    if certificatesAsOf != replicas.controlRevision { expectCertificates() }
    if let revision = revocationWait?.revision, replicas.followsControl(through: revision) { endRevocationWait() }
    if revocationWait?.isOverdue(at: now) == true {
      context.log.warning("cannot read the newest revocations from 'system'; it goes by those that it knows")
      endRevocationWait()
    }
    if let question = revocationWait?.question(at: now) { events.append(.client(RevocationWait.token, question)) }
  }

  private func endRevocationWait() {
    revocationWait = nil
    context.tls?.noteRevocationsKnown()
  }
}
