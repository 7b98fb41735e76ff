import QuartetBase
import QuartetGateway
import QuartetNetwork
import QuartetReplica
import QuartetTopology

/// Reports to the replicas whether this node can accept new clients, and which of its health probes have connected.
extension NodeLoop {
  /// How long the node reports that it is at its connection limit after it has refused a connection.
  private var refusalLifetime: Interval { context.configuration.raft.electionMin * 16 }

  func checkClientPorts(at now: Moment) {
    guard now - clientPortChecked >= .milliseconds(50) else { return }
    clientPortChecked = now
    replicas.clientPort = ClientPortState(obstacle: obstacle(at: now), isBusy: reactor.isBusy(clientListener))
    for probe in probes.accepted(reactor) { replicas.noteAccepted(probe) }
  }

  private func obstacle(at now: Moment) -> ClientPortState.ClientPortFault? {
    if context.tls?.hasValidDates == false { return .invalidCertificate }
    if context.listenStates.hasProblem(.client) { return .notListening }
    if reactor.areHandshakesStuck { return .stuckHandshakes }
    if isAtConnectionLimit { return .connectionLimit }
    for case let refusal? in [lastTurnedAway, reactor.lastExhaustion(of: clientListener)] {
      if now - refusal < refusalLifetime { return .connectionLimit }
    }
    return nil
  }
}
