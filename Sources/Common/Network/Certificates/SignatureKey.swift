import CQuartetTLS

/// A key for the signatures of JSON Web Tokens (RFC 7518 §3).
///
/// The key's type decides its algorithm. So a token cannot have a key used with another one (RFC 8725 §3.1).
package final class SignatureKey: @unchecked Sendable {
  package enum Algorithm: String, Sendable {
    case rs256 = "RS256"
    case es256 = "ES256"
  }

  // Sendable because it is never changed.
  private let pointer: OpaquePointer
  package let algorithm: Algorithm

  private static let rsaBits: ClosedRange<Int32> = 2_048...8_192
  /// The size of a coordinate on the curve P-256, and of each half of an ES256 signature.
  private static let curveBytes: Int = 32

  /// Returns nil unless the key is on the curve P-256, or is an RSA key of an accepted size.
  private init?(sharing key: OpaquePointer?) {
    defer { ERR_clear_error() }
    guard let key else { return nil }
    var curve = [CChar](repeating: 0, count: 64)
    if EVP_PKEY_is_a(key, "RSA") == 1, Self.rsaBits.contains(EVP_PKEY_get_bits(key)) {
      algorithm = .rs256
    } else if EVP_PKEY_get_group_name(key, &curve, curve.count, nil) == 1, OBJ_txt2nid(curve) == NID_X9_62_prime256v1 {
      algorithm = .es256
    } else {
      return nil
    }
    EVP_PKEY_up_ref(key)
    pointer = key
  }

  deinit { EVP_PKEY_free(pointer) }

  package static func publicKey(of certificate: Certificate) -> SignatureKey? {
    withExtendedLifetime(certificate) { SignatureKey(sharing: X509_get0_pubkey(certificate.pointer)) }
  }

  package static func privateKey(of context: TLSContext) -> SignatureKey? {
    withExtendedLifetime(context) { SignatureKey(sharing: SSL_CTX_get0_privatekey(context.pointer)) }
  }

  /// Makes an RSA public key from big-endian numbers.
  package static func rsa(modulus: [UInt8], exponent: [UInt8]) -> SignatureKey? {
    let numbers: [OpaquePointer?] = [modulus, exponent].map(number)
    defer { numbers.forEach(BN_free) }
    return publicKey(ofType: "RSA") { builder in
      OSSL_PARAM_BLD_push_BN(builder, constant("n"), numbers[0])
      OSSL_PARAM_BLD_push_BN(builder, constant("e"), numbers[1])
    }
  }

  /// Makes a public key from a point, which must lie on the curve P-256.
  package static func p256(x: [UInt8], y: [UInt8]) -> SignatureKey? {
    guard x.count == curveBytes, y.count == curveBytes else { return nil }
    let uncompressed: [UInt8] = [0x04] + x + y
    return uncompressed.withUnsafeBytes { point in
      publicKey(ofType: "EC") { builder in
        OSSL_PARAM_BLD_push_utf8_string(builder, constant("group"), constant("P-256"), 0)
        OSSL_PARAM_BLD_push_octet_string(builder, constant("pub"), point.baseAddress, point.count)
      }
    }
  }

  package func verifies(_ signature: [UInt8], of message: [UInt8]) -> Bool {
    guard let encoded = algorithm == .es256 ? Self.derSignature(from: signature) : signature else { return false }
    return withDigestContext { context in
      EVP_DigestVerifyInit(context, nil, EVP_sha256(), nil, pointer) == 1
        && EVP_DigestVerify(context, encoded, encoded.count, message, message.count) == 1
    }
  }

  /// Returns nil if this is not a private key.
  package func signature(of message: [UInt8]) -> [UInt8]? {
    var count = Int(EVP_PKEY_get_size(pointer))
    var signature = [UInt8](repeating: 0, count: count)
    let isSigned: Bool = withDigestContext { context in
      EVP_DigestSignInit(context, nil, EVP_sha256(), nil, pointer) == 1
        && EVP_DigestSign(context, &signature, &count, message, message.count) == 1
    }
    guard isSigned else { return nil }
    signature.removeSubrange(count...)
    return algorithm == .es256 ? Self.fixedWidthSignature(from: signature) : signature
  }

  private func withDigestContext(_ body: (OpaquePointer) -> Bool) -> Bool {
    let context: OpaquePointer = OpenSSL.allocated(EVP_MD_CTX_new())
    defer {
      EVP_MD_CTX_free(context)
      ERR_clear_error()
    }
    return withExtendedLifetime(self) { body(context) }
  }

  private static func publicKey(ofType type: String, _ addParameters: (OpaquePointer) -> Void) -> SignatureKey? {
    OpenSSL.prepare()
    let builder: OpaquePointer = OpenSSL.allocated(OSSL_PARAM_BLD_new())
    addParameters(builder)
    let parameters: UnsafeMutablePointer<OSSL_PARAM>? = OSSL_PARAM_BLD_to_param(builder)
    let context: OpaquePointer? = EVP_PKEY_CTX_new_from_name(nil, type, nil)
    var made: OpaquePointer?
    defer {
      EVP_PKEY_free(made)
      EVP_PKEY_CTX_free(context)
      OSSL_PARAM_free(parameters)
      OSSL_PARAM_BLD_free(builder)
      ERR_clear_error()
    }
    let selection: Int32 = OSSL_KEYMGMT_SELECT_PUBLIC_KEY | OSSL_KEYMGMT_SELECT_DOMAIN_PARAMETERS
    guard EVP_PKEY_fromdata_init(context) == 1, EVP_PKEY_fromdata(context, &made, selection, parameters) == 1,
      let key = SignatureKey(sharing: made)
    else { return nil }

    let check: OpaquePointer = OpenSSL.allocated(EVP_PKEY_CTX_new_from_pkey(nil, made, nil))
    defer { EVP_PKEY_CTX_free(check) }
    return EVP_PKEY_public_check(check) == 1 ? key : nil
  }

  /// Returns a C string that stays valid. OpenSSL's parameter builder keeps pointers instead of copying their texts.
  private static func constant(_ text: StaticString) -> UnsafePointer<CChar> {
    UnsafeRawPointer(text.utf8Start).assumingMemoryBound(to: CChar.self)
  }

  private static func number(_ bytes: [UInt8]) -> OpaquePointer? { BN_bin2bn(bytes, Int32(bytes.count), nil) }

  // An ECDSA signature is two numbers. Tokens write them with a fixed width, and OpenSSL in DER.

  private static func derSignature(from fixedWidth: [UInt8]) -> [UInt8]? {
    guard fixedWidth.count == 2 * curveBytes else { return nil }
    let signature: OpaquePointer = OpenSSL.allocated(ECDSA_SIG_new())
    defer { ECDSA_SIG_free(signature) }
    ECDSA_SIG_set0(signature, number(Array(fixedWidth[..<curveBytes])), number(Array(fixedWidth[curveBytes...])))
    return [UInt8](unsafeUninitializedCapacity: Int(i2d_ECDSA_SIG(signature, nil))) { buffer, count in
      var position: UnsafeMutablePointer<UInt8>? = buffer.baseAddress
      count = Int(i2d_ECDSA_SIG(signature, &position))
    }
  }

  private static func fixedWidthSignature(from der: [UInt8]) -> [UInt8] {
    let signature: OpaquePointer = der.withUnsafeBufferPointer { buffer in
      var position: UnsafePointer<UInt8>? = buffer.baseAddress
      return OpenSSL.allocated(d2i_ECDSA_SIG(nil, &position, buffer.count))
    }
    defer { ECDSA_SIG_free(signature) }
    return [ECDSA_SIG_get0_r(signature), ECDSA_SIG_get0_s(signature)].flatMap { number in
      var bytes = [UInt8](repeating: 0, count: curveBytes)
      BN_bn2binpad(number, &bytes, Int32(curveBytes))
      return bytes
    }
  }
}
