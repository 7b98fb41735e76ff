import Glibc
import QuartetBase
import QuartetLogging
import QuartetTopology
import Testing

@testable import QuartetNode

@Suite("Repeated lines of the log")
struct RepetitionsTests {
  private func at(_ milliseconds: Int64) -> Moment { Moment(nanoseconds: 1_000_000_000) + .milliseconds(milliseconds) }

  @Test("A fact that is told ten times a second for a day is written fewer than forty times, and at least once an hour")
  func aDay() {
    var repetitions = Repetitions()
    var lines: [Int64] = []
    var counted = 0
    let day: Int64 = 24 * 3_600_000
    for time in stride(from: 0, to: day, by: 100) {
      guard let silent = repetitions.tell("refused", at: at(time)) else { continue }
      lines.append(time)
      counted += silent + 1
    }
    #expect(lines.prefix(4) == [0, 10_000, 30_000, 70_000])
    #expect(lines.count < 40)
    #expect(zip(lines, lines.dropFirst()).allSatisfy { $1 - $0 <= 3_600_000 })
    #expect(counted > Int(day / 100) - 36_001)
  }

  @Test("Each fact has a rate of its own, and one that comes back after a while is news")
  func news() {
    var repetitions = Repetitions()
    #expect(repetitions.tell("one", at: at(0)) == 0)
    #expect(repetitions.tell("two", at: at(1)) == 0)
    #expect(repetitions.tell("one", at: at(2)) == nil)
    #expect(repetitions.tell("one", at: at(200_000)) == 0)
  }

  @Test("Facts that never come twice leave no more behind than is bounded, and the ones that go on are kept")
  func bounded() {
    var repetitions = Repetitions()
    for number in 0..<5_000 {
      _ = repetitions.tell("goes on", at: at(Int64(number)))
      #expect(repetitions.tell("fact \(number)", at: at(Int64(number))) == 0)
    }
    #expect(repetitions.count <= 256)
    #expect(repetitions.tell("goes on", at: at(5_000)) == nil)
  }

  @Test("A log writes a repeated line once, whatever changes in its text; at level debug it writes all")
  func lines() throws {
    var ends: [Int32] = [0, 0]
    try #require(pipe(&ends) == 0)
    let log = NodeLog(node: "wales-1", level: .debug, descriptor: ends[1])
    for number in 0..<50 {
      log.warning("connection \(number) is closed: not Quartet's protocol", fact: "not Quartet's protocol")
      log.info("follows nobody")
    }
    for _ in 0..<3 { log.debug("a link is down") }
    close(ends[1])
    var bytes = [UInt8](repeating: 0, count: 65_536)
    let count = read(ends[0], &bytes, bytes.count)
    close(ends[0])
    let lines = String(decoding: bytes[..<max(count, 0)], as: UTF8.self).split(separator: "\n")
    #expect(lines.count == 5)
    #expect(lines.first?.hasSuffix("warning wales-1 connection 0 is closed: not Quartet's protocol") == true)
  }
}
