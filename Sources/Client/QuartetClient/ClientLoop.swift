import QuartetBase
import QuartetClientCore
import QuartetNetwork
import QuartetWire

typealias Waiter = CheckedContinuation<(Result<ClientReply, CallFailure>, attempts: Int), Never>

/// What callers tell the client's thread.
enum LoopMessage: Sendable {
  case call(CallID, Call, Waiter)
  case cancel(CallID)
  case view(CheckedContinuation<ClientView, Never>)
  case refuse(QuartetClient.RefusedSuppliers)
  case close
  case shutDown(timeout: Interval)
}

/// The owner of the client's reactor: carries events to the machine and its effects to sockets and waiting tasks.
final class ClientLoop: ReactorHandler {
  private let reactor: Reactor
  private let mailbox: Mailbox<LoopMessage>
  private let credentials: TLSCredentials?
  /// Whether this client looks for renewed files itself.
  private let reloads: Bool
  private var renewals: RenewalNotices?
  private var machine: ClientMachine
  private var refusesSuppliers: Bool
  /// The key hashes of the authorities that each supplier's nodes have shown.
  private var authorities: [String: Set<Digest>] = [:]
  private var waiters: [CallID: Waiter] = [:]
  private var links: [ConnectionID: LinkID] = [:]
  private var connections: [LinkID: ConnectionID] = [:]

  private var messages: [LoopMessage] = []
  private var events: [ClientEvent] = []
  private var refusals: [(link: LinkID, reason: String, isListed: Bool)] = []
  private var effects: [ClientEffect] = []
  private var scratch = ByteWriter()
  private var hasStarted = false
  private var isShuttingDown = false
  private var views: ViewPublisher

  private static let options = ConnectionOptions(outputBytesMax: 512 << 20)

  init(
    _ reactor: Reactor, _ mailbox: Mailbox<LoopMessage>, _ machine: ClientMachine, _ credentials: TLSCredentials?,
    reloads: Bool, refusesSuppliers: Bool, reporter: EventReporter?
  ) {
    self.refusesSuppliers = refusesSuppliers
    views = ViewPublisher(reporter: reporter)
    self.credentials = credentials
    self.reloads = reloads
    if reloads, let credentials { renewals = RenewalNotices(credentials) }
    self.reactor = reactor
    self.mailbox = mailbox
    self.machine = machine
  }

  func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {
    preconditionFailure("a client cannot accept incoming connections")
  }

  func connected(_ connection: ConnectionID) {
    guard let link = links[connection] else { return }
    reactor.send(connection, ConnectionPreamble(role: .client).encoded)
    if let identity = reactor.identity(of: connection) {
      machine.noteCertificate(of: identity.name.principal, on: link)
      authorities[identity.name.supplier, default: []].formUnion(identity.authorityHashes)
    }
    events.append(.connected(link))
  }

  func received(_ connection: ConnectionID, bytes: inout InputBuffer) {
    guard let link = links[connection] else {
      bytes.removeAll()
      renewals?.received(on: connection, reactor)
      return
    }
    do {
      while let payload = try bytes.nextFrameInPlace(max: QuartetWire.Frame.maximum) {
        events.append(.received(link, try ClientReply(payload: payload)))
      }
    } catch {
      // Where the next frame begins is not known any more.
      bytes.removeAll()
      reactor.close(connection)
      forget(connection, "the node sent a malformed response: \(error)")
    }
  }

  func closed(_ connection: ConnectionID, reason: CloseReason) {
    if reason.isUnreachable, let link = links[connection] { machine.noteUnreachable(link) }
    forget(connection, "\(reason)")
  }

  func failed(_ connection: ConnectionID, with peer: Address, on listener: ListenerID?, error: TLSError) {
    let isListed = refusesSuppliers && error.revokedPart != nil
    let cause = isListed ? " by this client's list of refused suppliers, which 'quartet cluster readmit' updates" : ""
    forget(connection, "\(error)\(cause)", isRefusal: error.isRefusal, isListed: isListed)
  }

  func cannotDial(_ connection: ConnectionID, problem: AddressProblem) {
    // A name may resolve a moment later, but waiting brings no certificate.
    let isRefusal = if case .notLoopback = problem { true } else { false }
    forget(connection, "\(problem)", isRefusal: isRefusal)
  }

  private func forget(_ connection: ConnectionID, _ reason: String, isRefusal: Bool = false, isListed: Bool = false) {
    renewals?.closed(connection)
    guard let link = links.removeValue(forKey: connection) else { return }
    connections[link] = nil
    if isRefusal { refusals.append((link, reason, isListed)) } else { events.append(.closed(link, reason: reason)) }
  }

