/// Looks at the cipher of a CMS message before OpenSSL decrypts it.
///
/// Anybody who can write to a repository can forge a file. Before 3.0.19, OpenSSL copies a long nonce over its stack
/// (CVE-2025-15467), and it has no function that returns the nonce's length. The structure is that of RFC 5083.
enum EnvelopeCheck {
  private static let integer: UInt8 = 0x02
  private static let objectIdentifier: UInt8 = 0x06
  private static let sequence: UInt8 = 0x30
  private static let set: UInt8 = 0x31
  private static let explicitZero: UInt8 = 0xA0

  /// This is 1.2.840.113549.1.9.16.1.23.
  private static let authEnvelopedData: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x09, 0x10, 0x01, 0x17]
  /// This is the identifier of AES-256-GCM, and the start of its parameters, which begin with a nonce of 12 bytes.
  private static let beforeNonce: [UInt8] = [
    0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x01, 0x2E, 0x30, 0x11, 0x04, 0x0C,
  ]
  private static let nonceBytes: Int = 12
  /// The tag has 16 bytes.
  private static let afterNonce: [UInt8] = [0x02, 0x01, 0x10]

  /// Returns true only for a message that is encrypted as ``Recipients`` does it.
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

  /// Removes the first element of DER from `bytes`, and returns its content. It returns nil for another tag.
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
