import CQuartetTLS
import Glibc
package import QuartetBase

/// An X.509 certificate. Having one says nothing about whether it is valid: see ``TrustedRoots``.
package final class Certificate: @unchecked Sendable {
  // Sendable because it is never changed once it is signed.
  let pointer: OpaquePointer

  init(owning pointer: OpaquePointer) { self.pointer = pointer }

  convenience init(sharing pointer: OpaquePointer) {
    X509_up_ref(pointer)
    self.init(owning: pointer)
  }

  package convenience init?(der: [UInt8]) {
    guard let read = OpenSSL.reading(der, { d2i_X509_bio($0, nil) }) else { return nil }
    self.init(owning: read)
  }

  deinit { X509_free(pointer) }

  /// All certificates of a PEM file, at least one.
  package static func all(in path: String) throws(TLSError) -> [Certificate] {
    try all(in: try SmallFileContents(path))
  }

  static func all(in file: SmallFileContents) throws(TLSError) -> [Certificate] {
    var found: [Certificate] = []
    let isWhole = OpenSSL.reading(file.bytes) { source in
      while let next = PEM_read_bio_X509(source, nil, OpenSSL.noPassword, nil) {
        found.append(Certificate(owning: next))
      }
      return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE
    }
    guard isWhole else { throw TLSError("a certificate in '\(file.path)' is corrupt or truncated") }
    guard !found.isEmpty else { throw TLSError("'\(file.path)' holds no certificate in PEM form") }
    return found
  }

  /// Reads a certificate chain from a PEM file. The leaf certificate must come first, followed by its authorities.
  package static func chain(in file: SmallFileContents) throws(TLSError) -> [Certificate] {
    let chain = try all(in: file)
    if chain[0].isAuthority, let own = chain.first(where: { !$0.isAuthority }) {
      throw TLSError(
        "'\(file.path)' is in the wrong order: \(own.title) must come first, and the authority's certificate after it")
    }
    return chain
  }

  package var pem: [UInt8] { OpenSSL.written { PEM_write_bio_X509($0, pointer) } }
  package var der: [UInt8] { OpenSSL.written { i2d_X509_bio($0, pointer) } }

  /// The SHA-256 of the public key (SubjectPublicKeyInfo), which identifies the certificate in revocations.
  ///
  /// A hash of the whole certificate would be unsafe: its holder can turn an ECDSA signature into a second valid one,
  /// which changes that hash.
  package var keyHash: Digest { Digest(of: OpenSSL.written { i2d_X509_PUBKEY_bio($0, X509_get_X509_PUBKEY(pointer)) }) }

  package var validity: Validity {
    Validity(from: Self.time(X509_get0_notBefore(pointer)), until: Self.time(X509_get0_notAfter(pointer)))
  }

  package var isAuthority: Bool { X509_check_ca(pointer) != 0 }
  package var isRoot: Bool { isAuthority && X509_self_signed(pointer, 0) == 1 }

  package func isSigned(by issuer: Certificate) -> Bool {
    defer { ERR_clear_error() }
    return X509_verify(pointer, X509_get0_pubkey(issuer.pointer)) == 1
  }

  /// The holder's name. Nil unless the certificate has exactly one URI, and that URI is a valid ``TLSName``.
  package var name: TLSName? {
    let uris = uris
    return uris.count == 1 ? TLSName(uri: uris[0]) : nil
  }

  /// The URIs among the subject's alternative names.
  package var uris: [String] { alternativeNames(of: [GEN_URI]) }

  /// An authority's certificate has this second URI if the persons it certifies are cluster administrators.
  static let administratorsMark = "urn:quartet:administrators"
  package var certifiesAdministrators: Bool { uris.contains(Self.administratorsMark) }

  /// The IP addresses and DNS names among the subject's alternative names.
  package var addresses: [String] { alternativeNames(of: [GEN_IPADD, GEN_DNS]) }

  /// Whether a client that connects to this DNS name or IP address accepts the certificate's names.
  package func isValid(for host: String) -> Bool {
    defer { ERR_clear_error() }
    if IPNetwork.isAddress(host) { return X509_check_ip_asc(pointer, host, 0) == 1 }
    let name: String = host.hasSuffix(".") ? String(host.dropLast()) : host
    // Browsers and Go ignore the subject's common name, to which OpenSSL would fall back.
    let flags: Int32 = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT
    return X509_check_host(pointer, name, 0, UInt32(flags), nil) == 1
  }

  /// Whether the certificate has Certificate Transparency timestamps (RFC 6962), which only public CAs can get.
  var isFromPublicAuthority: Bool { X509_get_ext_by_NID(pointer, NID_ct_precert_scts, -1) >= 0 }

  /// The hosts to which an authority's name constraint limits URIs. Empty if it has no such limit.
  package var permittedHosts: [String] {
    guard let found = X509_get_ext_d2i(pointer, NID_name_constraints, nil, nil) else { return [] }
    let constraints = found.assumingMemoryBound(to: NAME_CONSTRAINTS.self)
    defer { NAME_CONSTRAINTS_free(constraints) }
    return OpenSSL.elements(of: constraints.pointee.permittedSubtrees).compactMap {
      Self.text(of: $0.assumingMemoryBound(to: GENERAL_SUBTREE.self).pointee.base, types: [GEN_URI])
    }
  }

  /// A description of the certificate for use in messages.
  package var title: String {
    if let name { return "the certificate of \(name)" }
    guard isAuthority else { return "the certificate" }
    return isRoot ? "the root certificate" : "the authority's certificate"
  }

  private func alternativeNames(of types: [Int32]) -> [String] {
    let names = OpaquePointer(X509_get_ext_d2i(pointer, NID_subject_alt_name, nil, nil))
    defer { GENERAL_NAMES_free(names) }
    return OpenSSL.elements(of: names).compactMap {
      Self.text(of: $0.assumingMemoryBound(to: GENERAL_NAME.self), types: types)
    }
  }

  private static func text(of name: UnsafePointer<GENERAL_NAME>, types: [Int32]) -> String? {
    var type: Int32 = 0
    guard let value = GENERAL_NAME_get0_value(name, &type), types.contains(type) else { return nil }
    let string = value.assumingMemoryBound(to: ASN1_STRING.self)
    let bytes = Array(UnsafeBufferPointer(start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string))))
    if type == GEN_IPADD { return bytes.count == 4 || bytes.count == 16 ? IPNetwork.text(of: bytes) : nil }
    // Replace unprintable bytes, because this text is untrusted and ends up in logs and terminals.
    return String(decoding: bytes.map { (0x21...0x7E).contains($0) ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
  }

  private static func time(_ time: UnsafePointer<ASN1_TIME>?) -> WallTime {
    var parts = tm()
    guard let time, ASN1_TIME_to_tm(time, &parts) == 1 else { return .zero }
    return WallTime(milliseconds: Int64(timegm(&parts)) * 1_000)
  }
}
