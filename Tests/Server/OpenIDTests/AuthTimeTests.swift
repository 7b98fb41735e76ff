import QuartetBase
import Testing

@testable import QuartetServe

@Suite("A provider's token without auth_time")
struct AuthTimeTests {
  private static let strict: String = Fixture.text.replacing("require-auth-time = false", with: "")

  @Test("The default refuses the token, but keeps the sessions that have started")
  func refusal() throws {
    var fixture = try Fixture()
    let session = try fixture.session(by: fixture.server())
    #expect(try fixture.verdict(fixture.token()) == "accepted")
    try fixture.configure(Self.strict)
    #expect(throws: TokenRefusal.invalidClaim("auth_time")) { try fixture.roles(fixture.token()) }
    #expect(try fixture.verdict(fixture.token("a fresh sign-in")) == "accepted")
    #expect(fixture.verdict(session) == "accepted")
  }

  @Test("The warning outlasts good tokens and reloads, and ends with the session", arguments: [false, true])
  func warning(isStrict: Bool) throws {
    var fixture = try Fixture()
    if isStrict { try fixture.configure(Self.strict) }
    let verifier = try fixture.verifier()
    let end = try verifier.signIn(of: Array(fixture.token().utf8)).sessionEnd
    _ = try verifier.signIn(of: Array(fixture.token("a fresh sign-in").utf8))
    verifier.settings = fixture.settings
    let justBefore = WallTime(milliseconds: end.milliseconds - 1)
    #expect(warnings(of: verifier, at: justBefore).map { $0.contains("refused") } == [isStrict])
    #expect(warnings(of: verifier, at: end) == [])

    verifier.settings.issuers.removeFirst()
    #expect(warnings(of: verifier, at: justBefore) == [])
  }

  @Test("A token with the claim, a session and a token with a bad signature raise no warning")
  func noWarning() throws {
    let fixture = try Fixture()
    let verifier = try fixture.verifier()
    for token in try [fixture.token("a fresh sign-in"), fixture.session(by: fixture.server())] {
      _ = try verifier.signIn(of: Array(token.utf8))
    }
    #expect(throws: TokenRefusal.self) { try verifier.signIn(of: Array(fixture.token().utf8.dropLast(2))) }
    #expect(warnings(of: verifier, at: fixture.now) == [])
  }

  private func warnings(of verifier: OpenIDVerifier, at time: WallTime) -> [String] {
    verifier.warnings(given: nil, at: time).filter { $0.contains("auth_time") }
  }
}
