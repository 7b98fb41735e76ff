import Glibc
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetCLI

@Suite struct CertCommandTests {
  private let directory: TemporaryDirectory
  private var pki: String { directory.path }
  private var node: TLSFiles { TLSFiles(certificate: "\(pki)/a/wales-1/node.pem") }
  private static let makeNode = "node wales-1 --nation wales --authority @/a"

  init() async throws {
    directory = try TemporaryDirectory()
    try await cert("root --cluster encounters.example --out @")
    try await cert("authority A --root @ --ip 10.1.0.0/17,fd00::/8 --dns a.example")
    try await cert(Self.makeNode + " --address 10.1.3.2,fd00::1,one.a.example")
  }

  /// Splits a command line into arguments, replacing `@` with the certificate directory.
  private func words(_ line: String) -> [String] {
    line.replacing("@", with: pki).split(separator: " ").map(String.init)
  }

  @discardableResult
  private func cert(_ line: String, ends exit: ExitCode = .ok, sourceLocation: SourceLocation = #_sourceLocation)
    async throws -> String
  {
    let result = try await run(words: ["cert"] + words(line))
    #expect(result.exit == exit, "\(line): \(result.output)\(result.errors)", sourceLocation: sourceLocation)
    return result.output + result.errors
  }

  @Test("A key in place of a certificate, or the reverse, or a name in place of a directory, is named as such")
  func swappedFiles() async throws {
    let asCertificate = #expect(throws: TLSError.self) { try TLSCredentials(TLSFiles(certificate: node.key)) }
    #expect(asCertificate?.description.contains("only a private key") == true)
    let asKey = #expect(throws: TLSError.self) { try PrivateKey(path: node.certificate) }
    #expect(asKey?.description.contains("only a public one") == true)
    #expect(try await cert("service booking --authority a", ends: .badData).contains("give the directory"))
  }

  private func openssl(_ line: String) throws -> Bool {
    let pid = try ChildProcess.spawn("/usr/bin/openssl", words(line), log: "\(pki)/openssl.log", isDetached: false)
    var status: Int32 = -1
    while waitpid(pid, &status, 0) < 0, errno == EINTR {}
    return status == 0
  }

  private func issueNode(_ validity: Validity) throws {
    let issuer = try CertificateFolder("\(pki)/a", stem: "authority").issuer().issuer
    let name = try #require(try Certificate.all(in: node.certificate)[0].name)
    let made = try issuer.certificate(of: name, .key(try PrivateKey(path: node.key)), validity)
    try LocalFiles.replace(node.certificate, with: made.pem + issuer.certificate.pem)
  }

  private func join(_ files: String..., as name: String) throws {
    try LocalFiles.replace("\(pki)/\(name)", with: try files.flatMap { try LocalFiles.contents(of: "\(pki)/\($0)") })
  }

  @Test("openssl accepts what is made, computes the same hash, and its signing request is certified")
  func withOpenSSL() async throws {
    guard LocalFiles.exists("/usr/bin/openssl") else {
      throw Missing("openssl", remedy: "apt-get install openssl")
    }
    try await cert("person j.jones --authority @/a")
    let verify = "verify -x509_strict -CAfile @/root.pem -untrusted @/a/authority.pem"
    #expect(try openssl("\(verify) -purpose sslserver -verify_ip 10.1.3.2 \(node.certificate)"))
    #expect(try openssl("\(verify) -purpose sslclient @/a/j.jones/person.pem"))
    #expect(try !openssl("\(verify) -purpose sslserver @/a/j.jones/person.pem"))
    #expect(try openssl("pkey -in \(node.key) -pubout -outform der -out @/key.der"))
    let hash = Digest(of: try LocalFiles.contents(of: "\(pki)/key.der"))
    #expect(try await cert("show \(node.certificate)").contains("\(hash)"))

    #expect(try openssl("req -newkey ec -pkeyopt group:P-384 -nodes -subj /O=B -keyout @/b.key -out @/b.csr"))
    try await cert("authority b --root @ --request @/b.csr")
    try LocalFiles.moveWithoutOverwriting("\(pki)/b.key", to: "\(pki)/b/authority.key")
    try await cert("service booking --authority @/b")
    #expect(try openssl("verify -x509_strict -CAfile @/root.pem -untrusted @/b/authority.pem @/b/booking/service.pem"))
  }

  @Test(
    "A supplier's own authority keeps its key identifier, also when it is renewed, and can sign",
    arguments: ["ec -pkeyopt group:P-256", "ed25519"])
  func existingAuthority(algorithm: String) async throws {
    guard LocalFiles.exists("/usr/bin/openssl") else {
      throw Missing("openssl", remedy: "apt-get install openssl")
    }
    let (subject, identifier) = ("-subj /O=B", "-addext subjectKeyIdentifier=0102030405")
    #expect(
      try openssl("req -x509 -newkey \(algorithm) -nodes \(subject) \(identifier) -keyout @/b.key -out @/own.pem"))
    #expect(try openssl("req -new -key @/b.key \(subject) \(identifier) -out @/named.csr"))
    #expect(try openssl("req -new -key @/b.key \(subject) -out @/plain.csr"))
    let extensions = [
      "subjectAltName=URI:spiffe://b.encounters.example/service/x", "extendedKeyUsage=clientAuth",
      "basicConstraints=CA:FALSE",
    ].map { "-addext \($0)" }.joined(separator: " ")
    #expect(
      try openssl("req -x509 -CA @/own.pem -CAkey @/b.key -key \(node.key) -subj /O=X \(extensions) -out @/x.pem"))
    for (request, exit) in [("plain", ExitCode.no), ("named", .ok), ("plain", .ok)] {
      try await cert("authority b --root @ --request @/\(request).csr")
      try join("x.pem", "b/authority.pem", as: "chain.pem")
      #expect(try await cert("show @/chain.pem", ends: exit).contains("key identifier") == (exit == .no))
    }
    try LocalFiles.moveWithoutOverwriting("\(pki)/b.key", to: "\(pki)/b/authority.key")
    try await cert("authority b --root @")
    try join("x.pem", "b/authority.pem", as: "chain.pem")
    try await cert("show @/chain.pem")
    try await cert("service booking --authority @/b")
  }

  @Test(
    "Below an authority with a new key, a renewal makes a new key, once",
    arguments: [makeNode, "service booking --authority @/a", "person j.jones --authority @/a"])
  func returningSupplier(command: String) async throws {
    func key() async throws -> JSONValue? {
      try JSONValue(parsing: Array(await cert(command + " --json").utf8))["key_sha256"]
    }
    let stolen = try await key()
    try await cert("authority a --root @")
    #expect(try await key() == stolen)
    try await cert("authority a --root @ --new-key")
    #expect(try await cert(command).contains("Copy the key"))
    let fresh = try await key()
    #expect(fresh != stolen)
    #expect(try await key() == fresh)
  }

  @Test("A key that the administrator has put in the place of the old one is certified and stays")
  func ownKey() async throws {
    let key = try PrivateKey().pem
    try LocalFiles.replace(node.key, with: key, mode: 0o600)
    try await cert(Self.makeNode)
    #expect(try LocalFiles.contents(of: node.key) == key)
  }

  @Test(
    "A new name that Java cannot use is refused",
    arguments: ["nhs_111.example", "encounters.nhs.111", "nhs.111uk", "-a.example", "a-.example", "111"].map {
      "root --out @/new --cluster=\($0)"
    } + ["big_corp", "a-", "a."].map { "authority \($0) --root @ --out @/new" })
  func improperNames(command: String) async throws {
    #expect(try await cert(command, ends: .usage).contains("not a valid domain name"))
    #expect(!LocalFiles.exists("\(pki)/new"))
  }

  @Test("A cluster that has such names renews, grows and is accepted as before")
  func existingImproperNames() async throws {
    try await cert("root --cluster nhs_111.4u --out @/old --any-name")
    for option in ["--any-name", "", "--new-key"] {
      try await cert("authority big_corp --root @/old \(option)")
      try await cert("node n --nation wales --authority @/old/big_corp")
    }
    try await cert("authority 3m --root @/old")
    try await cert("service booking --authority @/old/big_corp")
    try await cert("show @/old/big_corp/n/node.pem")
  }

  @Test("A network's host bits are cleared")
  func networks() {
    #expect(IPNetwork("127.0.0.1/8")?.constraint == "IP:127.0.0.0/255.0.0.0")
    #expect(IPNetwork("10.1.255.3/17")?.constraint == "IP:10.1.128.0/255.255.128.0")
    #expect(IPNetwork("10.1.2.3/32")?.constraint == "IP:10.1.2.3/255.255.255.255")
    #expect(IPNetwork("fd12:3456::1/20")?.constraint == "IP:fd12:3000::/ffff:f000::")
    #expect(["localhost/8", "10.0.0.0", "10.0.0.0//8", "::/129", "10.0.0.0/-1"].allSatisfy { IPNetwork($0) == nil })
  }

  @Test("Where certificates are in the wrong place, the message says where they belong")
  func wrongPlaces() async throws {
    try join("a/authority.pem", "a/wales-1/node.pem", as: "reversed.pem")
    let shown = try await cert("show @/reversed.pem --tls-key \(node.key)", ends: .no)
    #expect(shown.contains("node wales-1 (wales, supplier a) must come first") && !shown.contains("does not belong"))
    // The file's first certificate is the authority's, so accepting the file would revoke the whole supplier.
    #expect(try await cert("revoke @/reversed.pem --reason lost", ends: .badData).contains("must come first"))
    let error = #expect(throws: TLSError.self) {
      try TLSCredentials(TLSFiles(certificate: "\(pki)/reversed.pem", key: node.key))
    }
    #expect(error?.description.contains("must come first") == true)
    try join("a/authority.pem", "root.pem", as: "roots.pem")
    #expect(try await cert("show \(node.certificate) --tls-root @/roots.pem", ends: .no).contains("only roots"))
  }

  @Test("Only an authority made for administrators certifies them, also after its renewal")
  func administrators() async throws {
    #expect(try await cert("person engineer --authority @/a").contains("cannot administer"))
    try await cert("authority health --root @ --administrators")
    try await cert("authority health --root @")
    let made = try JSONValue(parsing: Array(await cert("person on-call --authority @/health --json").utf8))
    #expect(made["administrator"] == true)
  }

  @Test("A renewal keeps key and addresses; a new key leaves the old one in a file")
  func renewal() async throws {
    let key = try LocalFiles.contents(of: node.key)
    let renewed = try JSONValue(parsing: Array(await cert(Self.makeNode + " --days 9999 --json").utf8))
    #expect(renewed["new_key"] == false)
    #expect(renewed["addresses"] == ["10.1.3.2", "fd00::1", "one.a.example"])
    #expect(try LocalFiles.contents(of: node.key) == key)
    let chain = try Certificate.all(in: node.certificate)
    #expect(chain[0].validity.until == chain[1].validity.until)

    let changed = try JSONValue(parsing: Array(await cert(Self.makeNode + " --new-key --json").utf8))
    let old = TLSFiles(certificate: try #require(changed["replaced"]?.string))
    #expect(try LocalFiles.contents(of: old.key) == key)
    #expect(changed["key_sha256"] != renewed["key_sha256"])
    for path in [node.key, old.key, "\(pki)/root.key", "\(pki)/a/authority.key"] {
      var status = stat()
      #expect(stat(path, &status) == 0)
      #expect(status.st_mode & 0o777 == 0o600)
    }
  }

  @Test("What would replace another certificate or break its authority's limits is refused, and nothing is written")
  func refusals() async throws {
    try await cert("authority a --root @")
    let paths = [node.certificate, node.key, "\(pki)/root.key"]
    let before = try paths.map { try LocalFiles.contents(of: $0) }
    try await cert("root --cluster other.example --out @", ends: .notApplied)
    try await cert("node wales-1 --nation england --authority @/a", ends: .notApplied)
    #expect(
      try await cert(Self.makeNode + " --address 10.1.128.1", ends: .notApplied).contains("not permitted to certify"))
    try await cert(Self.makeNode + " --address b.example --new-key", ends: .notApplied)
    try await cert(Self.makeNode + " --address URI:x", ends: .usage)
    try await cert("person ../x --authority @/a", ends: .usage)
    try await cert("node wales-2 --authority @/a", ends: .usage)
    try await cert("authority c --root @ --ip 10.0.0.0/33", ends: .usage)
    try await cert("authority c --root @ --request @/root.pem", ends: .badData)
    try await cert("service x --authority @/none", ends: .badData)
    #expect(try paths.map { try LocalFiles.contents(of: $0) } == before)
  }

  @Test("'show' says in words what is wrong")
  func show() async throws {
    let show = "show \(node.certificate)"
    try await cert("show @/root.pem")
    try await cert("show @/a/authority.pem")
    #expect(try await !cert(show).contains("Warning"))
    try await cert(Self.makeNode + " --days 7")
    #expect(try await !cert(show).contains("Warning"))
    try issueNode(Validity(fromDay: -70, days: 20))
    #expect(try await cert(show).contains("expires in 19 days"))
    try issueNode(Validity(fromDay: -5, days: 2))
    #expect(try await cert(show).contains("expires in 1 day"))
    try await cert("root --cluster other.example --out @/other")
    #expect(try await cert("\(show) --tls-root @/other/root.pem", ends: .no).contains("another cluster"))
    #expect(try await cert("\(show) --tls-key @/root.key", ends: .no).contains("does not belong"))
    for mode: mode_t in [0o440, 0o640] {
      chmod(node.key, mode)
      try await cert(show)
    }
    for mode: mode_t in [0o660, 0o604, 0o602] {
      chmod(node.key, mode)
      #expect(try await cert(show, ends: .no).contains("chmod 600"))
    }
    #expect(try await cert("show \(node.key)", ends: .badData).contains("no certificate"))
  }

  @Test("Renewed files are taken up; files that are cut off or of another name leave the old ones in force")
  func reload() async throws {
    let credentials = try TLSCredentials(node)
    #expect(try !credentials.reload())
    try await cert(Self.makeNode + " --new-key")
    #expect(try credentials.reload())
    let hash = try Certificate.all(in: node.certificate)[0].keyHash
    try LocalFiles.replace(node.certificate, with: try LocalFiles.contents(of: node.certificate).dropLast(100))
    #expect(#expect(throws: TLSError.self) { try credentials.reload() }?.description.contains("truncated") == true)
    try LocalFiles.remove("\(pki)/a/wales-1")
    try await cert("node wales-2 --nation wales --authority @/a --out @/a/wales-1")
    #expect(#expect(throws: TLSError.self) { try credentials.reload() }?.description.contains("wales-2") == true)
    #expect(credentials.context.chain[0].keyHash == hash)
  }

  @Test("A node keeps a working certificate if the new one drops the address of its HTTP clients")
  func reloadWithoutAddress() async throws {
    let credentials = try TLSCredentials(node)
    try await cert(Self.makeNode + " --address one.a.example")
    let refusal = #expect(throws: TLSError.self) { try credentials.reload(reachedAt: "10.1.3.2") }
    #expect(refusal?.description.contains("does not name 10.1.3.2") == true)
    // The old certificate does not name this address either.
    #expect(try credentials.reload(reachedAt: "10.1.3.3"))
  }

  @Test("Settings are checked with the certificate that they name, and nothing is started")
  func checkedSettings() async throws {
    try await cert(Self.makeNode)
    func check(as name: String) async throws -> ExitCode {
      let text = """
        name = "\(name)"
        nation = "wales"
        supplier = "A"
        data = "\(pki)/data"
        [tls]
        root = "\(node.root)"
        certificate = "\(node.certificate)"
        key = "\(node.key)"
        """
      try LocalFiles.replace("\(pki)/node.conf", with: Array(text.utf8))
      return try await run("node", "--config", "\(pki)/node.conf", "--check").exit
    }
    #expect(try await [check(as: "wales-1"), check(as: "wales-2")] == [.ok, .badData])
    #expect(!LocalFiles.exists("\(pki)/data"))
  }

  @Test("A node does not start with a part of [tls]")
  func partialSettings() async throws {
    let text = "name = \"wales-1\"\nnation = \"wales\"\nsupplier = \"A\"\ndata = \"d\"\n[tls]\nkey = \"k\"\n"
    try LocalFiles.replace("\(pki)/node.conf", with: Array(text.utf8))
    let result = try await run("node", "--config", "\(pki)/node.conf")
    #expect(result.exit == .badData)
    #expect(result.errors.contains("add root and certificate"))
  }
}
