package import QuartetAdministration
import QuartetBase
package import QuartetClient
package import QuartetNetwork
import QuartetTopology
import QuartetWire

/// Readmits an isolated supplier, with a new certificate authority, new keys and empty disks.
///
/// Its nodes join as learners, and become voters only after their data has been verified against the other nodes'.
/// Repeating the command resumes an interrupted readmission.
package struct SupplierReadmission {
  package private(set) var row: SupplierRow
  /// The cluster's fault tolerance and risks once the supplier's nodes vote again.
  package let verdict: MembershipRiskAssessment
  private let label: String
  private let file: ClusterFile
  private let learning: MembershipChange

  /// Plans and validates the readmission, without changing the cluster.
  /// - Parameter addresses: the client addresses of the nodes to add, which must have empty data directories. Pass nil
  ///   to reuse the addresses that the supplier's nodes had before it was isolated.
  package init(
    _ name: String, authority: Certificate?, addresses: [String]?, _ client: QuartetClient, _ file: ClusterFile,
    caller: TLSCredentials?
  ) async throws {
    let label = Principal.label(ofSupplier: name)
    let record = try await ClusterRecord(client, file)
    guard var row = record.rows.suppliers[label] else {
      throw OperatingError.refused("supplier \(name) was never isolated: 'quartet cluster add' adds its nodes")
    }
    if let caller, let authority {
      try Self.check(authority, row, record.rows.revocations, caller)
      row.accepted.insert(authority.keyHash)
    }
    guard caller == nil || !row.accepted.isEmpty else {
      throw OperatingError.usage(
        "--authority FILE is required: create it with 'quartet cert authority \(label) --new-key'")
    }
    do {
      var change = try MembershipChange(client, record)
      let former = record.rows.nodes.values.filter { $0.node.supplier.label == label && $0.state == .isolated }
      let wanted = addresses ?? (row.state == .isolated ? former.map(\.node.clientAddress).sorted() : [])
      var revocations = record.rows.revocations
      revocations.names[label] = row.accepted
      for address in wanted {
        // The certificate comes first, because the client does not talk to a node with an old key.
        let isChecked = try await Self.checkCertificate(at: address, revocations, caller)
        let new = try await JoiningNode(at: address, client)
        guard new.node.supplier.label == label else {
          throw OperatingError.refused(
            "\(new.node.id) at \(address) is run by \(new.node.supplier), not by \(row.name)")
        }
        guard isChecked else {
          throw OperatingError(
            .unavailable, "unavailable", "the node at \(address) did not present its certificate: try again")
        }
        let old = change.roster.nodes[new.node.id]
        if old?.state == .member, old?.store == new.store { continue }
        try change.admit(new, as: new.described(labels: old?.node.labels ?? []), isReturning: true)
      }
      learning = change
      try change.roster.promote(supplier: label)
      verdict = try MembershipRiskAssessment(change)
    } catch {
      throw MembershipChange.refusal(error)
    }
    self.row = row
    self.label = label
    self.file = file
  }

  private static func check(
    _ authority: Certificate, _ row: SupplierRow, _ revocations: Revocations, _ caller: TLSCredentials
  ) throws {
    let host = "\(Principal.label(ofSupplier: row.name)).\(caller.name.cluster)"
    guard authority.isAuthority, authority.permittedHosts == [host] else {
      throw OperatingError.badData("--authority holds \(authority.title), not the authority of supplier \(row.name)")
    }
    try caller.context.roots.verify([authority])
    // Reject an authority that was created before the isolation, even if its key is not revoked. The isolation revoked
    // only the authorities that nodes had seen, so an unused one may have been stolen too.
    let isOld = authority.validity.made.milliseconds < row.at.milliseconds / 1_000 * 1_000
    guard !isOld, !revocations.keys.contains(authority.keyHash) else {
      throw OperatingError(
        .notApplied, "oldAuthority",
        "this authority is from before the isolation, so its key may be stolen: make one with --new-key")
    }
  }

  /// Throws if the node has an old key. Returns false if it has presented no certificate.
  private static func checkCertificate(at text: String, _ revocations: Revocations, _ caller: TLSCredentials?)
    async throws -> Bool
  {
    guard let caller else { return true }
    guard let address = try? Address(parsing: text),
      case .node(let node)? = try await TLSProbe.ask([address], as: caller, within: .seconds(5)).first
    else { return false }
    guard node.revocation(among: revocations) != nil else { return true }
    throw OperatingError(
      .notApplied, "oldKey",
      "\(node.name) has a key or an authority from before the isolation: give it a certificate of the new authority, "
        + "made with --new-key")
  }

  /// The supplier's nodes after the readmission. This can be empty in a restored cluster, which has no record of the
  /// supplier's earlier nodes.
  package var nodes: [String] { learning.roster.members.filter { $0.node.supplier.label == label }.map(\.node.id.name) }

  /// The supplier's nodes that do not vote yet.
  package var learners: [String] {
    let voters = learning.roster.voters
    return learning.roster.members.filter { $0.node.supplier.label == label && !voters.contains($0) }.map(
      \.node.id.name)
  }

  /// The supplier's earlier nodes that do not come back with this change.
  package var leftOut: [String] {
    learning.roster.nodes.values.filter { $0.node.supplier.label == label && $0.state == .isolated }.map(\.node.id.name)
      .sorted()
  }

  /// The plan as shown to the operator, one line for each change.
  package var steps: [String] {
    let isNew = row.accepted != learning.record.rows.suppliers[label]?.accepted
    let names = WriteProblem.list(learners)
    return (isNew ? ["accept the new authority of supplier \(row.name)"] : []) + learning.steps
      + (learners.isEmpty ? [] : ["let \(names) catch up, compare their data with the others', and then let them vote"])
  }

  package func run(accepting losses: [NamedLoss], timeout: Interval, say: (String) -> Void) async throws {
    let client = learning.client
    var row = row
    row.state = learners.isEmpty ? .readmitted : .returning
    let changes = try learning.roster.changes() + (row == learning.record.rows.suppliers[label] ? [] : [.supplier(row)])
    if !changes.isEmpty { _ = try await learning.record.write(changes) }
    if !learners.isEmpty {
      try await untilCaughtUp(say: say)
      say(
        "\(WriteProblem.list(learners)) \(learners.count == 1 ? "has" : "have") caught up; verifying the data"
      )
      try await compare(timeout: timeout, say: say)
    }
    var voting = try MembershipChange(client, try await ClusterRecord(client, file))
    guard Set(voting.roster.members.map(\.store)) == Set(learning.roster.members.map(\.store)),
      voting.record.rows.suppliers[label] == row
    else { throw Self.superseded }
    var revision = Revision.zero
    if !learners.isEmpty {
      try voting.roster.promote(supplier: label)
      row.state = .readmitted
      revision = try await voting.record.write(try voting.roster.changes(accepting: losses) + [.supplier(row)])
    }
    try await voting.watch(revision, say: say)
  }

  private static var superseded: OperatingError {
    OperatingError(
      .partly, "superseded", "the membership was changed concurrently; see 'quartet cluster status' and try again",
      outcome: .applied)
  }

  private func untilCaughtUp(say: (String) -> Void) async throws {
    var pace = ProgressThrottle(at: Clock.now())
    let nodes = ClusterFile(nodes: learning.record.view.nodes.map(\.file))
    while true {
      let view = await ClusterView.ask(learning.client, nodes)
      if view.rows.suppliers[label]?.state == .isolated, view.rows.suppliers[label]?.at != row.at {
        throw Self.superseded
      }
      let waits = view.byKeyspace { keyspace in
        let late = learners.filter { !keyspace.hasCaughtUp(learner: $0) }.map { name in
          guard let group = keyspace.replica(name)?.group else { return "\(name) has not joined yet" }
          return group.receiving > 0
            ? "\(name) has received \(Quantities.bytes(group.received)) of \(Quantities.bytes(group.receiving))"
            : "\(name) is catching up"
        }
        return late.isEmpty ? "" : keyspace.snapshotText ?? late.joined(separator: "; ")
      }
      if waits.isEmpty, !view.keyspaces.isEmpty { return }
      for line in pace.report(waits: view.snapshotsFirst(waits), causes: view.revocationWarnings, at: Clock.now()) {
        say(line)
      }
      try await Task.sleep(nanoseconds: 200_000_000)
    }
  }

  private func compare(timeout: Interval, say: (String) -> Void) async throws {
    var lastReported: Moment = Clock.now()
    let report = try await VerifyReport.verify(nil, learning.client, file, timeout: timeout) { progress in
      guard Clock.now() - lastReported >= .seconds(10) else { return }
      lastReported = Clock.now()
      say("  \(progress)")
    }
    let doubtful = learners.filter { !report.isEqualEverywhere($0) }
    guard doubtful.isEmpty else {
      throw OperatingError(
        .partly, "notVerified",
        "the supplier's nodes stay learners: the data of \(WriteProblem.list(doubtful)) differ, or could not be compared. "
          + "See 'quartet cluster verify', then try again", outcome: .applied)
    }
  }
}
