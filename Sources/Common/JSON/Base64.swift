import FoundationEssentials

/// Bytes as text by RFC 4648: writes the standard alphabet with padding, reads that and the URL-safe one.
public enum Base64 {
  private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

  /// The value of each character, 0xFF for those outside both alphabets.
  private static let values: [UInt8] = {
    var values = [UInt8](repeating: 0xFF, count: 256)
    for (value, character) in alphabet.enumerated() { values[Int(character)] = UInt8(value) }
    values[Int(UInt8(ascii: "-"))] = 62
    values[Int(UInt8(ascii: "_"))] = 63
    return values
  }()

  /// RFC 4648 §4, padded, without line breaks.
  public static func encode(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString() }

  /// Returns nil unless `text` is padded to a multiple of 4, has no other characters, and its unused bits are 0:
  /// so each text has one meaning, and each array of bytes one text in each alphabet.
  public static func decode(_ text: String) -> [UInt8]? {
    let characters = text.utf8Span.span
    guard characters.count % 4 == 0 else { return nil }
    guard !characters.isEmpty else { return [] }
    let pad = UInt8(ascii: "=")
    let padding = characters[characters.count - 1] != pad ? 0 : characters[characters.count - 2] != pad ? 1 : 2
    let (values, end) = (values, characters.count - padding)
    var bytes = [UInt8](repeating: 0, count: characters.count / 4 * 3)
    var allValues: UInt8 = 0
    var output = bytes.mutableSpan
    for group in 0..<characters.count / 4 {
      var bits: UInt32 = 0
      for offset in 0..<4 {
        let place = 4 * group + offset
        let value = place < end ? values[Int(characters[place])] : 0
        allValues |= value
        bits = bits << 6 | UInt32(value)
      }
      for offset in 0..<3 { output[3 * group + offset] = UInt8(truncatingIfNeeded: bits >> (16 - 8 * offset)) }
    }
    guard allValues < 64, bytes.suffix(padding).allSatisfy({ $0 == 0 }) else { return nil }
    bytes.removeLast(padding)
    return bytes
  }

  /// Whether the text has the standard alphabet and whole groups of four characters, apart from white space.
  package static func isWellFormed(_ text: String.UTF8View) -> Bool {
    var count = 0
    var padding = 0
    for byte in text where byte != 0x20 && !(0x09...0x0D).contains(byte) {
      switch byte {
      case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, UInt8(ascii: "+"), UInt8(ascii: "/"):
        if padding > 0 { return false }
      case UInt8(ascii: "="): padding += 1
      default: return false
      }
      count += 1
    }
    return count > 0 && count % 4 == 0 && padding <= 2
  }
}
