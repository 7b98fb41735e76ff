import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetServe

/// A server's settings, certificates, metadata and clock, and the tokens of `tokens.py`.
struct Fixture {
  static let issuer = "https://id.example.org/K"
  static let text = """
    [[issuer]]
    url = "\(issuer)"
    audience = "quartet"
    keys = "first.jwks"
    strength-claim = "amr"
    strength = "mfa, 3"
    role-claim = "roles"
    require-auth-time = false
    [[issuer.map]]
    value = "Dispatcher"
    roles = "Dispatch, serve.booking"
    [[issuer.map]]
    value = "Typo"
    roles = "dispach"
    [[issuer]]
    url = "https://second.example.org"
    audience = "quartet"
    keys = "second.jwks"
    strength-claim = "acr"
    strength = "high"
    role-claim = "groups"
    require-auth-time = false
    """

  let file: JSONValue
  let roots: TrustedRoots
  let authority: CertificateIssuer
  var settings = OpenIDSettings()
  var rows = ["c/grant/a/service/serve": #"{"roles":["serve"]}"#]
  var now: WallTime

  private static let always = Validity(from: .zero, until: WallTime(milliseconds: 4_000_000_000_000))

  init() throws {
    file = try JSONValue(parsing: LocalFiles.contents(of: ProjectFiles.folder() + "/tokens.json"))
    now = WallTime(milliseconds: try #require(file["now"]?.int64) * 1_000)
    let (root, key) = (try CertificateIssuer(rootOf: "test.example", Self.always), try PrivateKey())
    roots = TrustedRoots([root.certificate])
    authority = CertificateIssuer(try root.authority(of: "a.test.example", .key(key), Self.always), key: key)
    try configure(Self.text)
  }

  mutating func configure(_ text: String) throws {
    settings = try OpenIDSettings(parsing: Array(text.utf8), directory: ".")
    settings.issuers[0].keys = try JSONWebKeySet(parsing: file.serialized(), of: Self.issuer)
  }

  func token(_ name: String = "ES256") throws -> String { try #require(file["cases"]?["accepted"]?[name]?.string) }

  func server(_ path: String = "service/serve", _ validity: Validity = always) throws -> TLSContext {
    let (name, key) = (try #require(TLSName(uri: "spiffe://a.test.example/\(path)")), try PrivateKey())
    let leaf = try authority.certificate(of: name, .key(key), validity)
    return try TLSContext(roots: roots, chain: [leaf, authority.certificate], key: key)
  }

  func verifier() throws -> OpenIDVerifier {
    let name = try #require(TLSName(uri: "spiffe://a.test.example/service/serve"))
    return OpenIDVerifier(settings, credentials: TLSCredentials(try server(), name: name))
  }

  func signIn(_ token: String) throws -> SignIn {
    try SignIn(verifying: Array(token.utf8), settings: settings, roots: roots)
  }

  func session(by server: TLSContext) throws -> String {
    try #require(try signIn(token()).session(signedBy: server))
  }

  /// Returns a session with claims of the signer's choice.
  func forgedSession(by server: TLSContext, _ changes: [String: JSONValue]) throws -> String {
    let genuine = try JSONWebToken(Array(session(by: server).utf8))
    var claims = genuine.claims
    for (name, value) in changes { claims.setMember(name, to: value) }
    let key = try #require(SignatureKey.privateKey(of: server))
    return try #require(JSONWebToken.text(header: genuine.header, claims: claims, signedBy: key))
  }

  mutating func revoke(_ name: String, secondsAgo: Int64 = 0) throws {
    let time = UTCText.time(milliseconds: now.milliseconds - secondsAgo * 1_000, showsFraction: true)
    let row = RevokedRow(name: RevokedRow.sessionsPrefix + name, by: "", at: time, reason: "")
    rows["c/revoked/\(try #require(SessionRevocation(name)).hash)"] = String(decoding: row.bytes, as: UTF8.self)
  }

  func metadata() throws -> ControlRows {
    try ControlRows(
      rows.map {
        KeyValue(key: Key($0), value: Value(Array($1.utf8)), createRevision: .zero, modRevision: .zero, version: 1)
      })
  }

  func roles(_ token: String) throws -> [String] { try signIn(token).roles(by: metadata(), at: now) }

  /// Returns `accepted`, or the name of the refusal's case.
  func verdict(_ token: String) -> String {
    do { _ = try roles(token) } catch { return String("\(error)".prefix { $0 != "(" }) }
    return "accepted"
  }
}
