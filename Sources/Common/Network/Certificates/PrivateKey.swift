import CQuartetTLS

/// A private key with its public half.
package final class PrivateKey: @unchecked Sendable {
  // Sendable because it is never changed.
  let pointer: OpaquePointer

  /// Makes a new key on the curve P-256.
  package init() throws(TLSError) {
    OpenSSL.prepare()
    let context = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
    defer { EVP_PKEY_CTX_free(context) }
    var made: OpaquePointer?
    guard EVP_PKEY_keygen_init(context) == 1, EVP_PKEY_CTX_set_group_name(context, "P-256") == 1,
      EVP_PKEY_generate(context, &made) == 1, let made
    else { throw TLSError("cannot generate a key: \(OpenSSL.takeError())") }
    pointer = made
  }

  package convenience init(path: String) throws(TLSError) { try self.init(try SmallFileContents(path, isSecret: true)) }

  init(_ file: SmallFileContents) throws(TLSError) {
    guard let read = OpenSSL.reading(file.bytes, { PEM_read_bio_PrivateKey($0, nil, OpenSSL.noPassword, nil) }) else {
      throw TLSError("'\(file.path)' holds no private key in PEM form, or the key is password-protected")
    }
    pointer = read
  }

  deinit { EVP_PKEY_free(pointer) }

  package var pem: [UInt8] { OpenSSL.written { PEM_write_bio_PrivateKey($0, pointer, nil, nil, 0, nil, nil) } }

  package func belongs(to certificate: Certificate) -> Bool {
    defer { ERR_clear_error() }
    return X509_check_private_key(certificate.pointer, pointer) == 1
  }
}
