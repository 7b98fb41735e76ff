import Glibc
import QuartetBase
import QuartetBenchmarking
import QuartetCLI
import QuartetJSON
import QuartetNetwork
import QuartetSystem
import Synchronization

/// The result of a benchmark command.
protocol Report: Sendable {
  var json: JSONValue { get }
  var lines: [String] { get }
  var verdict: Verdict { get }
}

struct PlainReport: Report {
  let json: JSONValue
  let lines: [String]
  let verdict: Verdict
}

extension RunReport: Report {}
extension CapacityReport: Report {}

extension FailoverReport: Report {
  var verdict: Verdict { options.target != .quartet || holds ? .passed : .failed }
}

extension FaultReport: Report {
  var verdict: Verdict { Verdict(rawValue: exitCode) ?? .incomplete }
}

extension StrainReport: Report {
  var verdict: Verdict { holds ? .passed : .failed }
}

/// Prints a command's report once, and writes its HTML page and chart.
///
/// Commands pass partial results to ``keep(_:)`` as they run, so that those can be printed after a signal or an error.
enum Reporter {
  private struct OutputOptions {
    var isJSON: Bool = false
    var page: String?
    var chart: String?
  }

  private static let destination: Mutex<OutputOptions> = Mutex(OutputOptions())
  private static let state: Mutex<(soFar: (any Report)?, isPrinted: Bool)> = Mutex((nil, false))

  /// Sets the output destinations. Throws if a file is not writable, so that the user learns it before a long run.
  static func prepare(_ options: RunOptions, isJSON: Bool) throws {
    for case let path? in [options.report, options.chart, options.history] {
      guard !LocalFiles.isDirectory(path) else { throw FileProblem("write", path, code: EISDIR) }
      guard access(path.isEmpty || LocalFiles.exists(path) ? path : LocalFiles.directory(of: path), W_OK) == 0 else {
        throw FileProblem("write", path)
      }
    }
    destination.withLock {
      $0 = OutputOptions(isJSON: isJSON, page: options.report, chart: options.chart)
    }
  }

  static func keep(_ report: any Report) { state.withLock { $0.soFar = report } }

  static func finish(_ report: any Report) throws -> Verdict {
    try publish(report, isComplete: true)
    return report.verdict
  }

  static func printFiguresSoFar() {
    guard let report = state.withLock({ $0.soFar }) else { return }
    do {
      try publish(report, isComplete: false)
    } catch {
      System.say("quartet-bench: \(error)")
    }
  }

  private static func publish(_ report: any Report, isComplete: Bool) throws {
    // The lock is held throughout, so that a signal cannot end the program in the middle of a report.
    try state.withLock { state in
      guard !exchange(&state.isPrinted, with: true) else { return }
      var json: JSONValue = report.json
      json.setMember("optimised", to: BuildCheck.builds.json)
      json.setMember("complete", to: .bool(isComplete && report.verdict != .interrupted))
      let now: String = UTCText.time(milliseconds: Clock.wall().milliseconds, showsFraction: false)
      json.setMember("finished_at", to: .string(now))
      var lines: [String] = report.lines
      lines += BuildCheck.builds.warnings.map { "warning: \($0)" }.filter { !lines.contains($0) }
      if !isComplete, report.verdict != .interrupted { lines.append("INTERRUPTED: these are the figures so far") }
      print(json, lines)
      try draw([json])
    }
  }

  static func print(_ json: JSONValue, _ lines: [String]) {
    if destination.withLock({ $0.isJSON }) { return Console.standard.json(json) }
    for line in lines { Console.standard.line(line) }
  }

  static func draw(_ reports: [JSONValue]) throws {
    let destination: OutputOptions = destination.withLock { $0 }
    if let path = destination.page { try System.write(try ReportPage(reports).html, to: path) }
    guard let path = destination.chart else { return }
    guard let chart = try ReportPage(reports).faultChart else {
      throw Problem("no run had a fault, so there is no chart")
    }
    try System.write(chart, to: path)
  }
}
