package import QuartetBase
import QuartetClient
package import QuartetModel

/// Encrypts and decrypts the values of one keyspace. Each ciphertext is bound to its keyspace and row key, so it cannot
/// be moved to another row.
package struct RowCipher: Sendable {
  /// The reason why a stored value is rejected.
  package enum Fault: UInt8, Error, Sendable {
    /// Authentication failed: the value was forged, modified or moved from another row.
    case notGenuine = 1
    case unknownKey
    case clearNotAccepted
    /// The value is valid, but would exceed the size limit once encrypted. Only re-encryption reports this.
    case tooLarge

    var text: String {
      switch self {
      case .notGenuine: "was forged, changed or moved"
      case .tooLarge: "would exceed the size limit for values once encrypted"
      case .unknownKey: "is encrypted under a key that the key file lacks"
      case .clearNotAccepted: "is not encrypted, and the key file does not list \"clear\""
      }
    }

    /// A placeholder that replaces the rejected value. 0xFF is never valid UTF-8, so every reader treats the row as
    /// corrupt.
    package var standIn: Value { Value([0xFF, rawValue]) }

    init?(standIn bytes: [UInt8]?) {
      guard let bytes, bytes.count == 2, bytes[0] == 0xFF else { return nil }
      self.init(rawValue: bytes[1])
    }
  }

  private static let deflateCodec: UInt8 = 1
  /// A format byte that is prepended to every plaintext, because OpenSSL cannot encrypt an empty input.
  private static let textFormat: UInt8 = 1
  private static let prefixes: [[UInt8]] = ReservedPrefixes.encrypted.map { Array($0.utf8) }

  let keys: DataKeys
  private let keyspace: [UInt8]

  package init(_ secrets: IndexKeys, of nation: Nation) {
    keys = secrets.data
    keyspace = Array(nation.description.utf8)
  }

  /// Returns true if the key belongs to this library. Other applications' rows are neither encrypted nor decrypted.
  package static func covers(_ key: Key) -> Bool {
    let first = key.bytes.first
    return prefixes.contains { $0[0] == first && key.bytes.starts(with: $0) }
  }

  /// Encodes bytes the way that `other` is stored: with the same key, or as plaintext. Falls back to the newest listed
  /// form.
  package func stored(_ plain: [UInt8], at key: Key, like other: Value?) -> Value {
    let place = other.flatMap { keys.place(ofKeyID: $0.isEncrypted ? $0.keyID : 0) } ?? keys.forms.count - 1
    return stored(Value(plain), at: key, in: keys.forms[place])
  }

  func stored(_ plain: Value, at key: Key, in form: DataKeys.StorageForm) -> Value {
    guard case .encrypted(let id, let cipher) = form else { return plain }
    let packed = ValueCompression.pack(plain.bytes)
    let codec = packed == nil ? 0 : Self.deflateCodec
    let bytes = cipher.encrypt([Self.textFormat] + (packed ?? plain.bytes), associated: binding(codec, id, key))
    return Value(format: Value.encryptedFormat, codec: codec, keyID: id, digest: Digest(of: bytes), bytes: bytes)
  }

  package func open(_ value: Value, at key: Key) throws(Fault) -> Value {
    guard value.isEncrypted else {
      guard keys.acceptsClear else { throw .clearNotAccepted }
      return value
    }
    guard let place = keys.place(ofKeyID: value.keyID), case .encrypted(let id, let cipher) = keys.forms[place] else {
      throw .unknownKey
    }
    guard value.codec <= Self.deflateCodec, value.hasHonestDigest,
      let text = cipher.decrypt(value.bytes, associated: binding(value.codec, id, key)), text[0] == Self.textFormat,
      let plain = value.codec == 0 ? Array(text.dropFirst()) : ValueCompression.unpack(text.dropFirst())
    else { throw .notGenuine }
    return Value(plain)
  }

  /// Returns the decrypted value, or the ``Fault/standIn`` placeholder if decryption fails.
  package func opened(_ value: Value, at key: Key) -> Value {
    guard Self.covers(key) else { return value }
    do { return try open(value, at: key) } catch { return error.standIn }
  }

  package func opened(_ rows: [StateRow]) -> [StateRow] {
    rows.map { stored in
      var row = stored
      row.value = stored.value.map { opened($0, at: stored.key) }
      return row
    }
  }

  /// Returns the associated data that binds a ciphertext to its row. It omits the cluster id and the revision, because
  /// a restore or a revert changes those.
  private func binding(_ codec: UInt8, _ id: UInt32, _ key: Key) -> [UInt8] {
    var writer = ByteWriter(reserving: 14 + keyspace.count + key.bytes.count)
    writer.u8(Value.encryptedFormat)
    writer.u8(codec)
    writer.u32(id)
    for part in [keyspace, key.bytes] {
      writer.u32(UInt32(part.count))
      writer.raw(part)
    }
    return writer.bytes
  }
}
