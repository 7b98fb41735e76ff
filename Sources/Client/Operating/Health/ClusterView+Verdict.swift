import QuartetAdministration
import QuartetBase
import QuartetTopology
import QuartetWire

/// The first lines of a status: what is wrong, what that means for writes, and what to do next.
extension ClusterView {
  /// Why a node does not count as working. The cases are in the order in which an operator should deal with them.
  private enum NodeProblem: CaseIterable {
    case lacksFiles
    case revoked
    case otherCluster
    case otherNode
    case down
    case lowOnSpace
    case notServing
    case partitioned
    case unreachableFromHere
    case slowDisk
    case stalled
    case behind

    /// A phrase that completes "NODE is …" or "NODES are …".
    var text: String {
      switch self {
      case .lacksFiles: "missing data files"
      case .revoked: "revoked"
      case .otherCluster: "in another cluster"
      case .otherNode: "not at the listed address"
      case .down: "down"
      case .lowOnSpace: "low on disk space"
      case .notServing: "not serving"
      case .partitioned: "partitioned from other nodes"
      case .unreachableFromHere: "unreachable from here"
      case .slowDisk: "waiting for a disk"
      case .stalled: "behind and making no progress"
      case .behind: "not caught up"
      }
    }

    func step(for names: String) -> String {
      switch self {
      case .lacksFiles: "do not stop or restart \(names): see 'Data files are missing' in RECOVERY.md"
      case .revoked: "replace \(names), or issue new certificates: see 'A supplier is compromised' in RECOVERY.md"
      case .otherCluster: "stop \(names): see 'A disk of another cluster' in RECOVERY.md"
      case .otherNode: "find out why another node answers for \(names), and correct the address or DNS record"
      case .down: "restart or reconnect \(names): see 'A node is down' in RECOVERY.md"
      case .lowOnSpace: "free disk space on \(names): see 'Full disks' in RECOVERY.md"
      case .notServing: "find the warning about \(names) below, and look it up in MESSAGES.md"
      case .partitioned: "check the peer ports of \(names): see 'A node is down' in RECOVERY.md"
      case .unreachableFromHere: "check \(names): the warnings below say why this command got no answer"
      case .slowDisk: "check the storage of \(names): see 'A disk is slow' in RECOVERY.md"
      case .stalled: "find what holds up \(names): see 'A node does not catch up' in RECOVERY.md"
      case .behind: "wait for \(names) to catch up"
      }
    }
  }

  package var verdict: String {
    guard isAnswered else { return "Unknown: no node reports its status." }
    guard !keyspaces.isEmpty else { return "Unavailable: the nodes that answer belong to no cluster." }
    let causes: [String] = causes
    let stopped: [String] = keyspaces.filter { $0.problem != nil }.map(\.name)
    if !stopped.isEmpty {
      let scope: String = stopped.count == keyspaces.count ? "" : " to \(WriteProblem.list(stopped))"
      let cause: String = causes.isEmpty ? "." : ": \(causes.joined(separator: "; "))."
      return "Unavailable\(cause) Writes\(scope) fail from here."
    }
    guard causes.isEmpty else { return "Degraded: \(causes.joined(separator: "; ")). Writes continue. \(outlook)" }
    let count: Int = warnings.count
    var remarks: [String] = count == 0 ? [] : ["\(count) warning\(count == 1 ? "" : "s")"]
    if !justRestarted.isEmpty { remarks.append("a recent restart") }
    let state: String = remarks.isEmpty ? "Healthy" : "Working, with \(WriteProblem.list(remarks))"
    return "\(state): \(nodes.count == 1 ? "the node is" : "all \(nodes.count) nodes are") up. Writes work. \(outlook)"
  }

  /// The operator's next action. Nil if nothing needs doing, or if `summary` already gives the advice.
  package var nextStep: String? {
    guard isAnswered else {
      return nodes.contains(where: \.isUnauthorised)
        ? "Next: check this caller's certificate and roles."
        : "Next: check that the nodes are running and reachable from this machine."
    }
    guard !keyspaces.isEmpty else { return nil }
    if faults.first?.fault == .unreachableFromHere, lacksQuorum, !nodes.contains(where: \.isUnauthorised) {
      return "Next: restart or reconnect these nodes. If they are lost for good, see 'Quorum loss' in RECOVERY.md."
    }
    if let (fault, names) = faults.first { return "Next: \(fault.step(for: WriteProblem.list(names)))." }
    if !writesPossible { return "Next: see 'Writes are refused' in RECOVERY.md." }
    if !isolatedSuppliers.isEmpty { return "Next: continue with 'A supplier is compromised' in RECOVERY.md." }
    if !labelWarnings.isEmpty, !rows.goals.allSatisfy(meets) {
      return "Next: correct the topology file, and apply it: see 'Goals' in MACHINES.md."
    }
    if !rows.goals.allSatisfy(meets) { return "Next: add nodes or lower the goal: see 'Goals' in MACHINES.md." }
    if !justRestarted.isEmpty {
      return "Next: if nobody restarted \(WriteProblem.list(justRestarted)), see 'A node is down' in RECOVERY.md."
    }
    return warnings.isEmpty ? nil : "Next: look up the warnings in MESSAGES.md."
  }

