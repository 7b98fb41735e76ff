public import QuartetBase
import Glibc
import QuartetNetwork
import Synchronization
public import QuartetTopology

/// One line per event on a stream of the operating system. Ids, sizes and hashes only: never a key or a value. What is told
/// again and again is written at a falling rate (``Repetitions``): a node that is refused says so ten times a second.
public struct NodeLog: Sendable {
  let node: String
  private let level: NodeConfiguration.LogLevel
  private let descriptor: Int32
  private let repetitions = Shared()

  private final class Shared: Sendable {
    let state = Mutex(Repetitions())
  }

  public init(node: String, level: NodeConfiguration.LogLevel, descriptor: Int32 = 2) {
    self.node = node
    self.level = level
    self.descriptor = descriptor
  }

  public func error(_ text: @autoclosure () -> String) { write(.error, text) }
  public func warning(_ text: @autoclosure () -> String) { write(.warning, text) }
  /// - Parameter fact: what stays the same from line to line where the text names what changes, such as a connection.
  func warning(_ text: @autoclosure () -> String, fact: String) { write(.warning, text, fact: fact) }
  public func info(_ text: @autoclosure () -> String) { write(.info, text) }
  public func debug(_ text: @autoclosure () -> String) { write(.debug, text) }

  private func write(_ line: NodeConfiguration.LogLevel, _ text: () -> String, fact: String? = nil) {
    guard rank(line) >= rank(level) else { return }
    var text = text()
    if line != .debug {
      guard let silent = repetitions.state.withLock({ $0.tell(fact ?? text, at: Clock.now()) }) else { return }
      if silent > 0 { text += " (and \(silent) times since this was last written)" }
    }
    let bytes = Array("\(Self.timestamp(Clock.wall())) \(line.rawValue) \(node) \(TerminalText.escaped(text))\n".utf8)
    // The reactor writes too: a pipe that nobody empties, or a terminal that was halted, must not make the node deaf.
    var target = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
    guard poll(&target, 1, 0) != 0 else { return }
    // One write, so that lines of threads do not mix; a log that cannot be written must not stop the node.
    bytes.withUnsafeBytes { _ = Glibc.write(descriptor, $0.baseAddress, $0.count) }
  }

  private func rank(_ level: NodeConfiguration.LogLevel) -> Int {
    NodeConfiguration.LogLevel.allCases.firstIndex(of: level) ?? 0
  }

  /// RFC 3339 in UTC with milliseconds.
  public static func timestamp(_ time: WallTime) -> String {
    UTCText.time(milliseconds: time.milliseconds, showsFraction: true)
  }
}
