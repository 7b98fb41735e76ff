public import QuartetBase
import QuartetLogging
import QuartetNetwork
import Synchronization
public import QuartetTopology

/// One line per event on a stream of the operating system. Ids, sizes and hashes only: never a key or a value. What is told
/// again and again is written at a falling rate (``Repetitions``): a node that is refused says so ten times a second.
public struct NodeLog: Sendable {
  let node: String
  private let writer: LogWriter
  private let shared = Shared()

  private final class Shared: Sendable {
    let repetitions = Mutex(Repetitions())
    let level = Atomic<Int>(0)
  }

  public init(node: String, level: NodeConfiguration.LogLevel, descriptor: Int32 = 2) {
    self.init(node: node, level: level, isJSON: false, descriptor: descriptor)
  }

  init(node: String, level: NodeConfiguration.LogLevel, isJSON: Bool, descriptor: Int32 = 2) {
    self.node = node
    writer = LogWriter(source: node, isJSON: isJSON, descriptor: descriptor)
    setLevel(level)
  }

  private func setLevel(_ level: NodeConfiguration.LogLevel) {
    let lowest: LogLine.Level =
      switch level {
      case .debug: .debug
      case .info: .info
      case .warning: .warning
      case .error: .error
      }
    shared.level.store(lowest.rawValue, ordering: .relaxed)
  }

  private func shows(_ level: LogLine.Level) -> Bool { level.rawValue <= shared.level.load(ordering: .relaxed) }

  /// Takes the level from the settings. Its line is written at any level, because an administrator waits for it.
  func reloadLevel(from settings: () throws -> NodeConfiguration) {
    do {
      let level = try settings().logLevel
      setLevel(level)
      writer.write(LogLine(.info, "the log level is now \(level.rawValue); other changed settings need a restart"))
    } catch {
      writer.write(LogLine(.warning, "cannot reload the settings, so the log level stays as it was: \(error)"))
    }
  }

  public func error(_ text: @autoclosure () -> String) { write(.error, text) }
  public func warning(_ text: @autoclosure () -> String) { write(.warning, text) }
  /// - Parameter fact: what stays the same from line to line where the text names what changes, such as a connection.
  func warning(_ text: @autoclosure () -> String, fact: String) { write(.warning, text, fact: fact) }
  public func info(_ text: @autoclosure () -> String) { write(.info, text) }
  public func debug(_ text: @autoclosure () -> String) { write(.debug, text) }

  /// Writes a change of state. A repeated one is not held back, or the log would end on the wrong state.
  func write(_ line: LogLine) { if shows(line.level) { writer.write(line) } }

  private func write(_ line: LogLine.Level, _ text: () -> String, fact: String? = nil) {
    guard shows(line) else { return }
    var text = text()
    if line != .debug {
      guard let silent = shared.repetitions.withLock({ $0.tell(fact ?? text, at: Clock.now()) }) else { return }
      if silent > 0 { text += " (repeats since it was last logged: \(silent))" }
    }
    writer.write(LogLine(line, text))
  }

  /// RFC 3339 in UTC with milliseconds.
  public static func timestamp(_ time: WallTime) -> String {
    UTCText.time(milliseconds: time.milliseconds, showsFraction: true)
  }
}
