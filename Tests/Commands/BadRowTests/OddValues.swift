import QuartetBase
import QuartetJSON
import QuartetModel

/// Generates malformed keys and values, which no real operation would write.
struct OddValues {
  var random: SplitMix64

  private static let numbers: [String] = [
    "0", "-1", "2147483647", "4000000000", "9999999999", "9223372036854775807", "-9223372036854775808",
    "9223372036854775808", "18446744073709551615", "253402300799999", "1e999", "0.5",
  ]
  private static let long = String(repeating: "Long text é ", count: 900)
  private static let texts: [String] = [
    "", "unknown", "9999-12-31T23:59:59Z", "1970-01-01T00:00:00Z", "0000", "\u{301}/\u{1B}[2J\n", long,
    "\(String(repeating: "T", count: 1_100))/x", "Task/none", "hand-over from england to wales/RT4",
  ]
  private static let keyParts: [[UInt8]] =
    (numbers + ["", "unknown", "x", "a/b/c", "\u{301}", String(repeating: "K", count: 300)]).map { Array($0.utf8) }
    + [[0], [0xFF, 0xFE], [UInt8](repeating: 0x80, count: 400)]

  mutating func any<Element>(of elements: [Element]) -> Element { elements[random.below(elements.count)] }

  /// Returns a malformed value. Usually it is the row's valid JSON with one part changed, which passes the first
  /// checks.
  mutating func value(for row: KeyValue?) -> [UInt8] {
    let sound = row?.value?.bytes ?? []
    if !random.oneIn(4), let json = try? JSONValue(parsing: sound) { return changed(json).serialized() }
    switch random.below(6) {
    case 0: return []
    case 1: return (0..<20).map { _ in UInt8(random.below(256)) }
    case 2: return Array(sound.prefix(sound.count / 2))
    case 3: return [UInt8](repeating: UInt8(ascii: "["), count: 5_000)
    case 4: return Array(any(of: Self.texts).utf8)
    default: return part().serialized()
    }
  }

  /// Returns a malformed key under `prefix`: `key` with one component replaced, or one random component if `key` is
  /// nil.
  mutating func key(under prefix: String, like key: Key?) -> Key {
    let slash = UInt8(ascii: "/")
    var parts = (key?.bytes ?? []).dropFirst(prefix.utf8.count).split(separator: slash).map(Array.init)
    if parts.isEmpty { parts = [[]] }
    parts[random.below(parts.count)] = any(of: Self.keyParts)
    return Key(Array((Array(prefix.utf8) + parts.joined(separator: [slash])).prefix(Limits.keyBytesMax)))
  }

  private mutating func part() -> JSONValue {
    switch random.below(5) {
    case 0, 1: return number()
    case 2: return .string(any(of: Self.texts))
    case 3: return (0..<110).reduce(JSONValue.null) { inner, _ in [inner] }
    default: return any(of: [.null, true, [], [:], [[], [:], nil]])
    }
  }

  private mutating func number() -> JSONValue { .number(JSONNumber(any(of: Self.numbers))!) }

  private mutating func changed(_ json: JSONValue) -> JSONValue {
    switch json {
    case .array(var elements) where !elements.isEmpty && !random.oneIn(8):
      let place = random.below(elements.count)
      elements[place] = changed(elements[place])
      return .array(elements)
    case .object(var members) where !members.isEmpty && !random.oneIn(12):
      let place = random.below(members.count)
      members[place].value = changed(members[place].value)
      return .object(members)
    case .number where !random.oneIn(4): return number()
    case .string where !random.oneIn(3): return .string(any(of: Self.texts + Self.numbers))
    default: return part()
    }
  }
}
