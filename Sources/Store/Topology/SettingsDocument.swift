import QuartetBase

/// A settings file taken apart, each value with its line. What the keys mean is the schema's business.
///
/// The language: `# comment`, `key = value`, `[table]`, and `[[table]]` for tables that are repeated. Keys and table
/// names are of `a-z`, `0-9`, `-` and `_`. A comment may follow a value. ``TypedText`` says which encodings, line ends
/// and blanks are read.
public struct SettingsDocument: Hashable, Sendable {
  public struct Entry: Hashable, Sendable {
    public var key: String
    public var value: SettingsValue
    public var line: Int
  }

  public struct Table: Hashable, Sendable {
    /// Empty for what stands before the first table.
    public var name: String
    public var isRepeated: Bool
    public var line: Int
    public var entries: [Entry]
  }

  /// In the order of the file; the first is the one without a name.
  public private(set) var tables: [Table] = [Table(name: "", isRepeated: false, line: 0, entries: [])]
  /// Lines that could not be read; the rest of the file was.
  public private(set) var problems: [SettingsProblem] = []

  /// Nobody writes a settings file of this size by intent.
  public static let bytesMax = 1 << 20

  /// Total: every text gives a document, with its problems listed.
  public init(parsing bytes: [UInt8]) {
    guard bytes.count <= Self.bytesMax else {
      refuse(0, SyntaxFault("the file is larger than \(Self.bytesMax) bytes", "is it the right file?"))
      return
    }
    guard let text = try? TypedText.decode(bytes) else {
      refuse(0, SyntaxFault("the file is not UTF-8", "save the file as UTF-8"))
      return
    }
    let scalars = Array(text.unicodeScalars)
    for (index, line) in scalars.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
      do {
        try read(line.trimmed, index + 1)
      } catch {
        let odd = TypedText.oddCharacter(in: line.prefix { $0 != "#" }.filter { !TypedText.isBlank($0) })
        refuse(index + 1, odd.map { SyntaxFault("the line has \($0)", SettingsProblem.retype) } ?? error)
      }
    }
  }

  /// The same of a text.
  public init(parsing text: String) { self.init(parsing: Array(text.utf8)) }

  private mutating func read(_ line: ArraySlice<Unicode.Scalar>, _ number: Int) throws(SyntaxFault) {
    guard !line.isEnd else { return }
    if line.first == "[" { return try readTable(line, number) }
    let key = String(line.prefix(while: isInName))
    var rest = line.drop(while: isInName).trimmed
    guard !key.isEmpty, rest.popFirst() == "=" else {
      throw SyntaxFault("the line is not a comment, a `key = value` pair or a table header")
    }
    if let dot = key.firstIndex(of: ".") {
      throw SyntaxFault("a key must not contain a dot", "write `\(key[dot...].dropFirst()) = …` below the line [\(key[..<dot])]")
    }
    rest = rest.trimmed
    let value = try SettingsValue.read(&rest)
    guard rest.isEnd else { throw SyntaxFault("there is unexpected text after the value") }
    if let other = tables[tables.count - 1].entries.first(where: { $0.key == key }) {
      problems.append(SettingsProblem(line: number, .duplicateKey(key: key, first: other.line)))
    } else {
      tables[tables.count - 1].entries.append(Entry(key: key, value: value, line: number))
    }
  }

  private mutating func readTable(_ line: ArraySlice<Unicode.Scalar>, _ number: Int) throws(SyntaxFault) {
    let opening = line.prefix(2).count { $0 == "[" }
    let inner = line.dropFirst(opening).trimmed
    let name = String(inner.prefix(while: isInName))
    let rest = inner.drop(while: isInName).trimmed
    let closing = rest.prefix { $0 == "]" }.count
    // Entries below a line that cannot be read belong to a table of no known name, which the schema passes over.
    let readable = !name.isEmpty && closing == opening && rest.dropFirst(closing).isEnd
    tables.append(Table(name: readable ? name : Self.unreadable, isRepeated: opening == 2, line: number, entries: []))
    if !readable { throw SyntaxFault("the line is not a valid table header") }
  }

  /// No name of a table in a file can be this.
  static let unreadable = "?"

  private mutating func refuse(_ line: Int, _ fault: SyntaxFault) {
    problems.append(SettingsProblem(line: line, .syntax(what: fault.what, mend: fault.mend)))
  }
}

/// Why a line cannot be read.
struct SyntaxFault: Error {
  let what: String
  let mend: String

  init(_ what: String, _ mend: String = "write `key = value`, `[table]`, `[[table]]` or `# comment`") {
    self.what = what
    self.mend = mend
  }
}

/// No schema has capitals in a name, or dots in a key. They are read so that the message can say what was meant.
private func isInName(_ scalar: Unicode.Scalar) -> Bool {
  switch scalar {
  case "a"..."z", "A"..."Z", "0"..."9", "-", "_", ".": true
  default: false
  }
}

extension ArraySlice<Unicode.Scalar> {
  var trimmed: Self {
    var slice = drop(while: TypedText.isBlank)
    while let last = slice.last, TypedText.isBlank(last) { slice.removeLast() }
    return slice
  }

  /// Whether nothing but a comment is left of a line.
  fileprivate var isEnd: Bool { trimmed.first.map { $0 == "#" } ?? true }
}

extension String {
  init(_ scalars: ArraySlice<Unicode.Scalar>) { self.init(UnicodeScalarView(scalars)) }
}
