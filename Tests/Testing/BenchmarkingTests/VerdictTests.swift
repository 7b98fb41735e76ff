import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import Testing

@Suite("A report says only what was measured")
struct VerdictTests {
  @Test(arguments: [
    ("p99<250ms,failed=0", 10, 0, true), ("p99<250ms,failed=0", 300, 0, false), ("p99<250ms,failed=0", 10, 1, false),
    ("p99<250ms", 10, 50, false), ("failed<=1%", 10, 1, true), ("failed<1%", 10, 1, false),
    ("reads.failed<9", 10, 1, false), ("writes.failed<9", 10, 1, true), ("reads.p99<1s", 10, 0, false),
    (" PUT.p99.9 <= 10 ms", 10, 0, true), ("max<10ms", 10, 0, false), ("rate>=100/s", 10, 0, true),
    ("rate>100", 10, 0, false), ("gap<900ms", 10, 0, false), ("gap<900ms", 500, 0, true),
    ("failed<=100%", 10, 100, false),
  ])
  func thresholds(list: String, milliseconds: Int64, failing: Int, passes: Bool) throws {
    let report = RunReport(try RunOptions(["--require", list]), served: milliseconds, failing: failing)
    #expect(report.verdict == (passes ? .passed : .failed))
  }

  @Test func failuresShowEverywhere() throws {
    let report = RunReport(RunOptions(), failing: 50)
    #expect(report.verdict == .failed && report.json["failed"] == 50)
    #expect(try ReportPage([report.json]).html.contains("put failed 50 times: overloaded"))
    let lines = try Comparison(RunReport(RunOptions()).json, report.json).lines
    #expect(lines.contains { $0.hasPrefix("failed operations") && $0.hasSuffix("worse") })
  }

  @Test func aLostRaceIsNoFailureButAHangFromTheWarmUpIs() {
    var report = RunReport(RunOptions())
    report.recorder.record(.swap, intended: .zero, begun: .zero, end: .zero, failure: Recorder.lostRace, payload: 0)
    #expect(report.verdict == .passed)
    let before = Moment.zero - .seconds(1)
    report.recorder.record(
      .put, intended: before, begun: before, end: before + .seconds(30), failure: "deadline", payload: 0)
    #expect(report.verdict == .failed)
  }

  @Test func unknownFiguresAreNotZero() throws {
    var report = RunReport(RunOptions(), failing: 100)
    report.server.isMeasured = false
    report.builds = Builds(nodes: false)
    #expect(report.json["server"]?["memory_bytes"] == .null && report.json["all"]?["p99_us"] == .null)
    let outputs = [report.lines, [try ReportPage([report.json]).html], try Comparison(report.json, report.json).lines]
    for text in outputs.map({ $0.joined(separator: "\n") }) {
      #expect(!text.contains("0 µs") && !text.contains(" 0 B") && text.contains("unknown"))
      #expect(text.contains("4 connections, no TLS") && text.contains("quartet is not fully optimised"))
    }
  }

  @Test(arguments: ["winter-weekend", "put"])
  func anOutageWithoutFailuresShowsInTheConclusion(workload: String) throws {
    var report = RunReport(try RunOptions(["--workload", workload]))
    report.recorder.record(.put, intended: .zero, begun: .zero, end: .zero + .seconds(15), failure: nil, payload: 0)
    #expect(report.lines.last?.contains("15.0 s") == true)
    #expect(report.verdict == (workload == "put" ? .passed : .failed))
  }

  @Test func aMissingCallFailsTheRun() {
    var report = RunReport(RunOptions())
    report.leftovers.calls = Leftovers.Calls()
    report.leftovers.calls?.acknowledged = 3
    report.leftovers.calls?.found = 2
    #expect(report.verdict == .failed)
  }

  @Test func anInterruptedWindowCountsOnlyItsOwnTime() {
    var report = RunReport(RunOptions())
    report.recorder.endWindow(at: .zero + .milliseconds(250))
    #expect(report.recorder.perSecond == 400 && report.recorder.longestGap.length == .milliseconds(240))
    #expect(report.json["over_time"]?[0]?["per_second"]?.double == 400)
  }

  @Test func aPassDoubtsAFaultThatWasNotSeenWhole() {
    var report = RunReport(RunOptions())
    report.fault = CausedFault(.command("stop"), at: .zero)
    report.fault?.effects = []
    #expect(report.lines.last?.contains("But no failover was seen") == true)
    report.fault?.effects = ["wales-1 stopped answering"]
    #expect(report.lines.last?.contains("fault") == false)
    report.fault?.end = .seconds(2)
    #expect(report.lines.last?.contains("outlasted the run") == true)
  }

