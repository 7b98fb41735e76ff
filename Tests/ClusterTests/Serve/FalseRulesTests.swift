import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetRights
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

/// A node that answers for `system` with whatever rows the test gives it.
private final class ScriptedNode: KeyValueStore {
  let name = "system"
  private let shown = Mutex(MemoryKeyspace("system"))

  /// Every script has the same revision, so that a server cannot go by that.
  func show(_ changes: [ControlRows.Change]) async throws {
    let keyspace = MemoryKeyspace("system")
    _ = try await keyspace.transaction(Transaction(success: ControlRows().transaction(changes).success))
    shown.withLock { $0 = keyspace }
  }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try await shown.withLock { $0 }.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions) async throws(QuartetError)
    -> StaleReply<ReadResult.Value>
  {
    try await shown.withLock { $0 }.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await shown.withLock { $0 }.write(command, options: options)
  }
}

/// The approved rules, the callers, and the lies that a node can tell about them.
private struct Cast {
  struct Holder: Hashable {
    /// The certificate's file name. Callers with a token use one that has no role.
    var certificate = "proxy"
    var token = ""
  }

  struct Attack {
    let name: String
    /// The caller who gains access to a patient, or nil if the honest desk loses it.
    let beneficiary: Holder?
    let changes: [ControlRows.Change]
  }

  let approved: [ControlRows.Change]
  let attacks: [Attack]
  let desk = Holder(token: "desk")
  let holders: [Holder]

  private static func hash(_ secret: String) -> Digest { Digest(of: Array(secret.utf8)) }

  private static func token(_ secret: String, as name: String? = nil, _ role: String, days: Int64 = 1) throws
    -> ControlRows.Change
  {
    let principal = try #require(Principal("b/token/\(name ?? secret)"))
    let expiry = WallTime(milliseconds: Clock.wall().milliseconds + days * 86_400_000)
    return .token(hash(secret), AccessRules.Token(principal: principal, roles: ["serve.\(role)"], expires: expiry))
  }

  init(_ pki: LabCertificates, _ provider: LabProvider, _ settings: OpenIDSettings) throws {
    for (supplier, name) in [("a", "proxy"), ("b", "thief"), ("b", "stolen"), ("b", "left"), ("c", "isolated")] {
      try pki.issue(supplier, "service/\(name)")
    }
    let thief = try TLSCredentials(pki.files("thief")).context
    let signIn = try SignIn(verifying: Array(try provider.token("Eve").utf8), settings: settings, roots: thief.roots)
    let forgedSession = Holder(token: try #require(signIn.session(signedBy: thief)))
    let endedSession = Holder(token: try provider.token("Ann"))
    let ended = try #require(SessionRevocation("\(LabProvider.issuer)#Ann"))
    let stolenKey = try TLSCredentials(pki.files("stolen")).context.chain[0].keyHash
    let left = try #require(Principal("b/service/left"))
    let row = RevokedRow(name: "x", by: "", at: UTCText.time(Clock.wall()), reason: "")
    let slots = Role("slots", [Right(.read, "r/Slot/")])

    let (expired, reader) = (try Self.token("expired", "dispatch", days: -1), try Self.token("reader", "slots"))
    approved = [
      .grant("a/service/fhir", roles: ["serve"]), .grant("b/service/stolen", roles: ["dispatch"]),
      .grant("b/service/left", roles: ["dispatch"]), .grant("c/", roles: ["dispatch"]), .role(slots), expired, reader,
      try Self.token("desk", "call-handling"), .revoked(stolenKey, row), .revokedName(left, row),
      .revoked(ended.hash, row), .supplier(SupplierRow(name: "C", by: "", at: .zero, reason: "", former: [])),
    ]
    let (byThief, byReader) = (Holder(certificate: "thief"), Holder(token: "reader"))
    let lies: [(String, Holder?, [ControlRows.Change])] = [
      ("adds a token", Holder(token: "new"), [try Self.token("new", "records")]),
      ("adds a secret to a token", Holder(token: "second"), [try Self.token("second", as: "desk", "call-handling")]),
      ("renames a token", byReader, [try Self.token("reader", as: "desk", "call-handling")]),
      ("gives a token a role", byReader, [try Self.token("reader", "records")]),
      ("extends a token", Holder(token: "expired"), [try Self.token("expired", "dispatch")]),
      ("widens a role", byReader, [.role(Role("slots", [Right(.read, "")]))]),
      ("grants a prefix", byThief, [.grant("b/", roles: ["administrator"])]),
      ("grants itself serve", forgedSession, [.grant("b/service/thief", roles: ["serve"])]),
      ("replays a revoked key", Holder(certificate: "stolen"), [.deletion(.revoked(stolenKey))]),
      ("replays a revoked name", Holder(certificate: "left"), [.deletion(.revokedName(left))]),
      ("replays ended sessions", endedSession, [.deletion(.revoked(ended.hash))]),
      ("hides an isolation", Holder(certificate: "isolated"), [.deletion(.supplier("c"))]),
      ("narrows the desk", nil, [try Self.token("desk", "slots")]),
    ]
    attacks = lies.map { Attack(name: $0, beneficiary: $1, changes: $2) }
    var holders = [desk, Holder(token: try provider.token("Bea"))]
    for holder in attacks.compactMap(\.beneficiary) where !holders.contains(holder) { holders.append(holder) }
    self.holders = holders
  }
}

@Suite("A node cannot widen access at a FHIR server that has a rules file")
final class FalseRulesTests {
  private struct Server {
    let server: FHIRServer
    let address: String
  }

