import Glibc
import QuartetBase
import QuartetLogging
import QuartetSystem
import Synchronization
public import QuartetJSON

/// Where a command's results and messages go; tests give their own. It escapes control characters in all text.
public struct Console: Sendable {
  private let output: @Sendable ([UInt8]) -> Void
  private let errors: @Sendable ([UInt8]) -> Void
  /// Sets the message for the case that a signal ends the process.
  let setInterruptNotice: @Sendable ([UInt8]) -> Void
  /// The error that kept results from being written whole; 0: none did.
  public let lostOutput: @Sendable () -> Int32
  /// Whether somebody watches standard error, so that progress may redraw its line.
  public let isInteractive: Bool
  /// Whether results go to a terminal, and not to a file or a program.
  public let outputIsTerminal: Bool
  /// Whether messages go to systemd's journal, which takes a line without a priority for `info`.
  private let isJournal: Bool
  /// Whether messages are lines of JSON, as under `--json`.
  var isJSON = false

  public init(
    isInteractive: Bool = false, outputIsTerminal: Bool = false, isJournal: Bool = false,
    output: @escaping @Sendable ([UInt8]) -> Void,
    errors: @escaping @Sendable ([UInt8]) -> Void, lostOutput: @escaping @Sendable () -> Int32 = { 0 },
    setInterruptNotice: @escaping @Sendable ([UInt8]) -> Void = { _ in }
  ) {
    self.setInterruptNotice = setInterruptNotice
    self.lostOutput = lostOutput
    self.isJournal = isJournal
    self.output = output
    self.errors = errors
    self.isInteractive = isInteractive
    self.outputIsTerminal = outputIsTerminal
  }

  private static let lost = Atomic<Int32>(0)
  private static let hasWriteFailed = Atomic<Bool>(false)
  /// A command that prints without an end stops when its output is closed or full.
  var isOutputGone: Bool { Self.hasWriteFailed.load(ordering: .relaxed) }
  public static let standard = Console(
    isInteractive: isatty(2) == 1, outputIsTerminal: isatty(1) == 1, isJournal: LogWriter.leadsToJournal(2),
    output: { bytes in
      let code = LocalFiles.writeAll(bytes, to: 1)
      if code != 0 { hasWriteFailed.store(true, ordering: .relaxed) }
      // Whoever reads only the first lines has all that was wanted.
      if code != 0, code != EPIPE { lost.store(code, ordering: .relaxed) }
    }, errors: { LocalFiles.writeAll($0, to: 2) }, lostOutput: { lost.load(ordering: .relaxed) },
    setInterruptNotice: InterruptNotice.set)

  /// Results, byte for byte.
  public func write(_ bytes: [UInt8]) { output(bytes) }
  /// Several lines with their ends. Join them with `page` if they hold stored text.
  public func write(_ text: String) { output(Self.lines(text)) }
  /// Exactly one line: a line end within `text` is escaped.
  public func line(_ text: String) { output(Self.line(text) + [0x0A]) }
  /// One JSON document and a line end.
  public func json(_ value: JSONValue) { output(Self.json(value, .pretty)) }
  /// One JSON document in one line, of many.
  public func jsonLine(_ value: JSONValue) { output(Self.json(value, .compact)) }
  /// A message that is neither a warning nor an error. It is exactly one line.
  public func say(_ text: String) { if isJSON { say(json: ["message": .string(text)]) } else { errors(Self.line(text) + [0x0A]) } }
  /// A message that brings its own line ends.
  public func say(raw text: String) { errors(Self.lines(text)) }
  /// A message for programs, on one line.
  public func say(json value: JSONValue) { errors(Self.json(value, .compact)) }
  /// - Parameter code: the warning's name for programs, if it has one.
  func warn(_ text: String, code: String = "") {
    if isJSON { return say(Self.json(["warning": .string(code), "message": .string(text)], .compact), at: .warning) }
    clearProgress()
    say(Self.line("warning: \(text)") + [0x0A], at: .warning)
  }
  /// An error's message, which brings its own line ends.
  public func fail(_ text: String) { say(Self.lines(text), at: .error) }
  func fail(json value: JSONValue) { say(Self.json(value, .compact), at: .error) }

  private func say(_ lines: [UInt8], at level: LogLine.Level) {
    guard isJournal else { return errors(lines) }
    errors(lines.split(separator: 0x0A).flatMap { Array(level.journalPrefix.utf8) + $0 + [0x0A] })
  }

  private static func line(_ text: String) -> [UInt8] { Array(TerminalText.escaped(text, keeping: ["\t"]).utf8) }
  private static func lines(_ text: String) -> [UInt8] { Array(TerminalText.escaped(text, keeping: ["\t", "\n"]).utf8) }
  private static func json(_ value: JSONValue, _ style: JSONStyle) -> [UInt8] {
    TerminalText.escaped(json: value.serialized(style)) + [0x0A]
  }

  func clearScreen() { if isInteractive { output(Array("\u{1B}[H\u{1B}[2J".utf8)) } }
  func clearProgress() { progress("", isMilestone: false) }

  /// Puts `text` in the place of the progress line before; with nobody watching it says it only when `isMilestone`.
  public func progress(_ text: String, isMilestone: Bool) {
    if isInteractive {
      errors(Array("\r\u{1B}[K".utf8) + Self.line(text) + (isMilestone ? [0x0A] : []))
    } else if isMilestone {
      say(text)
    }
  }
}

extension [String] {
  /// These lines with their ends. A line end within one of them is escaped.
  var page: String { map { TerminalText.escaped($0, keeping: ["\t"]) + "\n" }.joined() }
}
