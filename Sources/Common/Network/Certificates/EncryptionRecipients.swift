import CQuartetTLS
package import QuartetBase

/// The certificates that files are encrypted to. The form is CMS with AES-256-GCM (RFC 5083), which `openssl cms` reads.
package struct EncryptionRecipients: Sendable {
  private var certificates: [Certificate] = []

  package init(paths: [String]) throws(TLSError) {
    for path in paths {
      let file = try SmallFileContents(path)
      guard (try? PrivateKey(file)) == nil else {
        throw TLSError(
          "'\(path)' holds a private key, which must not be stored on a node: keep only the certificate in this file")
      }
      for certificate in try Certificate.all(in: file) where !keyHashes.contains(certificate.keyHash) {
        guard Self.parameters(for: certificate) != nil else {
          throw TLSError("the certificate in '\(path)' must have an EC or RSA key")
        }
        certificates.append(certificate)
      }
    }
  }

  /// Encrypts to the public half of `key`, for a program that also decrypts the files it writes.
  package init(key: PrivateKey) throws(TLSError) {
    certificates = [try Self.makePair(key: key).certificate]
    guard Self.parameters(for: certificates[0]) != nil else { throw TLSError("the key must be an EC or RSA key") }
  }

  /// Creates a self-signed certificate for `key`, or for a new key if none is given.
  package static func makePair(key: PrivateKey? = nil) throws(TLSError) -> (key: PrivateKey, certificate: Certificate) {
    let key = if let key { key } else { try PrivateKey() }
    let now = Clock.wall()
    let validity = Validity(from: now, until: WallTime(milliseconds: now.milliseconds + 3_650 * 86_400_000))
    let certificate = try CertificateIssuer.draft("Quartet backups", .key(key), validity)
    try CertificateIssuer(certificate, key: key).sign(certificate, [])
    return (key, certificate)
  }

  package var keyHashes: [Digest] { certificates.map(\.keyHash) }

  /// Returns the options that override OpenSSL's defaults, which are SHA-1 and PKCS #1 v1.5 padding. Returns nil for an
  /// unsupported key type.
  private static func parameters(for certificate: Certificate) -> KeyValuePairs<String, String>? {
    switch X509_get0_pubkey(certificate.pointer).map({ EVP_PKEY_get_base_id($0) }) {
    case EVP_PKEY_EC: ["ecdh_kdf_md": "sha256"]
    case EVP_PKEY_RSA: ["rsa_padding_mode": "oaep", "rsa_oaep_md": "sha256"]
    default: nil
    }
  }

  package func encrypt(_ plain: [UInt8]) throws(TLSError) -> [UInt8] {
    let flags = UInt32(CMS_BINARY | CMS_PARTIAL | CMS_KEY_PARAM)
    let message = CMS_encrypt(nil, nil, EVP_aes_256_gcm(), flags)
    defer { CMS_ContentInfo_free(message) }
    try OpenSSL.require(message != nil, "encryption failed")
    for certificate in certificates {
      let context = CMS_add1_recipient_cert(message, certificate.pointer, flags).flatMap(
        CMS_RecipientInfo_get0_pkey_ctx)
      for (name, value) in Self.parameters(for: certificate) ?? [:] {
        try OpenSSL.require(
          context != nil && EVP_PKEY_CTX_ctrl_str(context, name, value) > 0, "cannot encrypt to a recipient's key")
      }
    }
    let failure = OpenSSL.reading(plain) {
      CMS_final(message, $0, nil, UInt32(CMS_BINARY)) == 1 ? nil : OpenSSL.takeError()
    }
    if let failure { throw TLSError("encryption failed: \(failure)") }
    return OpenSSL.written { i2d_CMS_bio($0, message) }
  }
}

extension PrivateKey {
  /// The SHA-256 of the public key. It equals ``Certificate/keyHash`` of any certificate for this key.
  package var keyHash: Digest { Digest(of: OpenSSL.written { i2d_PUBKEY_bio($0, pointer) }) }

  /// Decrypts a CMS message, or returns nil on failure. OpenSSL outputs plaintext before it has authenticated the whole
  /// message, so that output is discarded if authentication fails.
  package func decrypt(_ encrypted: [UInt8]) -> [UInt8]? {
    guard CMSCipherCheck.hasExpectedCipher(encrypted) else { return nil }
    let message = OpenSSL.reading(encrypted) { d2i_CMS_bio($0, nil) }
    defer {
      CMS_ContentInfo_free(message)
      ERR_clear_error()
    }
    var isWhole = false
    let plain = OpenSSL.written { target in
      isWhole = message != nil && CMS_decrypt(message, pointer, nil, nil, target, UInt32(CMS_BINARY)) == 1
      return 1
    }
    return isWhole ? plain : nil
  }
}
