import CQuartetTLS
import QuartetBase

/// The certificate and key that an HTTPS server shows to its callers. They may come from any CA.
package struct WebCertificate: Sendable {
  /// A reason for which callers refuse a certificate.
  package struct Problem: Sendable, CustomStringConvertible {
    package enum Kind: Sendable {
      case dates
      case names
      case usage
      case key
      case chain
    }

    package let kind: Kind
    package let description: String
  }

  private let contents: SmallFileContents
  private let keyContents: SmallFileContents
  private let certificates: [Certificate]
  private let key: PrivateKey
  private let chain: WebChain
  private let roots: TrustedRoots?

  private var leaf: Certificate { certificates[0] }
  private var title: String { "the certificate in '\(contents.path)'" }

  /// Whether the chain leads to a root that this machine trusts. If not, an authority may be missing from it.
  package var isTrusted: Bool { chain.isTrusted }

  /// Loads the files. It throws only if they cannot be served at all; ``problems(for:)`` finds the rest.
  /// - Parameter roots: replaces this machine's roots.
  package init(certificate: String, key: String, roots: TrustedRoots? = nil) throws(TLSError) {
    try self.init(try SmallFileContents(certificate), try SmallFileContents(key, isSecret: true), roots: roots)
  }

  private init(_ contents: SmallFileContents, _ keyContents: SmallFileContents, roots: TrustedRoots?) throws(TLSError) {
    self.contents = contents
    self.keyContents = keyContents
    self.roots = roots
    certificates = try Certificate.chain(in: contents)
    key = try PrivateKey(keyContents)
    guard key.belongs(to: certificates[0]) else {
      throw TLSError("the key '\(keyContents.path)' does not belong to the certificate '\(contents.path)'")
    }
    chain = WebChain(certificates, roots: roots)
  }

  /// Returns a context that shows this certificate, and verifies callers' certificates against `roots`.
  package func context(trusting roots: TrustedRoots, acceptsTLS12: Bool = false) throws(TLSError) -> TLSContext {
    // Each certificate must be followed by its issuer's, whatever the order in the file.
    func place(_ one: Certificate) -> Int { chain.path.firstIndex { $0 === one } ?? .max }
    let ordered: [Certificate] = certificates.sorted { place($0) < place($1) }
    return try TLSContext(
      roots: roots, chain: ordered, key: key, web: TLSContext.Web(path: chain.path, acceptsTLS12: acceptsTLS12))
  }

  /// Returns the reasons for which callers would refuse this certificate now.
  /// - Parameter hosts: the certificate must be valid for one of these names or IP addresses, unless there are none.
  package func problems(for hosts: [String]) -> [Problem] {
    var problems: [Problem] = []
    func add(_ kind: Problem.Kind, _ text: String) { problems.append(Problem(kind: kind, description: text)) }
    if let dateProblem { add(.dates, dateProblem) }
    if let host = hosts.first, !hosts.contains(where: leaf.isValid(for:)) {
      let names: String = leaf.addresses.isEmpty ? "no subjectAltName" : leaf.addresses.joined(separator: ", ")
      add(.names, "\(title) names \(names), so callers that connect to \(host) refuse it")
    }
    // OpenSSL's purpose also accepts a key that may only encrypt, but every handshake here needs a signature.
    let maySign: Bool = X509_get_key_usage(leaf.pointer) & UInt32(KU_DIGITAL_SIGNATURE) != 0
    if !maySign || X509_check_purpose(leaf.pointer, X509_PURPOSE_SSL_SERVER, 0) != 1 {
      add(.usage, "\(title) needs the key usages digitalSignature and serverAuth")
    } else if let objection = chain.objection {
      add(.chain, "the chain in '\(contents.path)' is not valid: \(objection)")
    }
    // A file with other authorities was meant to hold the chain, and a public root never issues a leaf itself.
    if lacksIssuer, certificates.dropFirst().contains(where: \.isAuthority) || leaf.isFromPublicAuthority {
      add(.chain, missingIssuer)
    }
    do { try TrialHandshake.run(against: try context(trusting: TrustedRoots([]))) } catch { add(.key, "\(error)") }
    return problems
  }

  /// Reads the files again, and returns their certificate, or nil if they have not changed.
  /// - Throws: why callers that accept this certificate would refuse the new one.
  package func replacement(for hosts: [String]) throws(TLSError) -> WebCertificate? {
    let newContents = try SmallFileContents(contents.path)
    let newKey = try SmallFileContents(keyContents.path, isSecret: true)
    guard newContents != contents || newKey != keyContents else { return nil }
    let new = try WebCertificate(newContents, newKey, roots: roots)
    let newProblems: [Problem] = new.problems(for: hosts)
    // Every caller refuses an expired certificate, so any replacement with valid dates is better.
    if dateProblem != nil, new.dateProblem == nil { return new }
    // Callers evidently tolerate a problem that this certificate has too, as a proxy may tolerate another name. Such a
    // problem must not block renewals. Wrong dates are never tolerated.
    let tolerated: [Problem.Kind] = problems(for: hosts).map(\.kind).filter { $0 != .dates }
    if let problem = newProblems.first(where: { !tolerated.contains($0.kind) }) { throw TLSError("\(problem)") }
    if new.lacksIssuer, chain.path.dropFirst().contains(where: { !$0.isRoot && new.leaf.isSigned(by: $0) }) {
      throw TLSError(new.missingIssuer)
    }
    if isTrusted, !new.isTrusted {
      throw TLSError(
        "\(title) does not lead to a root that this machine trusts, unlike the previous one: append its "
          + "authorities' certificates, or restart the server to change to a private CA")
    }
    return new
  }

  private var dateProblem: String? {
    let now: WallTime = Clock.wall()
    return chain.path.compactMap { one in
      one.validity.problem(at: now).map { "\(one === leaf ? title : "\(one.title) in '\(contents.path)'") \($0)" }
    }.first
  }

  /// Whether the leaf's issuer is neither in the file nor among this machine's roots.
  private var lacksIssuer: Bool { !isTrusted && chain.path.count == 1 && X509_self_signed(leaf.pointer, 0) != 1 }

  private var missingIssuer: String {
    "'\(contents.path)' lacks the certificate of the authority that issued it: use the file with the full chain"
  }
}
