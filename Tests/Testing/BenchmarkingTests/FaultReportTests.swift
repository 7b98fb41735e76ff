import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import Testing

@Suite struct FaultReportTests {
  private let clean = WriteAudit(acknowledged: [Key("a")], storedVersions: [Key("a"): 1])
  private let doubled = WriteAudit(acknowledged: [Key("a")], storedVersions: [Key("a"): 2])

  private func lasted(_ milliseconds: Int64) -> Pause { .lasted(.milliseconds(milliseconds)) }

  /// The fault begins at 1,000 ms.
  private func pause(_ times: [Int64], gaveUp: Bool = false) -> Pause {
    let moments = times.map { Moment.zero + .milliseconds($0) }
    return Pause(acknowledgements: moments, faultBegan: Moment.zero + .seconds(1), gaveUp: gaveUp)
  }

  @Test func thePauseIsTheLongestGapThatEndsAfterTheFaultBegan() {
    #expect(pause([0, 990, 1_400, 1_420]) == lasted(410))
    #expect(pause([990, 1_400, 2_400]) == lasted(1_000))
  }

  @Test func writesThatStopForGoodCountAsNoWrites() {
    #expect(pause([990]) == .noWrites)
    #expect(pause([990, 1_010], gaveUp: true) == .noWrites)
  }

  @Test func runsWithoutWritesRaiseTheMedian() {
    #expect(Pause.median(of: []) == nil)
    #expect(Pause.median(of: [lasted(300), lasted(100)]) == lasted(200))
    #expect(Pause.median(of: [.noWrites, lasted(300), lasted(100)]) == lasted(300))
    #expect(Pause.median(of: [.noWrites, lasted(100)]) == .noWrites)
  }

  @Test func theAuditFindsLostAndDoubledWrites() {
    let stored: [Key: UInt64] = [Key("once"): 1, Key("twice"): 2, Key("unanswered"): 1]
    let audit = WriteAudit(acknowledged: [Key("once"), Key("twice"), Key("lost")], storedVersions: stored)
    #expect(audit.lost == 1)
    #expect(audit.doubled == 1)
  }

  @Test func onlyQuartetFailsTheAudit() throws {
    var report = FaultReport(try FaultOptions([]))
    report.runs.append(.init(FaultCase(.mtu, at: .a, on: .etcd), pause: .noWrites, audit: doubled))
    #expect(report.exitCode == 0)
    report.failures.append("a node did not start")
    #expect(report.exitCode == 69)
    report.runs.append(.init(FaultCase(.mtu, at: .a, on: .quartetLibrary), pause: lasted(1), audit: doubled))
    #expect(report.exitCode == 1)
  }

  @Test func theSummaryLeavesOutRunsWithTwoFaults() throws {
    var report = FaultReport(try FaultOptions(["--faults", "mtu,gone-and-restart", "--systems", "quartet"]))
    report.runs = [
      .init(FaultCase(.mtu, at: .a, on: .quartet), pause: lasted(400), audit: clean),
      .init(FaultCase(.mtu, at: .b, on: .quartet), pause: lasted(600), audit: clean),
      .init(FaultCase(.mtu, at: .c, on: .quartet), pause: .noWrites, audit: clean),
      .init(FaultCase(.goneAndRestart, at: .a, on: .quartet), pause: lasted(11_000), audit: clean),
    ]
    let table = """
      5 nodes, one client with dedicated connections, mutual TLS

      longest pause: median (maximum)                quartet
      A drops packets over 1,400 bytes    0.60 s (no writes)
      A is gone, and a survivor restarts             11.00 s
      all runs with one fault             0.60 s (no writes)

      quartet: 4 writes acknowledged, 0 lost, 0 doubled
      """
    #expect(report.lines.joined(separator: "\n") == table)
    let summary: JSONValue = [
      "system": "quartet", "runs": 3, "runs_without_writes": 1, "median_ms": 600, "max_ms": nil,
    ]
    #expect(report.json["single_faults"] == [summary])
  }
}
