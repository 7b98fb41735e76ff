import CQuartetTLS
import QuartetBase
import Testing

@testable import QuartetNetwork

@Suite struct TLSSessionTests {
  /// One end of a test connection: its TLS session, the bytes it has decrypted, and its error, if any.
  private final class End {
    let session: TLSSession
    var isEstablished = false
    var input = InputBuffer()
    var error: TLSError?

    init(_ options: TLSOptions, isServer: Bool) { session = TLSSession(options, isServer: isServer) }

    func take(_ bytes: [UInt8], inPiecesOf size: Int = .max) {
      var rest = bytes[...]
      repeat {
        guard error == nil else { return }
        rest.prefix(size).withUnsafeBytes { session.receive($0) }
        rest = rest.dropFirst(min(size, rest.count))
        do {
          if !isEstablished { isEstablished = try session.handshake() }
          if isEstablished { _ = try session.decrypt(into: &input) }
        } catch {
          self.error = error
        }
      } while !rest.isEmpty
    }

    func output(with plain: [UInt8] = []) throws -> [UInt8] {
      var bytes: [UInt8] = []
      try plain.withUnsafeBytes { try session.encrypt($0, into: &bytes) }
      session.takeOutput(into: &bytes)
      return bytes
    }
  }

  private let authority: TestAuthority
  init() throws { authority = try TestAuthority() }

  private func meet(
    _ client: TLSOptions, _ server: TLSOptions, pieces: Int = .max, prepare: (OpaquePointer) -> Void = { _ in }
  ) throws -> (client: End, server: End) {
    let (client, server) = (End(client, isServer: false), End(server, isServer: true))
    prepare(client.session.pointer)
    for _ in 0..<3 {
      client.take(try server.output(), inPiecesOf: pieces)
      server.take(try client.output(), inPiecesOf: pieces)
    }
    return (client, server)
  }

  private func expectRefusal(
    of client: TLSOptions, by server: TLSOptions? = nil, says: String, hears: String,
    sourceLocation: SourceLocation = #_sourceLocation
  ) throws {
    let ends = try meet(client, try server ?? authority.node())
    #expect(!ends.server.isEstablished, sourceLocation: sourceLocation)
    for (end, words) in [(ends.server, says), (ends.client, hears)] {
      let error = try #require(end.error, sourceLocation: sourceLocation)
      #expect(error.isRefusal && error.description.contains(words), "\(error)", sourceLocation: sourceLocation)
    }
  }

  @Test("Both sides learn who the other is and data arrives, however the bytes are cut", arguments: [1, 700, Int.max])
  func established(pieces: Int) throws {
    let (client, server) = try meet(authority.options(), authority.node(), pieces: pieces)
    #expect(client.session.identity?.name.uri == "spiffe://a.test/node/wales/wales-1")
    #expect(server.session.identity?.name.kind == .service)
    #expect(server.session.identity?.authorityHashes == [authority.issuer.certificate.keyHash])
    let message = (0..<40_000).map { UInt8($0 % 251) }
    let sent = try client.output(with: message)
    #expect(!sent.contains(message[..<16]))
    server.take(sent, inPiecesOf: pieces)
    #expect(server.input.take(server.input.count) == message)
  }

  @Test("A server names its roots, so that a client with several certificates can choose")
  func namesRoots() throws {
    let client = try meet(authority.options(), authority.node()).client
    let names = OpenSSL.elements(of: SSL_get0_peer_CA_list(client.session.pointer))
    let root = X509_get_subject_name(authority.root.certificate.pointer)
    #expect(names.map { X509_NAME_cmp(OpaquePointer($0), root) } == [0])
    withExtendedLifetime(client) {}
  }

  @Test("Wrong dates are refused, of the certificate and of its authority")
  func dates() throws {
    try expectRefusal(
      of: authority.options(Self.path, Validity(fromDay: -9, days: -1)), says: "expired", hears: "expired")
    let later = Validity(fromDay: 2, days: 9)
    try expectRefusal(of: authority.options(Self.path, later), says: "not valid before", hears: "not valid before")
    let early = try TestAuthority(root: authority.root, later)
    try expectRefusal(of: early.options(), says: "authority's certificate", hears: "authority's certificate")
  }
  private static let path = "service/booking"

