import QuartetBase

/// Why a text was refused as JSON, and where. It never holds a byte of the text: that may be a patient's data.
public struct JSONError: Error, Hashable, Sendable, CustomStringConvertible {
  public enum Reason: Hashable, Sendable, CustomStringConvertible {
    /// Larger than the limit given, in bytes.
    case tooLarge(limit: Int)
    /// Arrays and objects stand in each other deeper than the limit.
    case tooDeep(limit: Int)
    /// The text ended inside a value.
    case endOfText
    /// RFC 8259 §8.1: a sender must not put a byte order mark before the text.
    case byteOrderMark
    case expectedValue
    case expectedMemberName
    case expectedColon
    case expectedCommaOrEnd
    /// A second value, or anything else than white space, after the end.
    case trailing
    case badNumber
    case badEscape
    /// Half of a surrogate pair alone: no Unicode scalar, so no text.
    case loneSurrogate
    /// A byte below 0x20 inside a string must be escaped.
    case controlCharacter
    case badUTF8
    /// The object has a member of this name already. Readers differ in which one they take, so it is refused.
    case duplicateMember
    /// A string has a run of combining marks that would be costly to compare.
    case tooManyMarks

    public var description: String {
      switch self {
      case .tooLarge(let limit): "the text is larger than \(limit) bytes"
      case .tooDeep(let limit): "values are nested deeper than \(limit)"
      case .endOfText: "the text ends inside a value"
      case .byteOrderMark: "the text must not start with a byte order mark"
      case .expectedValue: "a value is expected"
      case .expectedMemberName: "a field name in double quotes is expected"
      case .expectedColon: "a colon is expected after the field name"
      case .expectedCommaOrEnd: "a comma or the closing bracket is expected"
      case .trailing: "there is unexpected text after the end of the value"
      case .badNumber: "the number is malformed"
      case .badEscape: "the escape in the string is unknown"
      case .loneSurrogate: "the string has half of a surrogate pair"
      case .controlCharacter: "the string has a control character that is not escaped"
      case .badUTF8: "the text is not UTF-8: save it as UTF-8"
      case .duplicateMember: "the object has two fields with the same name"
      case .tooManyMarks: "the string \(CombiningMarks.problem)"
      }
    }
  }

  public let reason: Reason
  /// Bytes before the place.
  public let offset: Int
  /// From 1; lines end with LF.
  public let line: Int
  /// From 1, in bytes from the start of the line.
  public let column: Int
  /// Whether ``JSONLimits/valuesMax`` was exceeded. The reason is then ``Reason/tooLarge(limit:)`` with that limit.
  public let hasTooManyValues: Bool

  init(_ reason: Reason, at offset: Int, of bytes: [UInt8], hasTooManyValues: Bool = false) {
    self.reason = reason
    self.hasTooManyValues = hasTooManyValues
    self.offset = offset
    var line = 1
    var lineStart = 0
    for position in 0..<min(offset, bytes.count) where bytes[position] == 0x0A {
      line += 1
      lineStart = position + 1
    }
    self.line = line
    column = offset - lineStart + 1
  }

  /// What is wrong, without the place.
  public var problem: String {
    guard hasTooManyValues, case .tooLarge(let limit) = reason else { return reason.description }
    return "the text has more than \(limit) values"
  }

  public var description: String { "\(problem) (line \(line), column \(column), byte \(offset))" }
}

/// What a parser accepts before it refuses.
public struct JSONLimits: Hashable, Sendable {
  /// Bytes of the whole text.
  public var bytesMax: Int
  /// Arrays and objects around a value. Bounds the stack that parsing, writing and freeing take.
  public var depthMax: Int
  /// Values in the whole text, arrays and objects too. Bounds memory: two bytes of text can make a value of 32.
  public var valuesMax = Int.max
  /// Whether the text is a caller's, so that long runs of combining marks are refused. Stored text may have them.
  private(set) var isInput = false

  /// 16 MiB holds the largest bundle that a transaction's limits let through many times over; FHIR nests below 40 deep.
  public init(bytesMax: Int = 16 << 20, depthMax: Int = 128) {
    self.bytesMax = bytesMax
    self.depthMax = depthMax
  }

  public init(bytesMax: Int = 16 << 20, depthMax: Int = 128, valuesMax: Int) {
    self.init(bytesMax: bytesMax, depthMax: depthMax)
    self.valuesMax = valuesMax
  }

  /// For a text that comes from outside. FHIR has about 25 bytes for each value, so 16 MiB of it fit.
  package static let input = JSONLimits.input(valuesMax: 1_000_000)

  package static func input(bytesMax: Int = 16 << 20, depthMax: Int = 128, valuesMax: Int) -> JSONLimits {
    var limits = JSONLimits(bytesMax: bytesMax, depthMax: depthMax, valuesMax: valuesMax)
    limits.isInput = true
    return limits
  }
}
