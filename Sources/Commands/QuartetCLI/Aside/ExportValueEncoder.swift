import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel

/// Converts stored values to JSON fields for `quartet aside export`, and counts those that could not be decrypted.
final class ExportValueEncoder {
  private let cipher: RowCipher?
  private var encryptedCount = 0

  init(cipher: RowCipher?) { self.cipher = cipher }

  /// Returns the JSON fields for one stored value. A value that cannot be decrypted is exported still encrypted and not
  /// skipped, because this node could hold its last copy.
  func members(of stored: Value, at key: Key) -> [JSONMember] {
    let value = (try? cipher?.open(stored, at: key)) ?? stored
    let member = ByteForm.automatic.member("value", value.bytes)
    guard value.isEncrypted else { return [member] }
    encryptedCount += 1
    return [member, JSONMember("key_id", .string(DataKeys.text(ofKeyID: value.keyID)))]
  }

  var warning: String? {
    guard encryptedCount > 0 else { return nil }
    let advice = cipher == nil ? "export with --index-keys" : "find the key file that decrypts them"
    return "\(encryptedCount) of the exported values are still encrypted: \(advice) before you discard them"
  }
}
