import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServe

@Suite("Tokens of an OpenID Connect provider")
struct ProviderTokenTests {
  @Test("Each token from an independent library gets its stated verdict")
  func verdicts() throws {
    let fixture = try Fixture()
    for verdict in try #require(fixture.file["cases"]?.members) {
      for token in try #require(verdict.value.members) {
        #expect(fixture.verdict(try #require(token.value.string)) == verdict.name, "\(token.name)")
      }
    }
    #expect(try fixture.roles(fixture.token()) == ["booking", "dispatch"])
  }

  @Test("No mutation of a token or session passes verification")
  func mutations() throws {
    let fixture = try Fixture()
    let originals = try [fixture.token(), fixture.token("RS256"), fixture.session(by: fixture.server())]
    var refusals: Set<String> = []
    for seed in ChosenSeeds.or(0..<2_000) {
      var random = SplitMix64(seed: seed)
      let token = try mutated(originals, &random)
      guard !originals.contains(token) else { continue }
      let refusal = #expect(throws: TokenRefusal.self, "seed \(seed)") { try fixture.signIn(token) }
      if let refusal { refusals.insert("\(refusal)") }
    }
    guard !ChosenSeeds.exist else { return }
    #expect(refusals.isSuperset(of: ["malformed", "algorithm", "issuer", "unknownKey", "signature"]))
  }

  /// The signature protects the claims from mutation, so these are signed afterwards, as by a compromised signer.
  @Test("A signed claim of any type gives no other roles")
  func oddClaims() throws {
    let fixture = try Fixture()
    let server = try fixture.server()
    for claim in Self.members {
      for value in try Self.oddValues() {
        let session = try fixture.forgedSession(by: server, [claim: value])
        #expect([nil, ["booking", "dispatch"]].contains(try? fixture.roles(session)))
      }
    }
  }

  @Test("A point off the curve, the exponent 1 and a published private key are not used")
  func unusableKeys() throws {
    let keys = try #require(try Fixture().file["keys"]?.array)
    for (index, member, value) in [(0, "x", keys[0]["y"]), (1, "e", "AQ"), (0, "d", "AQ"), (1, "n", "")] {
      var key = keys[index]
      key.setMember(member, to: value)
      let file: JSONValue = ["keys": [key]]
      #expect(throws: JSONWebKeySet.Unusable.self) { try JSONWebKeySet(parsing: file.serialized(), of: Fixture.issuer) }
    }
  }

  @Test("An account's principal is exact, and no supplier can have its label")
  func principals() throws {
    let names = ["https://a.example#x", "https://a.example#X", "https://a.example/#x"]
    let principals = try names.map { try #require(OpenIDAccount($0)).principal }
    #expect(Set(principals).count == 3)
    #expect(principals[0] == Principal("oidc.user/token/f5d2d21326ac5ff8061cdcbe000fe680"))
    #expect(Principal.label(ofSupplier: OpenIDAccount.label) != OpenIDAccount.label)
  }

  private static let members = [
    "alg", "typ", "kid", "x5c", "iss", "sub", "aud", "iat", "nbf", "exp", "auth_time", "amr", "roles", "name",
  ]

  private static func oddValues() throws -> [JSONValue] {
    let text =
      #"[null, true, -1, 1e999, 9223372036854775807, "", "\u0000", "RS256", "administrator", [], [""], [[1]], {}]"#
    return try #require(try JSONValue(parsing: text).array)
  }

  private func mutated(_ originals: [String], _ random: inout SplitMix64) throws -> String {
    func pick<Element>(_ list: [Element]) -> Element { list[random.below(list.count)] }
    func damaged(_ bytes: [UInt8]) -> [UInt8] {
      var bytes = bytes
      let index = random.below(bytes.count)
      switch random.below(4) {
      case 0: bytes.remove(at: index)
      case 1: bytes.insert(UInt8(random.below(256)), at: index)
      case 2: bytes.removeSubrange(index...)
      default: bytes[index] ^= 1 << random.below(8)
      }
      return bytes
    }
    var parts = pick(originals).split(separator: ".").map(String.init)
    let index = random.below(3)
    let decoded = try #require(Base64URL.decode(ArraySlice(parts[index].utf8)))
    switch random.below(index == 2 ? 3 : 4) {
    case 0: parts[index] = String(decoding: damaged(Array(parts[index].utf8)), as: UTF8.self)
    case 1: parts[index] = Base64URL.encode(damaged(decoded))
    case 2: parts[index] = String(pick(originals).split(separator: ".")[index])
    default:
      var json = try JSONValue(parsing: decoded)
      json.setMember(pick(Self.members), to: pick(try Self.oddValues()))
      parts[index] = Base64URL.encode(json.serialized())
    }
    return parts.joined(separator: ".")
  }
}
