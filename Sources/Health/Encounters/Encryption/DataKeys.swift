import QuartetBase

/// The forms in which a service accepts values: in clear, or encrypted under one of its keys.
///
/// The service's own list decides whether clear values count. Otherwise a lying node could ask for clear writes.
public struct DataKeys: Sendable {
  /// One way in which values are stored.
  enum Form: Sendable {
    case clear
    case encrypted(id: UInt32, SIVCipher)

    /// It is zero for clear values.
    var keyID: UInt32 { if case .encrypted(let id, _) = self { id } else { 0 } }
  }

  /// The oldest comes first. There is at least one.
  let forms: [Form]

  /// Nothing is encrypted.
  public static let clear: DataKeys = DataKeys(forms: [.clear])

  static let developmentKey: [UInt8] = Array("quartet development data key, which everybody knows".utf8)

  private init(forms: [Form]) { self.forms = forms }

  /// - Parameter keys: secrets of at least 32 bytes, the oldest first.
  /// - Parameter acceptsClear: whether values that are not encrypted count too, as they must until a store is switched.
  public init(_ keys: [[UInt8]], acceptsClear: Bool = false) throws(KeyFileError) {
    guard SIVCipher.isPrepared else { throw KeyFileError("OpenSSL cannot be initialised") }
    var forms: [Form] = acceptsClear ? [.clear] : []
    for secret in keys {
      guard secret.count >= 32 else { throw KeyFileError("a data key has 32 bytes at least") }
      let key = SIVCipher.derive(SIVCipher.keyBytes, from: secret, label: "quartet data key: AES-256-SIV")
      guard let cipher = SIVCipher(key: key) else {
        throw KeyFileError("this machine's OpenSSL does not offer AES-256-SIV: is it in FIPS mode?")
      }
      let id = SIVCipher.derive(4, from: secret, label: "quartet data key: id").reduce(UInt32(0)) {
        $0 << 8 | UInt32($1)
      }
      guard id != 0, !forms.contains(where: { $0.keyID == id }) else {
        throw KeyFileError("a data key has the id of another form: make a new key")
      }
      forms.append(.encrypted(id: id, cipher))
    }
    guard !forms.isEmpty else { throw KeyFileError("'data' lists \"clear\" or a key at least") }
    self.forms = forms
  }

  package var count: Int { forms.count }
  package var acceptsClear: Bool { forms[0].keyID == 0 }
  /// The id of the last key. It is nil if there is no key.
  package var newestKeyID: UInt32? { forms.last.flatMap { $0.keyID == 0 ? nil : $0.keyID } }

  /// Returns the form's place in the list, or nil if it is not listed.
  func place(ofKeyID id: UInt32) -> Int? { forms.firstIndex { $0.keyID == id } }

  /// Appends the keys that `newer` lists after the last entry of both. It returns nil if they have none in common.
  func extended(by newer: DataKeys) -> DataKeys? {
    guard let common = newer.forms.lastIndex(where: { place(ofKeyID: $0.keyID) != nil }) else { return nil }
    return DataKeys(forms: forms + newer.forms[(common + 1)...])
  }

  /// Returns the id as people see it in messages.
  package static func text(ofKeyID id: UInt32) -> String {
    let digits = String(id, radix: 16)
    return String(repeating: "0", count: 8 - digits.count) + digits
  }
}
