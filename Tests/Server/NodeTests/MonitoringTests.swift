import Glibc
import QuartetBase
import QuartetJSON
import QuartetLogging
import QuartetWire
import Testing

@testable import QuartetNode

struct MonitoringTests {
  /// Simulates one health check per second, failing at each `x` in the pattern, and returns the resulting log lines.
  private func lines(_ pattern: String) -> [String] {
    var tracker = OutageTracker<Int>()
    for (second, mark) in pattern.enumerated() {
      tracker.observe(0, problem: mark == "x" ? "lost" : nil, recovery: "back", at: .zero + .seconds(Int64(second)))
    }
    return tracker.takeLines().map { "\($0.level) \($0.text)" }
  }

  @Test("Each outage has two lines, and a start or a short break has none")
  func outages() {
    #expect(lines("xxxxxxxxxx.xx.x.") == [])
    #expect(lines(".xxxxx..xxx") == ["warning lost", "info back after 5.0s", "warning lost"])
    #expect(lines(String(repeating: "x", count: 45) + ".") == ["warning lost", "info back after 45s"])
  }

  @Test("A supplier is lost only when all its nodes are")
  func suppliers() {
    let status = NodeStatus(
      node: "c-1", nation: "wales", supplier: "C", version: "", store: .zero, cluster: .zero, bootCount: 1, pid: 1,
      uptime: .zero, memory: 0, diskFree: 0, diskUsed: 0, isLowOnSpace: false, fsyncAge: .zero, fsyncWorst: .zero,
      sqliteVersion: "", hasWALResetFix: true, notServing: "", peers: [], groups: [])
    let peers = ["A1", "A2", "B1", "B2"].map {
      NodeOutageReporter.Peer(
        name: $0, supplier: String($0.prefix(1)), problem: $0 == "B2" ? nil : "gone", silentSince: .zero)
    }
    var outages = NodeOutageReporter()
    let log = outages.review(status, peers: peers, isReady: true, at: .zero + .seconds(20)).map(\.text).joined()
    #expect(log.contains("all nodes of supplier A") && !log.contains("all nodes of supplier B"))
  }

  @Test("Only the journal's own stream gets a priority, and JSON stays one line", arguments: [false, true])
  func formats(isJournal: Bool) throws {
    var ends: [Int32] = [0, 0]
    var pipeFacts = stat()
    try #require(pipe(&ends) == 0)
    defer { for end in ends { close(end) } }
    fstat(ends[1], &pipeFacts)
    let stream = "\(pipeFacts.st_dev):\(pipeFacts.st_ino + (isJournal ? 0 : 1))"
    LogWriter(source: "wales-1", isJSON: true, descriptor: ends[1], journalStream: stream)
      .write(LogLine(.warning, "a \"b\"\n<3>c"))
    var buffer = [UInt8](repeating: 0, count: 200)
    let count = read(ends[0], &buffer, buffer.count)
    let bytes = buffer.prefix(count)
    #expect(bytes.starts(with: "<4>".utf8) == isJournal && bytes.firstIndex(of: 0x0A) == count - 1)
    let json = try JSONValue(parsing: Array(bytes.dropFirst(isJournal ? 3 : 0)))
    #expect(json["level"] == "warning" && json["source"] == "wales-1" && json["message"] == "a \"b\"\n<3>c")
  }

  @Test("Each batch is timed once, and those of an earlier term not at all")
  func commits() {
    var timer = CommitTimer()
    var times: [Int64] = []
    let turns: [(at: Int64, term: UInt64, last: UInt64, commit: UInt64)] = [
      (0, 1, 5, 5), (10, 1, 7, 5), (12, 1, 7, 6), (14, 1, 8, 6), (20, 1, 9, 8), (900, 3, 12, 11), (903, 3, 12, 12),
    ]
    for (at, term, last, commit) in turns {
      timer.observe(term: Term(term), last: LogIndex(last), commit: LogIndex(commit), at: .zero + .milliseconds(at)) {
        times.append($0.milliseconds)
      }
    }
    #expect(times == [10, 6, 3])
  }
}