  /// A short description of a node's fault, such as "down", or nil if the node works.
  package func problem(of node: NodeAnswer) -> String? {
    isolatedSuppliers.contains(node.file.supplier) ? "isolated" : fault(of: node)?.text
  }

  /// The nodes that restarted within the last minute. A node in a crash loop is up most of the time, so only its short
  /// uptime reveals the fault.
  private var justRestarted: [String] {
    nodes.compactMap(\.status).filter { $0.bootCount > 1 && $0.uptime < .seconds(60) }.map(\.node)
  }

  private var lacksQuorum: Bool {
    keyspaces.allSatisfy { if case .noMajority? = $0.problem { true } else { false } }
  }

  private var isolatedSuppliers: [String] { suppliers.filter { $0.isolation?.state == .isolated }.map(\.name) }

  private var causes: [String] {
    let causes: [String] =
      isolatedSuppliers.map { "supplier \($0) is isolated" }
      + faults.map { fault, names in
        let subjects: [String] = bySupplier(names)
        return "\(WriteProblem.list(subjects)) \(subjects.count == 1 ? "is" : "are") \(fault.text)"
      }
    guard causes.isEmpty, writesPossible else { return causes }
    return rows.goals.filter { !meets($0) }.map { "the goal '\($0.word)' is not met" }
  }

  private var outlook: String {
    let margin = SurvivalMargin(ofAll: keyspaces.map { $0.standing() })
    guard margin.nodes > 0 else { return "One more failure stops them." }
    let start: String = "They survive the loss of any \(margin.nodes == 1 ? "one node" : "\(margin.nodes) nodes")"
    guard !margin.harmfulSuppliers.isEmpty else { return "\(start) or any one supplier." }
    return "\(start), but not of supplier \(margin.harmfulSuppliers.map(\.name).joined(separator: " or "))."
  }

  /// Shortens a list of node names: if it contains all nodes of a supplier that has several, they are replaced by
  /// "supplier NAME".
  private func bySupplier(_ names: [String]) -> [String] {
    let whole = Dictionary(grouping: nodes, by: \.file.supplier).filter { _, own in
      own.count > 1 && own.allSatisfy { names.contains($0.name) }
    }
    return whole.keys.sorted().map { "supplier \($0)" } + names.filter { whole[node($0)?.file.supplier ?? ""] == nil }
  }

  /// The faulty nodes, grouped by fault. An isolated supplier's nodes are left out, so that the operator is not advised
  /// to restart them.
  private var faults: [(fault: NodeProblem, names: [String])] {
    let members: [NodeAnswer] = nodes.filter { !isolatedSuppliers.contains($0.file.supplier) }
    let byFault: [NodeProblem?: [NodeAnswer]] = Dictionary(grouping: members, by: fault)
    return NodeProblem.allCases.compactMap { fault in byFault[fault].map { (fault, $0.map(\.name)) } }
  }

  private func fault(of node: NodeAnswer) -> NodeProblem? {
    if node.status?.facts.lacksFiles == true { return .lacksFiles }
    if revoked[node.name] != nil { return .revoked }
    if node.isOfOtherCluster { return .otherCluster }
    guard let status = node.status else {
      if node.isOtherNode { return .otherNode }
      // Report a node as down only if the leaders have lost contact with it too. Without a leader's report, this
      // command may itself be on the wrong side of a partition.
      guard let silence = silence(of: node.name), cutOffKeyspaces.isEmpty, !keyspaces.contains(where: isInsideCut)
      else { return .unreachableFromHere }
      return isHeard(node.name) && silence <= KeyspaceHealth.doubleSilenceMax ? .unreachableFromHere : .down
    }
    if node.lacksRoom { return .lowOnSpace }
    let lag: NodeProblem =
      nodes.contains { $0.status?.facts.stalledNodes.contains(node.name) == true } ? .stalled : .behind
    if !status.notServing.isEmpty { return isAwaitingSnapshots(node) ? lag : .notServing }
    if status.fsyncAge > KeyspaceHealth.delayMax { return .slowDisk }
    let voting: [KeyspaceHealth] = keyspaces.filter { $0.problem == nil && $0.voters.contains(node.name) }
    guard let keyspace = voting.first(where: { !$0.dependable.contains(node.name) }) else { return nil }
    return keyspace.isCutOff(node.name) || keyspace.working.contains(node.name) ? .partitioned : lag
  }
}
