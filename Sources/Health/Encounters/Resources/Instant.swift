import QuartetBase

/// A moment as FHIR's `instant` has it, in milliseconds.
///
/// It orders calls in a queue and starts a clock towards a target; it never orders writes of different nodes, which revisions
/// do.
public struct Instant: Hashable, Comparable, Sendable, Codable {
  /// Since 1970-01-01T00:00:00Z; from there to the end of the year 9999, so that its text has one length and sorts.
  public let milliseconds: Int64

  private static let limit: Int64 = 253_402_300_800_000

  /// Returns nil outside the years 1970 to 9999.
  public init?(milliseconds: Int64) {
    guard (0..<Self.limit).contains(milliseconds) else { return nil }
    self.milliseconds = milliseconds
  }

  /// Later by `seconds`, which may be negative; stays within the years 1970 to 9999.
  public func adding(seconds: Int64) -> Instant {
    let span = Self.limit / 1_000
    let sum = milliseconds + min(max(seconds, -span), span) * 1_000
    return Instant(clamped: min(max(sum, 0), Self.limit - 1))
  }

  /// The same in milliseconds.
  func adding(milliseconds more: Int64) -> Instant {
    let span = Self.limit
    return Instant(clamped: min(max(milliseconds + min(max(more, -span), span), 0), Self.limit - 1))
  }

  /// Whole seconds from `other` to this, negative if this is earlier.
  public func seconds(since other: Instant) -> Int64 { (milliseconds - other.milliseconds) / 1_000 }

  private init(clamped: Int64) { milliseconds = clamped }

  public static func < (left: Self, right: Self) -> Bool { left.milliseconds < right.milliseconds }

  public init(from decoder: any Decoder) throws {
    self = try decoder.parse("milliseconds since 1970") { (stored: Int64) in Instant(milliseconds: stored) }
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(milliseconds)
  }

  /// 15 digits whose order as text is that of time.
  package var sortText: String { padded(milliseconds, 15) }
  /// 15 digits whose order as text is that of time, latest first.
  var reverseSortText: String { padded(999_999_999_999_999 - milliseconds, 15) }
}

extension Instant: CustomStringConvertible, LosslessStringConvertible {
  /// `2026-01-10T09:30:00Z`, with three digits of fraction if there is one.
  public var description: String {
    UTCText.time(milliseconds: milliseconds, showsFraction: milliseconds % 1_000 != 0)
  }

  /// Reads FHIR's `instant`: date, time to the second or finer, and a zone. Nil for anything else; digits beyond the
  /// millisecond are dropped, a leap second counts as the second before.
  public init?(_ text: String) {
    var reader = DigitReader(text)
    guard let year = reader.number(4), reader.take("-"), let month = reader.number(2), reader.take("-"),
      let day = reader.number(2), let date = CivilDate(year: year, month: month, day: day), reader.take("T"),
      let hour = reader.number(2), hour < 24, reader.take(":"), let minute = reader.number(2), minute < 60,
      reader.take(":"), let second = reader.number(2), second <= 60
    else { return nil }
    var fraction = 0
    if reader.take(".") {
      guard let read = reader.fraction() else { return nil }
      fraction = read
    }
    guard let offset = reader.zone(), reader.isAtEnd else { return nil }
    let seconds = date.daysSince1970 * 86_400 + hour * 3_600 + (minute - offset) * 60 + min(second, 59)
    self.init(milliseconds: Int64(seconds) * 1_000 + Int64(fraction))
  }
}

extension CivilDate {
  /// Reads `2026-01-10`.
  init?(_ text: String) {
    var reader = DigitReader(text)
    guard let year = reader.number(4), reader.take("-"), let month = reader.number(2), reader.take("-"),
      let day = reader.number(2), reader.isAtEnd
    else { return nil }
    self.init(year: year, month: month, day: day)
  }
}

private struct DigitReader {
  private var rest: Substring.UTF8View

  init(_ text: String) { rest = Substring(text).utf8 }

  var isAtEnd: Bool { rest.isEmpty }

  mutating func take(_ character: Unicode.Scalar) -> Bool {
    guard rest.first == UInt8(ascii: character) else { return false }
    rest.removeFirst()
    return true
  }

  mutating func number(_ digits: Int) -> Int? {
    var value = 0
    for _ in 0..<digits {
      guard let byte = rest.first, byte &- 0x30 < 10 else { return nil }
      value = value * 10 + Int(byte - 0x30)
      rest.removeFirst()
    }
    return value
  }

  /// One digit or more after the point, as milliseconds.
  mutating func fraction() -> Int? {
    var value = 0
    var count = 0
    while let byte = rest.first, byte &- 0x30 < 10 {
      if count < 3 { value = value * 10 + Int(byte - 0x30) }
      count += 1
      rest.removeFirst()
    }
    guard count > 0 else { return nil }
    for _ in count..<max(count, 3) { value *= 10 }
    return value
  }

  /// Minutes east of Greenwich.
  mutating func zone() -> Int? {
    if take("Z") { return 0 }
    let sign = take("+") ? 1 : take("-") ? -1 : 0
    guard sign != 0, let hours = number(2), hours <= 14, take(":"), let minutes = number(2), minutes < 60 else {
      return nil
    }
    return sign * (hours * 60 + minutes)
  }
}
