import CQuartetOpenSSL

/// OpenSSL's AES-256-SIV (RFC 5297). It is deterministic: it takes no nonce, so equal inputs give equal ciphertexts.
package struct SIVCipher: Sendable {
  package static let keyBytes: Int = 64
  private static let tagBytes: Int = 16
  /// Initialises OpenSSL without its exit handler, which would free its tables while other threads may still use TLS.
  /// The option only takes effect on the first use of OpenSSL.
  package static let isPrepared: Bool = OPENSSL_init_crypto(UInt64(OPENSSL_INIT_NO_ATEXIT), nil) == 1
  /// The cipher's implementation, or nil if OpenSSL's configuration lacks it. OpenSSL allows threads to share it.
  nonisolated(unsafe) private static let algorithm: OpaquePointer? =
    isPrepared ? EVP_CIPHER_fetch(nil, "AES-256-SIV", nil) : nil

  /// A context with the key set, for one direction. OpenSSL uses an SIV context for one message only, but copying one
  /// takes half as long as setting the key again. It is never changed, so threads may copy it at the same time.
  private final class KeyedContext: @unchecked Sendable {
    private let context: OpaquePointer? = EVP_CIPHER_CTX_new()

    init?(key: [UInt8], encrypts: Bool) {
      guard let algorithm = SIVCipher.algorithm,
        EVP_CipherInit_ex2(context, algorithm, key, nil, encrypts ? 1 : 0, nil) == 1
      else { return nil }
    }

    deinit { EVP_CIPHER_CTX_free(context) }

    func copy(to other: OpaquePointer?) -> Bool { EVP_CIPHER_CTX_copy(other, context) == 1 }
  }

  private let encrypting: KeyedContext
  private let decrypting: KeyedContext

  /// Returns nil if this machine's OpenSSL does not offer the cipher, as in FIPS mode.
  package init?(key: [UInt8]) {
    precondition(key.count == Self.keyBytes, "the key must have \(Self.keyBytes) bytes, not \(key.count)")
    guard let encrypting = KeyedContext(key: key, encrypts: true),
      let decrypting = KeyedContext(key: key, encrypts: false)
    else { return nil }
    self.encrypting = encrypting
    self.decrypting = decrypting
  }

  /// Returns the authentication tag followed by the ciphertext.
  ///
  /// OpenSSL 3.0 fails on an empty text, and has ignored empty associated data (CVE-2023-2975). So neither may be empty.
  package func encrypt(_ text: [UInt8], associated: [UInt8]) -> [UInt8] {
    precondition(!text.isEmpty && !associated.isEmpty, "the cipher's inputs must not be empty")
    let context = EVP_CIPHER_CTX_new()
    defer { EVP_CIPHER_CTX_free(context) }
    var sealed = [UInt8](repeating: 0, count: Self.tagBytes + text.count)
    var count: Int32 = 0
    let isDone = sealed.withUnsafeMutableBufferPointer { buffer in
      guard let tag = buffer.baseAddress else { return false }
      return encrypting.copy(to: context)
        && EVP_EncryptUpdate(context, nil, &count, associated, Int32(associated.count)) == 1
        && EVP_EncryptUpdate(context, tag + Self.tagBytes, &count, text, Int32(text.count)) == 1
        && EVP_EncryptFinal_ex(context, tag + buffer.count, &count) == 1
        && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, Int32(Self.tagBytes), tag) == 1
    }
    precondition(isDone, "OpenSSL could not encrypt")
    return sealed
  }

  /// Returns the plaintext, or nil if authentication fails because the key, the ciphertext or the associated data is
  /// wrong.
  package func decrypt(_ sealed: [UInt8], associated: [UInt8]) -> [UInt8]? {
    precondition(!associated.isEmpty, "the cipher's inputs must not be empty")
    guard sealed.count > Self.tagBytes else { return nil }
    let context = EVP_CIPHER_CTX_new()
    defer { EVP_CIPHER_CTX_free(context) }
    var tag = Array(sealed.prefix(Self.tagBytes))
    var text = [UInt8](repeating: 0, count: sealed.count - Self.tagBytes)
    var count: Int32 = 0
    let isGenuine = sealed.withUnsafeBufferPointer { input in
      text.withUnsafeMutableBufferPointer { output in
        guard let source = input.baseAddress, let target = output.baseAddress else { return false }
        return decrypting.copy(to: context)
          && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, Int32(Self.tagBytes), &tag) == 1
          && EVP_DecryptUpdate(context, nil, &count, associated, Int32(associated.count)) == 1
          && EVP_DecryptUpdate(context, target, &count, source + Self.tagBytes, Int32(output.count)) == 1
          && EVP_DecryptFinal_ex(context, target + output.count, &count) == 1
      }
    }
    // Clear OpenSSL's per-thread error queue, so that a later TLS call on this thread does not pick up this failure.
    if !isGenuine { ERR_clear_error() }
    return isGenuine ? text : nil
  }

  /// Derives bytes from a secret by OpenSSL's HKDF-SHA-256 (RFC 5869), without a salt.
  package static func derive(_ count: Int, from secret: [UInt8], label: String) -> [UInt8] {
    precondition(isPrepared, "OpenSSL cannot be initialised")
    let context = EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nil)
    defer { EVP_PKEY_CTX_free(context) }
    let info = Array(label.utf8)
    var bytes = [UInt8](repeating: 0, count: count)
    var length = count
    let isDone =
      EVP_PKEY_derive_init(context) == 1 && EVP_PKEY_CTX_set_hkdf_md(context, EVP_sha256()) == 1
      && EVP_PKEY_CTX_set1_hkdf_key(context, secret, Int32(secret.count)) == 1
      && EVP_PKEY_CTX_add1_hkdf_info(context, info, Int32(info.count)) == 1
      && EVP_PKEY_derive(context, &bytes, &length) == 1
    precondition(isDone && length == count, "OpenSSL could not derive a key")
    return bytes
  }
}
