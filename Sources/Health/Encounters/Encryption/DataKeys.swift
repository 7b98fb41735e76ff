import QuartetBase

/// The keys with which a service encrypts and decrypts values, and whether it also accepts plaintext.
///
/// Only this client-side list decides whether plaintext is allowed. Otherwise a malicious node could make clients write
/// plaintext.
public struct DataKeys: Sendable {
  /// How a value is stored: as plaintext, or encrypted with a particular key.
  enum StorageForm: Sendable {
    case clear
    case encrypted(id: UInt32, SIVCipher)

    /// The encryption key's id, or zero for plaintext.
    var keyID: UInt32 { if case .encrypted(let id, _) = self { id } else { 0 } }
  }

  /// The accepted forms, oldest first. Never empty.
  let forms: [StorageForm]

  /// False if plaintext is only implied, because the keys were given without any data keys.
  package private(set) var isStated: Bool = true

  /// What keys without data keys mean. A cluster with TLS refuses to store anything with them.
  static var unstated: DataKeys {
    var keys: DataKeys = .clear
    keys.isStated = false
    return keys
  }

  /// Nothing is encrypted.
  public static let clear: DataKeys = DataKeys(forms: [.clear])

  static let developmentKey: [UInt8] = Array("quartet development data key, which everybody knows".utf8)

  private init(forms: [StorageForm]) { self.forms = forms }

  /// - Parameter keys: secrets of at least 32 bytes, the oldest first.
  /// - Parameter acceptsClear: whether to accept plaintext values too. Required until all existing data is encrypted.
  public init(_ keys: [[UInt8]], acceptsClear: Bool = false) throws(KeyFileError) {
    guard SIVCipher.isPrepared else { throw KeyFileError("OpenSSL cannot be initialised") }
    var forms: [StorageForm] = acceptsClear ? [.clear] : []
    for secret in keys {
      guard secret.count >= 32 else { throw KeyFileError("a data key must have at least 32 bytes") }
      let key = SIVCipher.derive(SIVCipher.keyBytes, from: secret, label: "quartet data key: AES-256-SIV")
      guard let cipher = SIVCipher(key: key) else {
        throw KeyFileError("this machine's OpenSSL does not offer AES-256-SIV: is it in FIPS mode?")
      }
      let id = SIVCipher.derive(4, from: secret, label: "quartet data key: id").reduce(UInt32(0)) {
        $0 << 8 | UInt32($1)
      }
      guard id != 0, !forms.contains(where: { $0.keyID == id }) else {
        throw KeyFileError("a data key's id is already in use: make a new key")
      }
      forms.append(.encrypted(id: id, cipher))
    }
    guard !forms.isEmpty else { throw KeyFileError("'data' must list \"clear\" or at least one key") }
    self.forms = forms
  }

  package var count: Int { forms.count }
  package var acceptsClear: Bool { forms[0].keyID == 0 }
  /// The id of the newest key, or nil if only plaintext is listed.
  package var newestKeyID: UInt32? { forms.last.flatMap { $0.keyID == 0 ? nil : $0.keyID } }

  /// Returns the index in `forms` of the key with this id, or nil if it is not listed.
  func place(ofKeyID id: UInt32) -> Int? { forms.firstIndex { $0.keyID == id } }

  /// Returns this list plus the keys that `newer` has after their last common entry, or nil if they have none in
  /// common.
  func extended(by newer: DataKeys) -> DataKeys? {
    guard let common = newer.forms.lastIndex(where: { place(ofKeyID: $0.keyID) != nil }) else { return nil }
    return DataKeys(forms: forms + newer.forms[(common + 1)...])
  }

  /// Formats a key id for messages, as eight hexadecimal digits.
  package static func text(ofKeyID id: UInt32) -> String {
    let digits = String(id, radix: 16)
    return String(repeating: "0", count: 8 - digits.count) + digits
  }
}