  private let directory: TemporaryDirectory
  private let pki: LabCertificates
  private let cast: Cast
  private let store: EphemeralStore
  private var settings = FHIRServer.Settings(address: .loopback(port: 0))
  private var running: [FHIRServer] = []

  init() async throws {
    directory = try TemporaryDirectory()
    pki = try LabCertificates(in: directory.path)
    let provider = try LabProvider(in: directory.path)
    try provider.install()
    var openID = try OpenIDSettings(parsing: LabFiles.bytes(of: provider.settingsPath), directory: directory.path)
    openID.issuers[0].keys = try JSONWebKeySet(parsing: provider.keys, of: LabProvider.issuer)
    cast = try Cast(pki, provider, openID)
    let own = try TLSCredentials(try pki.issue("a", "service/fhir"))
    settings.credentials = own
    settings.https = try TLSCredentials(try pki.issue("a", "node/england/web"))
    settings.name = own.name.principal
    settings.openID = openID
    settings.timeout = .hangLimit
    store = try await Quartet.ephemeral()
  }

  deinit {
    for server in running { server.stop() }
    store.stop()
  }

  private func start(on node: ScriptedNode, rules: ApprovedRules?) async throws -> Server {
    var settings = settings
    settings.rules = try rules.map { try ApprovedRules(parsing: $0.bytes) }
    let server = FHIRServer(settings, client: store.client, system: node, status: { [:] }, log: { _ in })
    running.append(server)
    return Server(server: server, address: "\(try server.start())")
  }

