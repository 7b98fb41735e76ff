public import QuartetJSON

/// Reads a text that may be a Bundle of any size and gives its entries one by one, so that no more than one of them has to
/// be in memory. Whoever takes an entry parses it; what stands around the entries is kept and parsed here at the end, so
/// that a text that is no JSON never passes as sound.
public struct BundleScanner: Sendable {
  /// One element of `entry`.
  public struct Entry: Hashable, Sendable {
    /// From 0.
    public var index: Int
    /// Where it begins, from 1.
    public var line: Int
    /// Nil when it is larger than the limit.
    public var bytes: [UInt8]?
  }

  /// What a part of the text holds.
  public struct Scan: Hashable, Sendable {
    /// Entries that end in it, before the fault.
    public var entries: [Entry] = []
    /// Why nothing behind it can be read.
    public var fault: Fault?
  }

  /// Why the text cannot be read on.
  public enum Fault: Error, Hashable, Sendable, CustomStringConvertible {
    case notAnObject(line: Int)
    case entryNotAnObject(line: Int)
    case separator(line: Int)
    case bracket(line: Int)
    case endOfText(line: Int)
    case trailing(line: Int)
    case tooLarge(line: Int)
    case malformed(line: Int, JSONError.Reason)

    public var line: Int {
      switch self {
      case .notAnObject(let line), .entryNotAnObject(let line), .separator(let line), .bracket(let line),
        .endOfText(let line), .trailing(let line), .tooLarge(let line), .malformed(let line, _):
        line
      }
    }

    public var description: String {
      switch self {
      case .notAnObject: "the text is not a JSON object"
      case .entryNotAnObject: "an entry is not a JSON object"
      case .separator: "entries must be separated by one comma, with none after the last"
      case .bracket: "a closing bracket does not match the opening one"
      case .endOfText: "the text ends inside a value"
      case .trailing: "there is unexpected text after the end of the value"
      case .tooLarge: "the bundle's fields other than 'entry' are too large"
      case .malformed(_, let reason): "\(reason)"
      }
    }
  }

  /// Members of the outermost object that are texts: `resourceType`, `type` and `id` among them.
  public private(set) var header: [String: String] = [:]
  /// Entries so far.
  public private(set) var count = 0

  private enum Place { case first, afterEntry, afterComma }

  private let bytesMax: Int
  private var fault: Fault?
  private var line = 1
  /// The brackets that are open are the first ``depth`` of these. Deeper nesting ends the reading. An entry that is only a
  /// little too deep for the parser is still given, so that it is refused alone.
  private var open = [UInt8](repeating: 0, count: 1_024)
  private var depth = 0
  /// Bytes of the outermost object itself that are no blanks. A Bundle has some hundred.
  private var outerBytes = 0
  private static let outerBytesMax = 64 << 10
  private var isInText = false
  private var isEscaped = false
  private var isOver = false
  /// The text that is being read in the outermost object, without its quotes.
  private var text: [UInt8]?
  /// The member whose value comes next, or is being read; nil where a name is expected.
  private var name: String?
  /// Whether it is between the brackets of `entry`, and where there.
  private var isInEntries = false
  private var place = Place.first
  /// The entry that is being read.
  private var entry: [UInt8]?
  private var entryLine = 0
  private var isOversize = false
  /// Everything but what stands between the brackets of `entry`.
  private var rest: [UInt8] = []
  /// The line in ``rest`` on which these brackets stand, and how many lines they hold.
  private var entriesLine = Int.max
  private var linesInEntries = 0

  /// - Parameter bytesMax: of an entry, and of all that stands around the entries.
  public init(bytesMax: Int) { self.bytesMax = bytesMax }

  /// Takes the next part of the text. After a fault nothing more is read.
  public mutating func feed(_ bytes: [UInt8]) -> Scan {
    var scan = Scan()
    do throws(Fault) {
      guard fault == nil else { return Scan(fault: fault) }
      var position = 0
      while position < bytes.count {
        let end = skipInner(bytes, from: position)
        try keep(bytes[position..<min(end + 1, bytes.count)])
        if end < bytes.count { try take(bytes[end], &scan.entries) }
        position = end + 1
      }
    } catch {
      fault = error
    }
    scan.fault = fault
    return scan
  }

  /// Tells that the text ends here.
  public func finish() throws(Fault) { _ = try envelope() }

  /// The same, but returns the bundle without its entries.
  package func envelope() throws(Fault) -> JSONValue {
    if let fault { throw fault }
    guard isOver else { throw depth == 0 && !isInText ? .notAnObject(line: line) : .endOfText(line: line) }
    do throws(JSONError) {
      return try JSONValue(parsing: rest, limits: .input(bytesMax: bytesMax, valuesMax: JSONLimits.input.valuesMax))
    } catch {
      guard !error.hasTooManyValues else { throw .tooLarge(line: line) }
      throw .malformed(line: error.line < entriesLine ? error.line : error.line + linesInEntries, error.reason)
    }
  }