  func turn(at now: Moment) -> Moment {
    if !hasStarted {
      hasStarted = true
      machine.handle(.started, at: now, into: &effects)
    }
    for (connection, moment, isAnswered) in reactor.handshakeProgress {
      guard let link = links[connection] else { continue }
      machine.noteProgress(link, madeAt: moment, isAnswered: isAnswered, at: now, into: &effects)
    }
    if machine.deadline <= now || !refusals.isEmpty { views.noteChange() } else { views.note(events) }
    for event in events { machine.handle(event, at: now, into: &effects) }
    events.clear()
    for (link, reason, isListed) in refusals {
      machine.refused(link, reason: reason, isListed: isListed, at: now, into: &effects)
    }
    refusals.clear()
    // After the sockets: an answer that has come is not overtaken by a deadline or a cancellation.
    if machine.deadline <= now { machine.handle(.tick, at: now, into: &effects) }
    mailbox.takeAll(into: &messages)
    for message in messages {
      switch message {
      case .call(let id, let call, let waiter):
        waiters[id] = waiter
        machine.handle(.call(id, call), at: now, into: &effects)
      case .cancel(let id): machine.handle(.cancel(id), at: now, into: &effects)
      case .view(let waiter):
        // A later reader shares the refresh, or frequent readers would keep one going for ever.
        if views.deadline == .never { machine.refreshView(at: now, into: &effects) }
        views.add(waiter, at: now)
      case .refuse(let refused): refuse(refused, at: now)
      case .close: close(at: now)
      case .shutDown(let timeout):
        machine.closeSessions(within: timeout, at: now, into: &effects)
        isShuttingDown = true
      }
    }
    messages.clear()
    if isShuttingDown, !machine.isClosingSessions { close(at: now) }
    carryOut()
    if views.hasWork { views.publish(from: machine, at: now) }
    renewals?.check(reactor, at: now)
    return min(machine.deadline, renewals?.nextCheck ?? .never, views.deadline)
  }

  private func refuse(_ refused: QuartetClient.RefusedSuppliers, at now: Moment) {
    credentials?.revocations = refused.revocations
    refusesSuppliers = !refused.isEmpty
    for (supplier, keys) in authorities where refused.labels.contains(supplier) || !refused.keys.isDisjoint(with: keys) {
      authorities[supplier] = nil
      machine.forget(supplier: supplier, at: now, into: &effects)
      views.noteChange()
    }
  }

  private func close(at now: Moment) {
    machine.handle(.closing, at: now, into: &effects)
    views.noteChange()
    reactor.stop()
  }

  private func carryOut() {
    for effect in effects {
      switch effect {
      case .connect(let link, let address): connect(link, address)
      case .connectThrough(let link, let relay, let node): connect(link, relay, relayingTo: node)
      case .disconnect(let link):
        if let connection = connections.removeValue(forKey: link) {
          links[connection] = nil
          renewals?.closed(connection)
          reactor.close(connection, afterFlush: true)
        }
      case .send(let link, let request):
        guard let connection = connections[link] else { continue }
        scratch.removeAll()
        QuartetWire.Frame.append(request, to: &scratch)
        reactor.send(connection, contentsOf: scratch)
      case .finish(let id, let result, let attempts):
        waiters.removeValue(forKey: id)?.resume(returning: (result, attempts))
      }
    }
    effects.clear()
  }

  private func connect(to leader: String, through relay: ConnectionID) -> ConnectionID {
    var request = ConnectionPreamble(role: .relay).encoded
    QuartetNetwork.Frame.append(Array(leader.utf8), to: &request)
    reactor.send(relay, request)
    // The relay has a node's certificate too, and must not pass for the leader.
    let tls = credentials.map { credentials in
      TLSOptions(credentials) { $0.name == leader ? nil : "the certificate belongs to \($0), not to node \(leader)" }
    }
    return reactor.connect(through: relay, options: Self.options, tls: tls)
  }

  private func connect(_ link: LinkID, _ text: String, relayingTo leader: String? = nil) {
    do {
      let address = try Address(parsing: text)
      // Files that are half renewed leave the old ones in force until the next attempt.
      if reloads { _ = try? credentials?.reload() }
      var tls = credentials.map { TLSOptions($0) }
      tls?.hasOwnTimeout = true
      var connection = reactor.connect(to: address, options: Self.options.loopbackOnly(if: tls == nil), tls: tls)
      if let leader {
        connection = connect(to: leader, through: connection)
      } else {
        renewals?.opened(connection, to: address)
      }
      links[connection] = link
      connections[link] = connection
    } catch {
      // Told at once: there is no socket that could tell it later.
      events.append(.closed(link, reason: "\(error)"))
      reactor.wake()
    }
  }
}