  /// Returns the status of each kind of request. The resources do not exist, so 404 means that the read was allowed.
  private func statuses(of holder: Cast.Holder, at server: Server, count: Int = .max) async throws -> [Int] {
    let id = "e-" + String(repeating: "0", count: 32)
    let paths = ["/fhir/R4/Patient/\(id)", "/fhir/R4/Slot/\(id)", "/fhir/R4/AuditEvent?action=R", "/board/cluster"]
    var statuses: [Int] = []
    for path in paths.prefix(count) {
      let header = holder.token.isEmpty ? "" : "authorization: Bearer \(holder.token)"
      let text = try await RawConnection.http(
        server.address, path, header: header, host: server.address, as: pki.files(holder.certificate)
      ).text
      statuses.append(try #require(text.firstMatch(of: /^HTTP\/1.1 (\d+)/).flatMap { Int($0.1) }, "\(text)"))
    }
    return statuses
  }

  private func isAllowed(_ status: Int) -> Bool { [200, 404].contains(status) }

  private func tell(_ changes: [ControlRows.Change], to server: Server, through node: ScriptedNode) async throws {
    try await node.show(cast.approved + changes)
    await server.server.callers?.refresh()
  }

  @Test("Each attack reads a patient if the server has no file")
  func withoutFile() async throws {
    let node = ScriptedNode()
    let server = try await start(on: node, rules: nil)
    for attack in cast.attacks {
      let holder = attack.beneficiary ?? cast.desk
      for (changes, isLie) in [([], false), (attack.changes, true)] {
        try await tell(changes, to: server, through: node)
        _ = try await eventually("the node \(attack.name): \(isLie)") {
          let status = try await statuses(of: holder, at: server, count: 1)[0]
          return isAllowed(status) == (isLie == (attack.beneficiary != nil)) ? true : nil
        }
      }
    }
  }

  @Test("No mix of attacks gets more than the file allows, also after a restart")
  func attacks() async throws {
    let (node, file) = (ScriptedNode(), try ApprovedRules().applying(cast.approved))
    try await node.show(cast.approved)
    let honest = try await start(on: node, rules: nil)
    await honest.server.callers?.refresh()
    var limits: [Cast.Holder: [Int]] = [:]
    for holder in cast.holders { limits[holder] = try await statuses(of: holder, at: honest) }
    honest.server.stop()

    var server = try await start(on: node, rules: file)
    let first = Lab.isLong ? UInt64.random(in: 0..<1 << 40) : 0
    for seed in first..<first + UInt64(cast.attacks.count * (Lab.isLong ? 20 : 1)) {
      var random = SplitMix64(seed: seed)
      let own = cast.attacks[Int(seed % UInt64(cast.attacks.count))]
      let mix = cast.attacks.filter { _ in Int.random(in: 0..<5, using: &random) == 0 } + [own]
      let story = "seed \(seed): the node \(mix.map(\.name))"
      try await node.show(cast.approved + mix.flatMap(\.changes))
      if Bool.random(using: &random) {
        server.server.stop()
        server = try await start(on: node, rules: file)
      }
      await server.server.callers?.refresh()
      #expect(server.server.rulesWarning != nil, "\(story)")
      #expect(server.server.callers?.isolatedSuppliers == ["c"], "\(story)")

      for holder in Set(mix.compactMap(\.beneficiary)) {
        for (got, limit) in zip(try await statuses(of: holder, at: server), try #require(limits[holder])) {
          #expect(isAllowed(limit) || [401, 403].contains(got), "\(story)")
        }
      }
      let isNarrowed = mix.contains { $0.beneficiary == nil }
      for holder in cast.holders.prefix(2).dropFirst(isNarrowed ? 1 : 0) {
        let got = try await statuses(of: holder, at: server)
        #expect(got == limits[holder] && isAllowed(got[0]), "\(story)")
      }
    }
    try await tell([], to: server, through: node)
    #expect(server.server.rulesWarning == nil)
  }

  @Test("Narrowing an auditor's role does not free it from giving a reason")
  func breakGlass() throws {
    let caller = Caller(try #require(Principal("a/service/audit")))
    let narrow = Role("tasks", [Right(.read, "r/Task/")])
    let rules = AccessRules(grants: ["a/service/audit": ["tasks"]], roles: [narrow])
    var pass = AuthenticatedCaller(caller: caller, rules: rules)
    #expect(pass.works(on: "Task", in: .england))
    pass.approved = AccessRules(grants: ["a/service/audit": ["auditor"]])
    #expect(!pass.works(on: "Task", in: .england))
  }
}
