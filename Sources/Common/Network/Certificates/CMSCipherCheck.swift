/// Checks the cipher parameters of a CMS message before OpenSSL decrypts it.
///
/// Anybody who can write to a backup repository can forge a file. Before 3.0.19, an oversized nonce overflows a stack
/// buffer in OpenSSL (CVE-2025-15467). OpenSSL has no function that returns the nonce's length, so this code parses the
/// RFC 5083 structure itself.
enum CMSCipherCheck {
  private static let integer: UInt8 = 0x02
  private static let objectIdentifier: UInt8 = 0x06
  private static let sequence: UInt8 = 0x30
  private static let set: UInt8 = 0x31
  private static let explicitZero: UInt8 = 0xA0

  /// The DER encoding of the object identifier 1.2.840.113549.1.9.16.1.23.
  private static let authEnvelopedData: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x09, 0x10, 0x01, 0x17]
  /// The expected bytes before the nonce: the object identifier of AES-256-GCM, and the DER headers of its parameters
  /// and of a 12-byte nonce.
  private static let beforeNonce: [UInt8] = [
    0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x01, 0x2E, 0x30, 0x11, 0x04, 0x0C,
  ]
  private static let nonceBytes: Int = 12
  /// The expected bytes after the nonce: a DER integer that sets the authentication tag's length to 16 bytes.
  private static let afterNonce: [UInt8] = [0x02, 0x01, 0x10]

  /// Returns true only if the message uses the same cipher, nonce length and tag length as ``EncryptionRecipients``.
  static func hasExpectedCipher(_ message: [UInt8]) -> Bool {
    var rest = message[...]
    guard var contentInfo = take(sequence, from: &rest),
      take(objectIdentifier, from: &contentInfo) == authEnvelopedData[...],
      var content = take(explicitZero, from: &contentInfo),
      var envelope = take(sequence, from: &content),
      take(integer, from: &envelope) != nil,
      take(set, from: &envelope) != nil,
      var encrypted = take(sequence, from: &envelope),
      take(objectIdentifier, from: &encrypted) != nil,
      let cipher = take(sequence, from: &encrypted)
    else { return false }
    return cipher.starts(with: beforeNonce) && cipher.dropFirst(beforeNonce.count + nonceBytes) == afterNonce[...]
  }

  /// Removes the first DER element from `bytes` and returns its content. Returns nil if it is malformed or has another
  /// tag.
  private static func take(_ tag: UInt8, from bytes: inout ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard bytes.popFirst() == tag, let first = bytes.popFirst() else { return nil }

    var length = Int(first)
    if first >= 0x80 {
      let digits = Int(first - 0x80)
      guard (1...4).contains(digits), digits <= bytes.count else { return nil }
      length = bytes.prefix(digits).reduce(0) { $0 << 8 | Int($1) }
      bytes = bytes.dropFirst(digits)
    }

    guard length <= bytes.count else { return nil }
    let content = bytes.prefix(length)
    bytes = bytes.dropFirst(length)
    return content
  }
}