  /// Passes over white space, and over what stands deeper than the members and entries of the outermost object. Returns
  /// the position of the first byte that ``take(_:_:)`` must see.
  ///
  /// Nearly every byte goes through this loop, also in builds without optimisation. So it calls no function.
  private mutating func skipInner(_ bytes: [UInt8], from start: Int) -> Int {
    let floor = isInEntries ? 3 : 2
    let (count, depthMax, isTextWanted) = (bytes.count, open.count, text != nil)
    var (position, lines, depth, isInText, isEscaped) = (start, 0, self.depth, self.isInText, self.isEscaped)
    bytes.withUnsafeBufferPointer { bytes in
      open.withUnsafeMutableBufferPointer { open in
        guard !isTextWanted, let bytes = bytes.baseAddress, let open = open.baseAddress else { return }
        while position < count {
          let byte = bytes[position]
          if isInText {
            if isEscaped {
              isEscaped = false
            } else if byte == 0x5C {
              isEscaped = true
            } else if byte == 0x22 {
              isInText = false
            }
          } else if depth < floor {
            guard byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 else { return }
          } else if byte == 0x22 {
            isInText = true
          } else if byte == 0x5B || byte == 0x7B {
            guard depth < depthMax else { return }
            open[depth] = byte
            depth += 1
          } else if byte == 0x5D || byte == 0x7D {
            // In ASCII each closing bracket stands two places after its opening one.
            guard depth > floor, open[depth - 1] + 2 == byte else { return }
            depth -= 1
          }
          if byte == 0x0A { lines += 1 }
          position += 1
        }
      }
    }
    (self.depth, self.isInText, self.isEscaped) = (depth, isInText, isEscaped)
    line += lines
    if isInEntries { linesInEntries += lines }
    return position
  }

  private mutating func take(_ byte: UInt8, _ entries: inout [Entry]) throws(Fault) {
    if byte == 0x0A { line += 1 }
    if !isInEntries {
      outerBytes += 1
      guard outerBytes <= Self.outerBytesMax else { throw .tooLarge(line: line) }
    }
    if isInText {
      takeInText(byte)
      return
    }
    switch byte {
    case 0x7B, 0x5B: try takeOpening(byte)
    case 0x7D, 0x5D: try takeClosing(byte, &entries)
    case 0x2C: try takeComma()
    default:
      guard depth > 0 else { throw isOver ? .trailing(line: line) : .notAnObject(line: line) }
      if isInEntries { throw .entryNotAnObject(line: line) }
      guard byte == UInt8(ascii: "\"") else { return }
      isInText = true
      text = []
    }
  }

  private mutating func takeInText(_ byte: UInt8) {
    if isEscaped {
      isEscaped = false
    } else if byte == UInt8(ascii: "\\") {
      isEscaped = true
    } else if byte == UInt8(ascii: "\"") {
      isInText = false
      if let text { endText(String(decoding: text, as: UTF8.self)) }
      text = nil
      return
    }
    text?.append(byte)
    // Nothing that is looked for is long, so the rest is passed over.
    if let text, text.count == 256 {
      endText(String(decoding: text, as: UTF8.self))
      self.text = nil
    }
  }

  private mutating func endText(_ text: String) {
    if let name {
      if header.count < 32 { header[name] = text }
    } else {
      name = text
    }
  }

  private mutating func takeComma() throws(Fault) {
    switch depth {
    case 0: throw isOver ? .trailing(line: line) : .notAnObject(line: line)
    case 1: name = nil
    case 2 where isInEntries:
      guard place == .afterEntry else { throw .separator(line: line) }
      place = .afterComma
    default: break
    }
  }

  private mutating func takeOpening(_ byte: UInt8) throws(Fault) {
    guard depth < open.count else { throw .malformed(line: line, .tooDeep(limit: JSONLimits.input.depthMax)) }
    if depth == 0, isOver || byte != UInt8(ascii: "{") { throw isOver ? .trailing(line: line) : .notAnObject(line: line) }
    if isInEntries, depth == 2 {
      guard byte == UInt8(ascii: "{") else { throw .entryNotAnObject(line: line) }
      guard place != .afterEntry else { throw .separator(line: line) }
      entry = [byte]
      entryLine = line
      isOversize = false
    }
    if depth == 1, byte == UInt8(ascii: "["), name == "entry" {
      isInEntries = true
      place = .first
      if entriesLine == .max { entriesLine = line }
    }
    open[depth] = byte
    depth += 1
  }

  private mutating func takeClosing(_ byte: UInt8, _ entries: inout [Entry]) throws(Fault) {
    guard depth > 0 else { throw isOver ? .trailing(line: line) : .notAnObject(line: line) }
    guard (open[depth - 1] == UInt8(ascii: "{")) == (byte == UInt8(ascii: "}")) else { throw .bracket(line: line) }
    depth -= 1
    if isInEntries, depth == 2, let bytes = entry {
      entries.append(Entry(index: count, line: entryLine, bytes: isOversize ? nil : bytes))
      count += 1
      entry = nil
      place = .afterEntry
    } else if isInEntries, depth == 1 {
      guard place != .afterComma else { throw .separator(line: line) }
      isInEntries = false
      rest.append(byte)
    } else if depth == 0 {
      isOver = true
    }
  }

  /// Adds bytes to the entry that is being read, or to what stands around the entries.
  private mutating func keep(_ bytes: ArraySlice<UInt8>) throws(Fault) {
    guard isInEntries else {
      guard rest.count + bytes.count <= bytesMax else { throw .tooLarge(line: line) }
      return rest.append(contentsOf: bytes)
    }
    guard let count = entry?.count, !isOversize else { return }
    isOversize = count + bytes.count > bytesMax
    if isOversize { entry = [] } else { entry?.append(contentsOf: bytes) }
  }
}
