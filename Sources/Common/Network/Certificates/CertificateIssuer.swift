import CQuartetTLS
import QuartetBase

/// A root or intermediate certificate authority, with the private key that it signs certificates with.
package struct CertificateIssuer: Sendable {
  package let certificate: Certificate
  package let key: PrivateKey

  /// The source of a new certificate's public key.
  package enum PublicKeySource: Sendable {
    case key(PrivateKey)
    /// A certificate signing request. Only its public key, subject and key identifier are copied to the certificate.
    case request(SmallFileContents)
    /// An existing certificate to renew. Its public key and subject are reused, so its private key is not needed.
    case holder(Certificate)
  }

  typealias Extensions = [(id: Int32, value: String)]

  package init(_ certificate: Certificate, key: PrivateKey) {
    self.certificate = certificate
    self.key = key
  }

  /// Creates a cluster's self-signed root certificate, with a new key.
  package init(rootOf cluster: String, _ validity: Validity) throws(TLSError) {
    key = try PrivateKey()
    certificate = try Self.draft("root of \(cluster)", .key(key), validity)
    try sign(certificate, Self.signing(host: cluster, depth: 1))
  }

  /// The host in the issuer's URI: `CLUSTER` for a root, and `SUPPLIER.CLUSTER` for an authority.
  package var host: String? {
    certificate.uris.first.flatMap { $0.hasPrefix(TLSName.scheme) ? String($0.dropFirst(TLSName.scheme.count)) : nil }
  }

  /// Issues the certificate of an intermediate authority, which is constrained to URIs with the given `host`.
  /// - Parameters:
  ///   - permitting: further name constraints, as `DNS:example.net` or `IP:10.1.0.0/255.255.0.0`.
  ///   - previous: the certificate being renewed. Its name constraints are kept if `permitting` is empty. If the key is
  ///     unchanged, its key identifier and subject are kept too, unless a signing request supplies them.
  package func authority(
    of host: String, _ subject: PublicKeySource, _ validity: Validity, permitting: [String] = [],
    previous: Certificate? = nil, ofAdministrators: Bool = false
  ) throws(TLSError) -> Certificate {
    let made = try Self.draft("authority of \(host)", subject, bounded(validity))
    if let previous, previous.keyHash == made.keyHash {
      if !Self.has(NID_subject_key_identifier, made) {
        try Self.copyKeyIdentifier(from: X509_get0_extensions(previous.pointer), to: made)
      }
      if case .key = subject {
        let named = X509_set_subject_name(made.pointer, X509_get_subject_name(previous.pointer))
        try OpenSSL.require(named == 1, "cannot copy the subject from the previous certificate")
      }
    }
    var extensions = Self.signing(host: host, depth: 0, ofAdministrators: ofAdministrators)
    if permitting.isEmpty, let previous, previous.permittedHosts == [host] {
      let kept = X509_get_ext(previous.pointer, X509_get_ext_by_NID(previous.pointer, NID_name_constraints, -1))
      try OpenSSL.require(X509_add_ext(made.pointer, kept, -1) == 1, "the name constraints cannot be copied")
    } else {
      let subtrees = (["URI:\(host)"] + permitting).map { ",permitted;\($0)" }
      extensions.append((NID_name_constraints, "critical" + subtrees.joined()))
    }
    try sign(made, extensions)
    return made
  }

  /// Certifies a node, a service or a person.
  /// - Parameter addresses: IP addresses and DNS names, which HTTP clients compare with what they dialled.
  package func certificate(
    of name: TLSName, _ subject: PublicKeySource, _ validity: Validity, addresses: [String] = []
  ) throws(TLSError) -> Certificate {
    let others = addresses.map { IPNetwork.isAddress($0) ? "IP:\($0)" : "DNS:\($0)" }
    return try certificate(
      "\(name.kind) \(name.name)", names: ["URI:\(name.uri)"] + others, serves: name.kind == .node, subject, validity)
  }

  func certificate(
    _ title: String, names: [String], serves: Bool, _ subject: PublicKeySource, _ validity: Validity
  ) throws(TLSError) -> Certificate {
    let made = try Self.draft(title, subject, bounded(validity))
    let extensions: Extensions = [
      (NID_basic_constraints, "critical,CA:FALSE"), (NID_key_usage, "critical,digitalSignature"),
      (NID_ext_key_usage, serves ? "serverAuth,clientAuth" : "clientAuth"),
      (NID_subject_alt_name, names.joined(separator: ",")),
    ]
    try sign(made, extensions)
    return made
  }

  /// Caps the validity at the issuer's own expiry, after which the certificate could not be verified anyway.
  private func bounded(_ validity: Validity) -> Validity {
    let end = min(validity.until.milliseconds, certificate.validity.until.milliseconds)
    return Validity(from: validity.from, until: WallTime(milliseconds: end))
  }

  static func signing(host: String, depth: Int, ofAdministrators: Bool = false) -> Extensions {
    let mark = ofAdministrators ? ",URI:\(Certificate.administratorsMark)" : ""
    return [
      (NID_basic_constraints, "critical,CA:TRUE,pathlen:\(depth)"), (NID_key_usage, "critical,keyCertSign,cRLSign"),
      (NID_subject_alt_name, "URI:\(TLSName.scheme)\(host)\(mark)"),
    ]
  }

  /// Creates an unsigned certificate.
  /// - Parameter title: the common name. It must contain a space, or OpenSSL would check it as a DNS name.
  static func draft(_ title: String, _ subject: PublicKeySource, _ validity: Validity) throws(TLSError) -> Certificate {
    let made = Certificate(owning: OpenSSL.allocated(X509_new()))
    let serial = BN_new()
    defer { BN_free(serial) }
    try OpenSSL.require(
      X509_set_version(made.pointer, 2) == 1 && BN_rand(serial, 127, 0, 0) == 1
        && BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(made.pointer)) != nil, "cannot generate a serial number")
    let from = ASN1_TIME_set(X509_getm_notBefore(made.pointer), Int(validity.from.milliseconds / 1_000))
    let until = ASN1_TIME_set(X509_getm_notAfter(made.pointer), Int(validity.until.milliseconds / 1_000))
    try OpenSSL.require(from != nil && until != nil, "cannot set the certificate's validity period")
    switch subject {
    case .key(let key):
      // RFC 5280 limits a common name to 64 characters.
      let named = X509_NAME_add_entry_by_txt(
        X509_get_subject_name(made.pointer), "CN", V_ASN1_UTF8STRING, String(title.prefix(64)), -1, -1, 0)
      try OpenSSL.require(
        named == 1 && X509_set_pubkey(made.pointer, key.pointer) == 1,
        "cannot set the certificate's subject and public key")
    case .holder(let previous):
      let named = X509_set_subject_name(made.pointer, X509_get_subject_name(previous.pointer))
      let keyed = X509_set_pubkey(made.pointer, X509_get0_pubkey(previous.pointer))
      try OpenSSL.require(named == 1 && keyed == 1, "cannot set the certificate's subject and public key")
    case .request(let file):
      let request = OpenSSL.reading(file.bytes) { PEM_read_bio_X509_REQ($0, nil, OpenSSL.noPassword, nil) }
      defer { X509_REQ_free(request) }
      guard let request, let key = X509_REQ_get0_pubkey(request), X509_REQ_verify(request, key) == 1 else {
        throw TLSError("'\(file.path)' holds no signing request in PEM form with a valid signature")
      }
      let named = X509_set_subject_name(made.pointer, X509_REQ_get_subject_name(request))
      try OpenSSL.require(
        named == 1 && X509_set_pubkey(made.pointer, key) == 1,
        "cannot copy the subject and key from the signing request")
      let extensions = X509_REQ_get_extensions(request)
      defer { OPENSSL_sk_pop_free(extensions) { X509_EXTENSION_free(OpaquePointer($0)) } }
      try copyKeyIdentifier(from: extensions, to: made)
    }
    return made
  }

  /// Copies the subject key identifier, if there is one. Certificates refer to their authority by this identifier, so
  /// it must survive the authority's renewal (RFC 5280 §4.2.1.2).
  private static func copyKeyIdentifier(from extensions: OpaquePointer?, to made: Certificate) throws(TLSError) {
    guard let found = X509V3_get_d2i(extensions, NID_subject_key_identifier, nil, nil) else { return }
    defer { ASN1_OCTET_STRING_free(found.assumingMemoryBound(to: ASN1_OCTET_STRING.self)) }
    let added = X509_add1_ext_i2d(made.pointer, NID_subject_key_identifier, found, 0, 0)
    try OpenSSL.require(added == 1, "the key identifier cannot be copied")
  }

  private static func has(_ id: Int32, _ made: Certificate) -> Bool { X509_get_ext_by_NID(made.pointer, id, -1) >= 0 }

  func sign(_ made: Certificate, _ extensions: Extensions) throws(TLSError) {
    try OpenSSL.require(
      X509_set_issuer_name(made.pointer, X509_get_subject_name(certificate.pointer)) == 1,
      "cannot set the certificate's issuer")
    var context = X509V3_CTX()
    X509V3_set_ctx(&context, certificate.pointer, made.pointer, nil, nil, 0)
    let identifiers: Extensions = [
      (NID_subject_key_identifier, "hash"), (NID_authority_key_identifier, "keyid:always"),
    ]
    for (id, value) in extensions + identifiers where !Self.has(id, made) {
      let part = X509V3_EXT_conf_nid(nil, &context, id, value)
      defer { X509_EXTENSION_free(part) }
      try OpenSSL.require(
        part != nil && X509_add_ext(made.pointer, part, -1) == 1, "'\(value)' cannot be added to the certificate")
    }
    // Edwards curves take no separate digest (Ed25519(7)).
    let isEdwards = [NID_ED25519, NID_ED448].contains(EVP_PKEY_get_base_id(key.pointer))
    let digest = isEdwards ? nil : EVP_sha256()
    try OpenSSL.require(X509_sign(made.pointer, key.pointer, digest) > 0, "the certificate cannot be signed")
  }
}
