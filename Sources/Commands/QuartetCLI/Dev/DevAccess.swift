import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetRestore
import QuartetRights
import QuartetSystem
import QuartetTopology

/// Gives the developer and the FHIR servers of `quartet dev --tls` their roles, in the cluster and in its rules file.
struct DevAccess {
  private let plan: DevPlan
  private let certificates: DevCertificates
  private let master: MasterRules
  private let developer: Principal
  private let grants: [(grantee: String, role: String)]

  /// Returns nil without TLS.
  init?(_ plan: DevPlan, console: Console) throws {
    guard let certificates = plan.certificates else { return nil }
    self.plan = plan
    self.certificates = certificates
    master = MasterRules(at: plan.layout.rulesFile, needsDeploying: false, console: console)
    developer = try TLSCredentials(certificates.person).name.principal
    let server: Principal = try TLSCredentials(certificates.server).name.principal
    grants = [(developer.description, Role.administrator.name), (server.description, Role.serve.name)]
  }

  /// Creates the rules file, without which the servers do not start.
  func startRules() throws { try master.start(with: []) }

  /// Makes the grants unless the cluster has them. Returns the secret of a token if the cluster was restored.
  func grant(_ client: QuartetClient, at nodes: [ClusterFile.Node], timeout: Interval) async throws -> String? {
    var (client, caller): (QuartetClient, Principal) = (client, developer)
    let administrator: Principal? = try restoredAdministrator()
    if let administrator {
      let files: TLSFiles = try certificates.issue(toAdministrator: administrator)
      client = try QuartetClient(nodes: nodes.map(\.client), options: .init(name: "quartet dev", tls: files))
      caller = administrator
    }
    defer { if administrator != nil { client.close() } }

    let secret: String? = plan.backups.restored.map { _ in AccessChangeBuilder.newSecret() }
    try await Polling.retry(until: Clock.now() + timeout, every: .milliseconds(50), if: { _ in !Task.isCancelled }) {
      let editor: ControlEditor = try await ControlEditor(client)
      let access: AccessChangeBuilder = AccessChangeBuilder(editor.rows)
      var changes: [ControlRows.Change] = try access.grant(grants)
      if let secret { changes += try token(secret, access) }
      if !changes.isEmpty { _ = try await editor.nodesBehind(try await editor.write(changes, as: caller)) }
    }
    // These nodes are dev's own processes, so their rules need no review.
    let before: ApprovedRules = try MasterRules.read(master.path)
    let after: ApprovedRules = try before.adopting(try await ControlEditor(client).rows)
    if after != before { try master.replace(before, with: after) }
    return secret
  }

  private func token(_ secret: String, _ access: AccessChangeBuilder) throws -> [ControlRows.Change] {
    guard let name = Principal("\(developer.supplier)/token/developer") else { return [] }
    let now: WallTime = Clock.wall()
    let roles: [String] = ["auditor", "booking", "call-handling", "dispatch", "prescribing"].map {
      Role.servePrefix + $0
    }
    let token = AccessRules.Token(
      principal: name, roles: roles, expires: WallTime(milliseconds: now.milliseconds + 86_400_000))
    // A backup of such a cluster has the token already.
    guard !access.roles(ofToken: name.description).isEmpty else {
      return try access.create(token, secret: secret, now: now)
    }
    return try access.renewToken(name.description, secret: secret, until: token.expires, overlapEnd: now, now: now)
      .changes
  }

  /// Returns an administrator of the restored cluster, or nil if the developer is one already.
  private func restoredAdministrator() throws -> Principal? {
    guard let restored = plan.backups.restored else { return nil }
    let stored: [KeyValue] = try RestoredStateReader(in: restored).rows(in: ControlKey.range, of: ControlKey.keyspace)
    let rows: ControlRows = try ControlRows(stored)
    if rows.access.isAdministrator(Caller(developer, hasAdministratorsCertificate: true)) { return nil }
    let names: [Principal] = rows.grants.keys.sorted().compactMap { grantee in
      [grantee, "\(grantee)developer", "\(grantee)person/developer"].lazy.compactMap { Principal($0) }.first
    }
    let usable: Principal? = names.first { name in
      name.kind == .person && rows.access.isAdministrator(Caller(name))
        && [name.description, name.supplier].allSatisfy { rows.revocations.names[$0] == nil }
    }
    guard let usable else {
      throw CommandFailure.badData(
        "the restored cluster has no administrator: restore with --administrator \(developer)")
    }
    return usable
  }
}
