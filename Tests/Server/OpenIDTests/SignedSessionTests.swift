import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetNetwork
import Testing

@testable import QuartetCLI
@testable import QuartetServe

@Suite("Sessions that a FHIR server signs")
struct SignedSessionTests {
  @Test("A session needs neither the provider's token nor its keys, and lasts 12 hours whatever its signer says")
  func lifetime() throws {
    var fixture = try Fixture()
    let server = try fixture.server()
    let sessions = try [fixture.session(by: server), fixture.forgedSession(by: server, ["exp": 3_000_000_000])]
    fixture.settings.issuers[0].keys = JSONWebKeySet()
    fixture.now.milliseconds += 12 * 3_600_000 - 1
    #expect(sessions.map(fixture.verdict) == ["accepted", "accepted"])
    fixture.now.milliseconds += 1
    #expect(sessions.map(fixture.verdict) == ["expired", "expired"])
  }

  @Test(
    "A server applies its own settings",
    arguments: [
      ("org/K", "org/L", "issuer"), ("\"Dispatcher", "\"Nurse", "unmapped"), ("mfa,", "", "strength"),
      ("keys =", "session = 1h\nkeys =", "expired"), ("quartet", "other", "audience"),
    ])
  func ownSettings(old: String, new: String, verdict: String) throws {
    var fixture = try Fixture()
    let session = try fixture.session(by: fixture.server())
    fixture.now.milliseconds += 3_600_000
    try fixture.configure(Fixture.text.replacing(old, with: new))
    #expect(fixture.verdict(session) == verdict)
  }

  @Test("Only a provider's token from a fresh sign-in to Quartet starts a session")
  func starting() throws {
    let fixture = try Fixture()
    let tokens = try ["a fresh sign-in", "a remembered sign-in", "an access token"].map(fixture.token)
    let session = try fixture.session(by: fixture.server())
    #expect(try (tokens + [session]).map { try fixture.signIn($0).mayStartSession } == [true, false, false, false])
  }

  @Test("Only a valid certificate of this cluster with the role serve signs")
  func signers() throws {
    var fixture = try Fixture()
    func verdict(_ server: TLSContext) throws -> String { fixture.verdict(try fixture.session(by: server)) }
    #expect(try verdict(Fixture().server()) == "signature")
    #expect(try verdict(fixture.server("service/serve", Validity(from: .zero, until: fixture.now))) == "signer")
    fixture.rows["c/grant/a/service/desk"] = #"{"roles":["administrator","serve.serve"]}"#
    #expect(try verdict(fixture.server("service/desk")) == "signer")
    fixture.rows["c/grant/a/"] = #"{"roles":["serve"]}"#
    #expect(try verdict(fixture.server("service/desk")) == "accepted")
    #expect(try verdict(fixture.server("node/england/england-1")) == "signer")
    fixture.rows = [:]
    #expect(try verdict(fixture.server()) == "signer")
  }

  @Test("Revoking or isolating a server ends its sessions")
  func revokedSigner() throws {
    var fixture = try Fixture()
    let server = try fixture.server()
    let session = try fixture.session(by: server)
    for key in server.chain.map({ "c/revoked/\($0.keyHash)" }) + ["c/revoked-name/a/service/serve", "c/supplier/a"] {
      #expect(fixture.verdict(session) == "accepted")
      fixture.rows[key] = #"{"state":"isolated","name":"A","by":"","at_ms":1,"reason":""}"#
      #expect(fixture.verdict(session) == "signer", "\(key)")
      fixture.rows[key] = nil
    }
  }

  @Test("A revocation ends all that was acceptable before it, and nothing later", arguments: ["", "#Ab1"])
  func revokedPeople(subject: String) throws {
    var fixture = try Fixture()
    let server = try fixture.server()
    let earlier = try [fixture.token(), fixture.token("a clock that is ahead"), fixture.session(by: server)]
    for other in [Fixture.issuer + "#ab1", "https://second.example.org" + subject] { try fixture.revoke(other) }
    try fixture.revoke(Fixture.issuer + subject, secondsAgo: 31)
    #expect(Set(earlier.map(fixture.verdict)) == ["accepted"])
    #expect(try fixture.verdict(fixture.token("a remembered sign-in")) == "ended")
    try fixture.revoke(Fixture.issuer + subject)
    #expect(Set(earlier.map(fixture.verdict)) == ["ended"])
  }

  @Test("Old revocations of sessions are removed, but never one of a key")
  func pruning() throws {
    var fixture = try Fixture()
    try fixture.revoke(Fixture.issuer + "#recent", secondsAgo: 89 * 86_400)
    try fixture.revoke(Fixture.issuer, secondsAgo: 91 * 86_400)
    let old = SessionRevocation.issuer(Fixture.issuer).hash
    fixture.rows["c/revoked/\(Digest.zero)"] = fixture.rows["c/revoked/\(old)"]
    let removals = SessionRevocationCommands.removals(from: try fixture.metadata(), at: fixture.now)
    #expect(removals == [.deletion(.revoked(old))])
  }
}
