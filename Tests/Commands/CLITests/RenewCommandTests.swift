import QuartetAdministration
import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetOperating
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetCLI

@Suite struct RenewCommandTests {
  private let directory: TemporaryDirectory
  private var pki: String { directory.path }
  private static let due = ["wales-1/node", "one/service", "two/service", "three/service"]

  init() async throws {
    directory = try TemporaryDirectory()
    try await cert("root --cluster encounters.example --out @")
    try await cert("authority a --root @")
    try await cert("node wales-1 --nation wales --authority @/a --address 10.1.3.2")
    for name in ["one", "two", "three"] { try await cert("service \(name) --authority @/a") }
    try await cert("service fresh --authority @/a")
    try await cert("person j.jones --authority @/a")
    for name in Self.due + ["j.jones/person"] { try age(name) }
  }

  /// Reissues a certificate as if only 35 of its 90 days were left.
  private func age(_ name: String) throws {
    let (old, issuer) = (try certificate(name), try CertificateFolder("\(pki)/a", stem: "authority").issuer().issuer)
    let made = try issuer.certificate(
      of: try #require(old.name), .holder(old), Validity(fromDay: -56, days: 35), addresses: old.addresses)
    try LocalFiles.replace("\(pki)/a/\(name).pem", with: made.pem + issuer.certificate.pem)
  }

  /// Runs `quartet cert` with the arguments in `line`, replacing `@` with the certificate directory.
  @discardableResult
  private func cert(_ line: String, ends exit: ExitCode = .ok, sourceLocation: SourceLocation = #_sourceLocation)
    async throws -> String
  {
    let result = try await run(words: ["cert"] + line.replacing("@", with: pki).split(separator: " ").map(String.init))
    #expect(result.exit == exit, "\(line): \(result.output)\(result.errors)", sourceLocation: sourceLocation)
    return result.output + result.errors
  }

  private func certificate(_ name: String) throws -> Certificate { try Certificate.all(in: "\(pki)/a/\(name).pem")[0] }

  private func daysLeft(_ name: String) throws -> Int {
    Int((try certificate(name).validity.until.milliseconds - Clock.wall().milliseconds + 3_600_000) / 86_400_000)
  }

  @Test("What is due is renewed with its key and addresses, to end on different days")
  func due() async throws {
    let (node, fresh) = (try certificate("wales-1/node"), try certificate("fresh/service"))
    try LocalFiles.remove("\(pki)/a/wales-1/node.key")
    #expect(try await cert("renew @/a --offline --plan").contains("Would renew 4 of 6"))
    #expect(try daysLeft("wales-1/node") == 35)

    #expect(try await cert("renew @/a @/a/ --offline").contains("Renewed 4."))
    let days = try Self.due.map(daysLeft)
    #expect(Set(days).count == 4 && days.allSatisfy((91...110).contains))
    #expect(try certificate("wales-1/node").keyHash == node.keyHash)
    #expect(try certificate("wales-1/node").addresses == ["10.1.3.2"] && certificate("fresh/service").pem == fresh.pem)
    try await cert("show @/a/one/service.pem")
    #expect(try await cert("renew @/a --offline").contains("Renewed none"))
  }

  @Test("People are renewed only by name")
  func people() async throws {
    #expect(try await cert("renew @/a --offline").contains("--person j.jones") && daysLeft("j.jones/person") == 35)
    try await cert("renew @/a --offline --person j.jonse", ends: .usage)
    try await cert("renew @/a --offline --person J.Jones")
    #expect(try daysLeft("j.jones/person") >= 90)
  }

  @Test("A broken file does not stop the others, and nothing of a former authority's key is signed")
  func failures() async throws {
    try LocalFiles.replace("\(pki)/a/one/service.pem", with: Array("nothing".utf8))
    try await cert("authority a --root @ --new-key")
    try await cert("service two --authority @/a")
    try age("two/service")
    let text = try await cert("renew @/a --offline", ends: .partly)
    #expect(text.contains("one/service.pem") && text.contains("not signed by the authority"))
    #expect(try daysLeft("two/service") >= 90 && daysLeft("three/service") == 35)
  }

  @Test("A certificate that is not due counts as revoked if its authority's former key is")
  func formerKey() async throws {
    let former = try certificate("authority").keyHash
    try await cert("authority a --root @ --new-key")
    try await cert("service two --authority @/a")
    let row = Value(RevokedRow(name: "a", by: "", at: "", reason: "").bytes)
    let rows = try ControlRows([
      KeyValue(key: ControlKey.revoked(former).key, value: row, createRevision: .zero, modRevision: .zero, version: 1)
    ])
    let plan = try RenewalPlan([CertificateFolder("\(pki)/a", stem: "authority")], people: [], rows: rows)
    #expect(plan.items.filter { $0.action != .exclude("it is revoked") }.map(\.name.name) == ["two"])
  }

  @Test("Offline, a holder that the master rules revoke is skipped, and damaged rules stop no renewal")
  func offlineRevocations() async throws {
    let node = ClusterFile.Node(
      name: "wales-1", nation: "wales", supplier: "A", pid: 0, client: "127.0.0.1:1", peer: "127.0.0.1:2",
      http: "127.0.0.1:3")
    try LocalFiles.replace("\(pki)/cluster.json", with: ClusterFile(nodes: [node]).bytes)
    let key: Digest = try certificate("one/service").keyHash
    let rules = try ApprovedRules().applying([.revoked(key, RevokedRow(name: "one", by: "", at: "", reason: ""))])
    try LocalFiles.replace("\(pki)/cluster.rules.json", with: rules.bytes)
    #expect(try await cert("renew @/a --offline --cluster @/cluster.json").contains("it is revoked"))
    #expect(try daysLeft("one/service") == 35 && daysLeft("two/service") >= 90)

    try LocalFiles.replace("\(pki)/cluster.rules.json", with: Array("damaged".utf8))
    #expect(try await cert("renew @/a --offline --cluster @/cluster.json").contains("are not skipped"))
    #expect(try daysLeft("one/service") >= 90)
  }

  @Test("A short life that somebody chose is not extended, but one that the authority cut short is")
  func shortLived() async throws {
    try await cert("service one --authority @/a --days 7")
    try await cert("authority a --root @ --days 30")
    try await cert("service two --authority @/a")
    try await cert("authority a --root @")
    try await cert("renew @/a --offline")
    #expect(try daysLeft("one/service") == 7 && daysLeft("two/service") >= 90)
  }

  @Test("Repeating a command keeps a key that has gone to its holder")
  func absentKeys() async throws {
    for (name, command) in [
      ("j.jones/person", "person j.jones --authority @/a"), ("authority", "authority a --root @"),
    ] {
      let before = try certificate(name)
      try LocalFiles.remove("\(pki)/a/\(name).key")
      try await cert(command)
      #expect(try certificate(name).keyHash == before.keyHash && certificate(name).pem != before.pem)
      #expect(!LocalFiles.exists("\(pki)/a/\(name).key"))
    }
    try await cert("show @/a/one/service.pem")
  }

  @Test("An authority that ends soon is named")
  func authority() async throws {
    try await cert("authority a --root @ --days 30")
    #expect(try await cert("renew @/a --offline", ends: .partly).contains("with 'quartet cert authority' first"))
    #expect(try daysLeft("one/service") == 35)
  }

  @Test("Without a cluster to ask, nothing is renewed")
  func noCluster() async throws {
    let result = try await run(words: ["cert", "renew", "\(pki)/a", "--cluster", "\(pki)/none.json"])
    #expect(try result.exit != .ok && result.errors.contains("--offline") && daysLeft("one/service") == 35)
  }
}
