import Glibc
import QuartetBase
import QuartetJSON
import QuartetNetwork

package struct LogLine: Equatable, Sendable {
  /// The raw values are the priorities of syslog.
  package enum Level: Int, Sendable {
    case error = 3
    case warning = 4
    case info = 6
    case debug = 7

    /// The journal takes a line's priority from this prefix, and removes it.
    package var journalPrefix: String { "<\(rawValue)>" }
  }

  package let level: Level
  package let text: String

  package init(_ level: Level, _ text: String) {
    self.level = level
    self.text = text
  }
}

/// Writes the log of a node or FHIR server, as text or as JSON, with one line for each event.
package struct LogWriter: Sendable {
  private let source: String
  private let isJSON: Bool
  private let descriptor: Int32
  private let isJournal: Bool

  /// - Parameter source: the name of the node or server.
  package init(source: String, isJSON: Bool, descriptor: Int32 = 2, journalStream: String? = nil) {
    self.source = source
    self.isJSON = isJSON
    self.descriptor = descriptor
    isJournal = Self.leadsToJournal(descriptor, journalStream: journalStream)
  }

  /// - Parameter journalStream: overrides `JOURNAL_STREAM`, which holds the device and inode of the stream to the journal.
  ///   A child with redirected output inherits that variable too, so systemd.exec(5) asks programs to compare it with
  ///   their own stream.
  package static func leadsToJournal(_ descriptor: Int32, journalStream: String? = nil) -> Bool {
    let journal: String? = journalStream ?? getenv("JOURNAL_STREAM").map { String(cString: $0) }
    var stream = stat()
    return fstat(descriptor, &stream) == 0 && journal == "\(stream.st_dev):\(stream.st_ino)"
  }

  package func write(_ line: LogLine) {
    let prefix: String = isJournal ? line.level.journalPrefix : ""
    let bytes: [UInt8] = Array(prefix.utf8) + format(line) + [0x0A]
    // Drop the line if the output is not writable. Event loops log too, so a full pipe or a paused terminal must not
    // block them.
    var target = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
    guard poll(&target, 1, 0) != 0 else { return }
    // Use a single write, so that lines from different threads do not interleave.
    bytes.withUnsafeBytes { _ = Glibc.write(descriptor, $0.baseAddress, $0.count) }
  }

  private func format(_ line: LogLine) -> [UInt8] {
    let time: String = UTCText.time(milliseconds: Clock.wall().milliseconds, showsFraction: true)
    guard isJSON else { return Array("\(time) \(line.level) \(source) \(TerminalText.escaped(line.text))".utf8) }
    let json: JSONValue = [
      "time": .string(time), "level": .string("\(line.level)"), "source": .string(source),
      "message": .string(line.text),
    ]
    return TerminalText.escaped(json: json.serialized(.compact))
  }
}
