public import QuartetBase

/// One key of a settings file: its type, range, default and the text that explains it. Documentation is made from it.
public struct Knob: Hashable, Sendable {
  public enum Form: Hashable, Sendable {
    /// Any text that is not empty.
    case text
    /// The value names a file or a directory.
    case path
    case nodeName
    case nation
    case supplier
    /// `name=value, name=value`, possibly empty.
    case labels
    /// `host:port`; port 0 lets the system choose, where a listener is meant.
    case address(listening: Bool)
    case choice([String])
    case boolean
    case integer(ClosedRange<Int64>)
    case duration(ClosedRange<Interval>)
    /// Bytes.
    case size(ClosedRange<Int64>)
  }

  /// What holds when the key is absent.
  public enum Absence: Hashable, Sendable {
    case refused(example: SettingsValue)
    case means(SettingsValue)
    /// The setting is off.
    case off(example: SettingsValue)
  }

  public let key: String
  public let form: Form
  public let absence: Absence
  /// One or more plain sentences.
  public let doc: String

  public init(_ key: String, _ form: Form, _ absence: Absence, _ doc: String) {
    self.key = key
    self.form = form
    self.absence = absence
    self.doc = doc
  }

  /// The default, else the example.
  public var shownValue: SettingsValue {
    switch absence {
    case .refused(let value), .means(let value), .off(let value): value
    }
  }

  /// What is written there, for people: `a duration from 10ms to 10s`.
  public var allowed: String {
    switch form {
    case .text: "a non-empty string in double quotes"
    case .path: "a path in double quotes, without ~ or variables"
    case .nodeName: "a name in double quotes: 1 to 63 characters of a-z, 0-9 and -"
    case .nation: "one of " + Nation.allCases.map { "\"\($0)\"" }.joined(separator: ", ")
    case .supplier: "a name in double quotes: 1 to 63 letters, digits, -, _ and ."
    case .labels: "labels in double quotes, such as \"building=b1, ca=north\", each name once"
    case .address(let listening):
      "\"host:port\" with a host name, an IPv4 address or an [IPv6 address], and a port from 1 to 65535"
        + (listening ? "; with an IP address, port 0 lets the system choose" : "")
    case .choice(let choices): "one of " + choices.map { "\"\($0)\"" }.joined(separator: ", ")
    case .boolean: "true or false"
    case .integer(let range): "an integer from \(range.lowerBound) to \(range.upperBound)"
    case .duration(let range): Self.between("a duration", .duration(range.lowerBound), .duration(range.upperBound))
    case .size(let range): Self.between("a size", .size(range.lowerBound), .size(range.upperBound))
    }
  }

  private static func between(_ what: String, _ low: SettingsValue, _ high: SettingsValue) -> String {
    "\(what) from \(low) to \(high)"
  }

  /// TOML has no durations and sizes, so people write them in quotes.
  func unquoted(_ value: SettingsValue) -> SettingsValue {
    guard case .text(let text) = value else { return value }
    switch form {
    case .boolean, .integer, .duration, .size: return SettingsValue(word: text) ?? .word(text)
    default: return value
    }
  }

  /// Why `value` may not stand here; nil when it may.
  func refusal(of value: SettingsValue) -> SettingsProblem.Kind? {
    guard let refusal = plainRefusal(of: value) else { return nil }
    // The line would look right beside the usual message.
    guard let odd = TypedText.oddCharacter(in: value.description.unicodeScalars) else { return refusal }
    return .unwanted(key: key, what: odd, mend: SettingsProblem.retype)
  }

  private func plainRefusal(of value: SettingsValue) -> SettingsProblem.Kind? {
    func range(_ isInside: Bool) -> SettingsProblem.Kind? { isInside ? nil : .outOfRange(key: key, allowed: allowed) }
    switch (form, value) {
    case (.text, .text(let text)): return range(!text.isEmpty)
    case (.path, .text(let text)): return range(!text.isEmpty) ?? refusal(ofPath: text)
    case (.nodeName, .text(let text)): return range(NodeID(text) != nil)
    case (.nation, .text(let text)): return range(Nation(typed: text) != nil)
    case (.supplier, .text(let text)): return range(Supplier(text) != nil)
    case (.labels, .text(let text)): return range(Self.labels(text) != nil)
    case (.address(let listening), .text(let text)): return range(Self.isAddress(text, portFrom: listening ? 0 : 1))
    case (.choice(let choices), .text(let text)): return range(choices.contains(text))
    case (.boolean, .boolean): return nil
    case (.integer(let allowed), .integer(let number)): return range(allowed.contains(number))
    case (.duration(let allowed), .duration(let interval)): return range(allowed.contains(interval))
    case (.size(let allowed), .size(let bytes)): return range(allowed.contains(bytes))
    default: return .wrongType(key: key, expected: allowed, mend: "\(hint(for: value)), such as `\(key) = \(shownValue)`")
    }
  }

  /// A node would make a directory of that very name, and its data would not be where the administrator looks.
  private func refusal(ofPath path: String) -> SettingsProblem.Kind? {
    if let notation = TypedText.shellNotation(in: path) {
      return .unwanted(key: key, what: "\(notation), which is not expanded here", mend: "write the full path")
    }
    let scalars = ArraySlice(path.unicodeScalars)
    let isHidden = scalars.contains { $0 != " " && (TypedText.isBlank($0) || $0.properties.generalCategory == .control) }
    guard isHidden || scalars.trimmed != scalars else { return nil }
    return .unwanted(key: key, what: "a leading or trailing space, a tab or a newline", mend: "remove it")
  }

  private func hint(for value: SettingsValue) -> String {
    switch form {
    case .duration: return "write a whole number with ms, s, m, h, d, w, mo or y"
    case .size:
      let upper = value.description.uppercased()
      let unit = upper.drop { $0.isNumber || $0 == " " }
      let meant = SettingsValue.sizeUnits.dropFirst().first { $0.name.first == unit.first }
      guard let meant, unit.count <= 3, let number = Int(upper.prefix(while: \.isNumber)) else {
        return "write a whole number with B, KiB, MiB, GiB or TiB"
      }
      return "did you mean \(number)\(meant.name)? Sizes count in powers of 1024"
    case .boolean: return "write it in lower case"
    case .integer: return "use only digits"
    default: return "put the value in double quotes"
    }
  }

  /// Reads `name=value, name=value`; nil when a part is no label or a name is given twice.
  static func labels(_ text: String) -> [NodeLabel]? {
    var labels: [NodeLabel] = []
    for part in text.split(separator: ",") {
      let sides = part.split(separator: "=", omittingEmptySubsequences: false)
      guard sides.count == 2, let label = NodeLabel(trimmed(sides[0]), trimmed(sides[1])) else { return nil }
      guard !labels.contains(where: { $0.name == label.name }) else { return nil }
      labels.append(label)
    }
    return labels
  }

  private static func trimmed(_ text: Substring) -> String {
    var slice = text.drop { $0 == " " }
    while slice.last == " " { slice.removeLast() }
    return String(slice)
  }

  static func isAddress(_ text: String, portFrom lowest: Int) -> Bool {
    // A node listens at a name only when that resolves, and has to tell its port before.
    HostAndPort(text).map { $0.port >= ($0.isName ? 1 : lowest) } ?? false
  }
}
