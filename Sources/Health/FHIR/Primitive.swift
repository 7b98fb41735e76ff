import QuartetJSON

/// A primitive datatype (http://hl7.org/fhir/R4/datatypes.html).
enum Primitive: String, Sendable, CaseIterable {
  case boolean
  case integer, unsignedInt, positiveInt
  case decimal
  case string, markdown, code, id, xhtml
  case uri, url, canonical, oid, uuid
  case date, dateTime, instant, time
  case base64Binary

  /// What is wrong with `value`; nil when nothing is.
  func fault(of value: JSONValue) -> ValidationIssue.Problem? {
    switch self {
    case .boolean: return value.bool == nil ? .wrongKind("true or false") : nil
    case .integer, .unsignedInt, .positiveInt:
      guard value.number != nil else { return .wrongKind("a number") }
      let least: Int64 = self == .integer ? Int64(Int32.min) : self == .unsignedInt ? 0 : 1
      return value.int64.map { (least...Int64(Int32.max)).contains($0) } ?? false ? nil : .format(self)
    case .decimal: return value.number == nil ? .wrongKind("a number") : nil
    default:
      guard let text = value.string else { return .wrongKind("a text") }
      if text.isEmpty { return .empty }
      return hasForm(text) ? nil : .format(self)
    }
  }

  /// The form in words, for messages.
  var form: String {
    switch self {
    case .boolean: "true or false"
    case .integer: "a 32-bit integer"
    case .unsignedInt: "a whole number, 0 or more"
    case .positiveInt: "a whole number, 1 or more"
    case .decimal: "a number"
    case .string, .markdown: "a text"
    case .code: "a code: it must have no leading, trailing or repeated spaces"
    case .id: "an id: 1 to 64 of A-Z, a-z, 0-9, '-' and '.'"
    case .xhtml: "XHTML in a div"
    case .uri, .url, .canonical: "a URI: it must have no spaces"
    case .oid: "an OID such as urn:oid:1.2.3"
    case .uuid: "a UUID such as urn:uuid:c757873d-ec9a-4326-a141-556f43239520"
    case .date: "a date: YYYY, YYYY-MM or YYYY-MM-DD"
    case .dateTime: "a date, or a date and time with its zone such as 2026-01-10T15:00:00Z"
    case .instant: "a date and time with its zone such as 2026-01-10T15:00:00.123Z"
    case .time: "a time such as 15:00:00"
    case .base64Binary: "Base64"
    }
  }

  /// R4 allows a text of nothing but white space, and advises against it.
  func isBlank(_ value: JSONValue) -> Bool {
    (self == .string || self == .markdown) && value.string?.utf8.allSatisfy(Self.isSpace) == true
  }

  private func hasForm(_ string: String) -> Bool {
    let text = string.utf8
    switch self {
    case .string, .markdown: return true
    case .code: return Self.isCode(text)
    case .id: return (1...64).contains(text.count) && text.allSatisfy(Self.isOfID)
    case .xhtml: return text.first { !Self.isSpace($0) } == UInt8(ascii: "<")
    case .uri, .url, .canonical:
      let bytes = string.utf8Span.span
      for place in bytes.indices where Self.isSpace(bytes[place]) { return false }
      return true
    case .oid: return Self.isOID(text)
    case .uuid: return Self.isUUID(text)
    case .date: return DateForm(string)?.precision ?? .second <= .day
    case .dateTime: return DateForm(string) != nil
    case .instant: return DateForm(string)?.precision == .second
    case .time: return DateForm.isTime(string.utf8Span.span)
    case .base64Binary: return Base64.isWellFormed(text)
    case .boolean, .integer, .unsignedInt, .positiveInt, .decimal: return false
    }
  }

  static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0D).contains(byte) }

  private static func isOfID(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, UInt8(ascii: "-"), UInt8(ascii: "."): true
    default: false
    }
  }

  private static func isCode(_ text: String.UTF8View) -> Bool {
    var wasSpace = true
    for byte in text {
      let isSpace = isSpace(byte)
      if isSpace, wasSpace { return false }
      wasSpace = isSpace
    }
    return !wasSpace
  }

  private static func isOID(_ text: String.UTF8View) -> Bool {
    guard text.starts(with: "urn:oid:".utf8) else { return false }
    let parts = text.dropFirst(8).split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    guard parts.count >= 2, let root = parts[0].first, parts[0].count == 1, (0x30...0x32).contains(root) else {
      return false
    }
    return parts.allSatisfy { part in
      part.allSatisfy { (0x30...0x39).contains($0) } && !part.isEmpty && (part.count == 1 || part.first != 0x30)
    }
  }

  private static func isUUID(_ text: String.UTF8View) -> Bool {
    guard text.starts(with: "urn:uuid:".utf8) else { return false }
    let parts = text.dropFirst(9).split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
    return parts.map(\.count) == [8, 4, 4, 4, 12]
      && parts.allSatisfy { part in
        part.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x66).contains($0 | 0x20) }
      }
  }
}
