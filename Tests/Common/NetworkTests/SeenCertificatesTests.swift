import QuartetBase
import QuartetNetwork
import Testing

@Suite("The certificates that a server has seen")
struct SeenCertificatesTests {
  private let seen: SeenCertificates = SeenCertificates()

  private func day(_ number: Int) -> WallTime { WallTime(milliseconds: Int64(number) * 86_400_000) }

  /// Records a handshake by `name` with a 90-day certificate that expires on day `until`.
  private func show(_ name: String, until: Int, authorityUntil: Int = 700) throws {
    let parts = name.split(separator: "/", maxSplits: 1)
    let chain = [(until - 90, until), (0, authorityUntil), (0, 3_650)].map { from, until in
      TLSIdentity.CertificateSummary(keyHash: .zero, validity: Validity(from: day(from), until: day(until)))
    }
    var identity = TLSIdentity(
      name: try #require(TLSName(uri: "spiffe://\(parts[0]).test/\(parts[1])")), keyHash: Digest(of: Array(name.utf8)),
      authorityHashes: [.zero], expires: day(min(until, authorityUntil)), isAdministrator: false)
    identity.chain = chain
    seen.note(identity, at: day(50))
  }

  private func warnings(on number: Int, _ revocations: Revocations = Revocations()) -> [String] {
    seen.callers(at: day(number), revocations: revocations).compactMap { $0.warning(at: day(number)) }
  }

  @Test("A caller warns in its last 30 days, until it shows a renewed certificate")
  func renewal() throws {
    try show("a/service/fhir", until: 100)
    try show("a/node/wales/wales-1", until: 100)
    #expect(warnings(on: 70).isEmpty)
    #expect(warnings(on: 71) == ["the certificate of a/service/fhir expires in 29 days, at 1970-04-11T00:00:00Z"])
    try show("a/service/fhir", until: 161)
    #expect(warnings(on: 71).isEmpty)
  }

  @Test("An authority that ends before the certificate is named")
  func authority() throws {
    try show("a/service/fhir", until: 140, authorityUntil: 100)
    #expect(warnings(on: 80).first?.hasPrefix("the authority of a/service/fhir expires in 20 days") == true)
  }

  @Test("Revoked and isolated holders do not warn")
  func revoked() throws {
    try show("a/service/fhir", until: 100)
    let byKey = Revocations(keys: [Digest(of: Array("a/service/fhir".utf8))])
    for revocations in [byKey, Revocations(names: ["a/service/fhir": []]), Revocations(names: ["a": []])] {
      #expect(warnings(on: 90, revocations).isEmpty)
    }
    #expect(warnings(on: 90, Revocations(names: ["b": []])).count == 1)
  }

  @Test("A week after its expiry, only a holder that is still connected warns")
  func gone() throws {
    try show("a/service/fhir", until: 100)
    try show("a/person/leaver", until: 100)
    #expect(warnings(on: 107).count == 2)
    seen.noteConnected([try #require(Principal("a/service/fhir"))], at: day(108))
    #expect(warnings(on: 108) == ["the certificate of a/service/fhir expired at 1970-04-11T00:00:00Z"])
  }

  @Test("A supplier with many names displaces only its own of that kind, the last to expire first")
  func manyNames() throws {
    try show("a/person/one", until: 500)
    try show("b/service/one", until: 500)
    for number in (0..<300).reversed() { try show("b/person/p\(number)", until: 100 + number) }
    let names = seen.holders.map(\.name)
    #expect(names == (0..<SeenCertificates.holdersMax).map { "b/person/p\($0)" } + ["a/person/one", "b/service/one"])
    #expect(seen.overflowed == ["b/person/"])
  }

  @Test("Something short-lived is young until the last third of its lifetime")
  func shortLived() {
    let short = Validity(from: day(0), until: day(9))
    #expect(short.isShortAndYoung(at: day(5)) && !short.isShortAndYoung(at: day(7)))
    #expect(!Validity(from: day(0), until: day(90)).isShortAndYoung(at: day(5)))
  }

  @Test("A token from an issuer whose clock is ahead does not warn")
  func issuerAhead() {
    #expect(Validity(issued: day(6), expires: day(96), at: day(5)).warning(at: day(5)) == nil)
  }
}