  @Test("Another cluster is refused, under another root and under the same")
  func otherCluster() throws {
    for other in [try TestAuthority(), try TestAuthority("a.other", root: authority.root)] {
      try expectRefusal(of: other.options(trusting: authority.root), says: "another cluster", hears: "another cluster")
    }
  }

  @Test("An authority cannot issue another supplier's names, and one without a constraint can issue none")
  func otherSupplier() throws {
    let forged = try authority.options(names: ["URI:spiffe://b.test/service/booking"])
    try expectRefusal(of: forged, says: "not permitted to certify", hears: "not permitted to issue")
    var free = authority
    let unlimited = try CertificateIssuer.draft("no limits", .key(free.issuer.key), Validity(days: 9))
    try free.root.sign(unlimited, CertificateIssuer.signing(host: "a.test", depth: 0))
    for issuer in [CertificateIssuer(unlimited, key: free.issuer.key), free.root] {
      free.issuer = issuer
      try expectRefusal(of: free.options(), says: "is limited to a.test", hears: "not permitted to issue")
    }
  }

  @Test(
    "A certificate needs exactly one name of ours",
    arguments: [
      ["DNS:a.test"], ["URI:spiffe://a.test/service/x", "URI:spiffe://a.test/person/x"],
      ["URI:spiffe://a.test/king/x"], ["URI:spiffe://a.test:1/person/x"], ["URI:spiffe://a.test/node/france/x"],
      ["URI:spiffe://a.test/person/x/y"],
    ])
  func names(_ names: [String]) throws {
    try expectRefusal(of: authority.options(names: names), says: "exactly one URI", hears: "holder's kind, name")
  }

  @Test("A revoked key is refused, and so is everything below a revoked authority")
  func revoked() throws {
    let (client, server) = (try authority.options(), try authority.node())
    for certificate in client.credentials.context.chain {
      server.credentials.revoked = [certificate.keyHash]
      try expectRefusal(of: client, by: server, says: "is revoked", hears: "is revoked")
    }
  }

  @Test("A client talks to nodes alone")
  func serverKind() throws {
    let (client, server) = try meet(authority.options(), authority.options("person/x"))
    #expect(!client.isEstablished)
    #expect(client.error?.description.contains("not to a node") == true)
    #expect(server.error?.description.contains("holder's kind") == true)
  }

  @Test("A client without a certificate is accepted only where that is allowed", arguments: [false, true])
  func anonymous(isAllowed: Bool) throws {
    var options = try authority.node()
    options.allowsAnonymous = isAllowed
    let server = try meet(authority.options(), options) { SSL_certs_clear($0) }.server
    #expect(server.isEstablished == isAllowed)
    #expect(server.session.identity == nil)
    #expect(server.error?.description == (isAllowed ? nil : "the other side presented no certificate"))
  }

  @Test("TLS 1.2 is refused")
  func oldVersion() throws {
    let ends = try meet(authority.options(), authority.node()) {
      SSL_ctrl($0, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_2_VERSION), nil)
      SSL_ctrl($0, SSL_CTRL_SET_MAX_PROTO_VERSION, Int(TLS1_2_VERSION), nil)
    }
    #expect(ends.server.error?.description == "the other side does not speak TLS 1.3")
  }

  @Test("A record that was changed on its way is not delivered")
  func changedRecord() throws {
    let (client, server) = try meet(authority.options(), authority.node())
    var sent = try client.output(with: [1, 2, 3])
    sent[6] ^= 1
    server.take(sent)
    #expect(server.input.isEmpty)
    #expect(server.error?.isRefusal == false)
  }

  @Test("New keys are agreed on, but not without end")
  func keyUpdates() throws {
    let (client, server) = try meet(authority.options(), authority.node())
    for _ in 0..<100 {
      SSL_key_update(client.session.pointer, SSL_KEY_UPDATE_REQUESTED)
      server.take(try client.output(with: [1]))
    }
    #expect(server.input.count == 65)
    #expect(server.error?.description == "the other side sent too many TLS key updates")
  }
}