  @Test func theFaultIsMarkedAndCountedByTenths() throws {
    var report = RunReport(RunOptions(), served: 420)
    report.fault = CausedFault(.kill(victims: "supplier <A>"), at: .milliseconds(200))
    let tenths = report.recorder.tenths(around: .milliseconds(200))
    #expect(tenths.count == 10 && tenths.filter { $0.successes == 100 }.map(\.seconds) == [0.2])
    let page = try ReportPage([report.json])
    #expect(page.html.contains("killed supplier &lt;A&gt;</text>") && page.faultChart != nil)
  }
}

@Suite("The search for a cluster's capacity")
struct CapacityTests {
  private func search(_ words: String..., step: (RunOptions) -> RunReport) throws -> CapacityReport {
    var report = CapacityReport(try RunOptions(words, of: .capacity))
    while let next = report.nextStep { report.steps.append(step(next)) }
    return report
  }

  @Test func givesTheLastGoodStep() throws {
    let report = try search { RunReport($0, served: $0.scale > 3 ? 300 : 10) }
    #expect(report.steps.map(\.options.scale) == [1, 1.5, 2, 3, 4])
    #expect(report.steps.map(\.options.warmUp) == [2, 0, 0, 0, 0])
    #expect(report.verdict == .passed && report.json["peak_multiple"]?.double == 3)
    #expect(report.lines.last?.hasPrefix("The cluster carried 3 × the national peak") == true)
    #expect(try ReportPage([report.json]).html.contains("Latency against rate"))
  }

  @Test(arguments: [true, false]) func namesTheBusiestProcessOfALocalCluster(isLocal: Bool) throws {
    let report = try search {
      var step = RunReport($0, served: $0.scale > 1 ? 300 : 10)
      step.server.isMeasured = isLocal
      step.server.busiestProcessCores = $0.scale / 2
      return step
    }
    #expect(report.json["busiest_process_cores"]?.double == (isLocal ? 0.75 : nil))
    #expect(report.json["shared_machine"] == .bool(isLocal))
    #expect(report.lines.contains { $0.contains("had to share this machine") } == isLocal)
  }

  @Test func failsIfTheFirstStepDoes() throws {
    let report = try search { RunReport($0, failing: 1) }
    #expect(report.verdict == .failed && report.json["last_good_rate"] == .null)
  }

  @Test func anotherThresholdKeepsTheDefaultLatencies() throws {
    #expect(try search("--require", "failed<1%", "--up-to", "1") { RunReport($0, served: 300) }.verdict == .failed)
    #expect(try search("--require", "p99<1s", "--up-to", "1") { RunReport($0, served: 300) }.verdict == .passed)
  }

  @Test func aRateThatIsNotServedIsNotCarried() throws {
    let report = try search("--workload", "put", "--require", "failed=0") { RunReport($0, count: 750) }
    #expect(report.json["last_good_rate"]?.double == 750)
  }

  @Test func aSearchWithoutAFailureGivesALowerBound() throws {
    let report = try search("--step", "1", "--up-to", "2.5") { RunReport($0) }
    #expect(report.steps.map(\.options.scale) == [1, 2, 2.5])
    #expect(report.lines.last?.contains("at least 2.5 ×") == true)
  }

  @Test func lessThanThePeakPromisesNothing() throws {
    let report = try search("--scale", "0.5", "--up-to", "0.5") { RunReport($0) }
    #expect(report.lines.last?.contains("does not show that it can handle the winter peak") == true)
  }

  @Test func namesTheGeneratorOnlyWhenItWasTheLimit() throws {
    let options = try RunOptions([], of: .capacity)
    #expect(RunReport(options, waiting: 400, served: 10).generatorLimit == .clients)
    var stalled = RunReport(options, waiting: 400, served: 10)
    stalled.recorder.record(
      .put, intended: .zero, begun: .zero, end: .zero + .milliseconds(400), failure: nil, payload: 0)
    #expect(stalled.generatorLimit == nil)
    var slow = RunReport(options, waiting: 400, served: 300)
    #expect(slow.generatorLimit == nil)
    slow.machine.totalLoad = 0.99
    #expect(slow.generatorLimit == .machine)
    slow.machine.generatorLoad = 0.95
    #expect(slow.generatorLimit == .processor)
  }
}
