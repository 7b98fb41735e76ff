import QuartetBase
import QuartetBenchmarking
import QuartetJSON

/// `quartet-bench versus`: Quartet and a peer take turns under the same load; each pair of runs gives a ratio.
struct Versus: Report {
  let peer: TargetKind
  private var ours: [RunReport] = []
  private var theirs: [RunReport] = []

  static func measure(_ options: RunOptions) async throws -> Versus {
    guard let peer = TargetKind(rawValue: options.words[0]) else { preconditionFailure("the parser checks the peer") }
    _ = try Peers.script(peer.rawValue)
    var result = Versus(peer: peer)
    for round in 1...options.rounds {
      // Whoever comes first in a pair comes second in the next.
      for target in round % 2 == 1 ? [TargetKind.quartet, peer] : [peer, .quartet] {
        var options = options
        options.target = target
        // A peer with two standbys is three nodes.
        if peer == .postgres { options.nodes = 3 }
        let report = try await Run.measure(options)
        if Interruption.isRequested { throw CancellationError() }
        System.say(
          "round \(round) of \(options.rounds), \(target.rawValue): \(grouped(report.recorder.perSecond))/s, "
            + "p50 \(duration(Int64(report.measures.p50 * 1e3))), p99 \(duration(Int64(report.measures.p99 * 1e3))), "
            + "server CPU \(fixed(report.measures.serverCPUPerOperation, 1)) µs per operation")
        for warning in report.warnings { System.say("warning: \(warning)") }
        if target == .quartet { result.ours.append(report) } else { result.theirs.append(report) }
      }
      guard result.ratios != nil else { throw Problem("one of the runs had no success, so there is no ratio") }
      Reporter.keep(result)
    }
    return result
  }

  /// The peer's failures are shown, but only Quartet's set the exit code.
  var verdict: Verdict { ours.map(\.verdict).first { $0 != .passed } ?? .passed }
  var json: JSONValue { ["ratio": ratios?.json ?? .null, "ours": Self.side(ours), "theirs": Self.side(theirs)] }
  private var ratios: Ratios? { Ratios(ours: ours.map(\.measures), theirs: theirs.map(\.measures)) }

  private static func failed(_ reports: [RunReport]) -> Int { reports.reduce(0) { $0 + $1.recorder.failed() } }

  private static func side(_ reports: [RunReport]) -> JSONValue {
    func median(_ measure: (Ratios.Measures) -> Double) -> JSONValue {
      Spread(reports.map { measure($0.measures) }).map { .decimal($0.median) } ?? .null
    }
    return [
      "throughput": median(\.throughput), "p50_us": median(\.p50), "p99_us": median(\.p99),
      "server_cpu_us_per_op": median(\.serverCPUPerOperation), "failed": .integer(failed(reports)),
      "fsyncs_per_op": syncs(reports).map { .decimal($0) } ?? .null, "runs": .array(reports.map(\.json)),
    ]
  }

  private static func syncs(_ reports: [RunReport]) -> Double? { Spread(reports.compactMap(\.syncsPerOperation))?.median }

  var lines: [String] {
    guard let ratios else { return [] }
    var table = Columns(["quartet / \(peer.rawValue)", "ours", "theirs", "ratio", "least", "greatest"])
    func row(_ name: String, _ spread: Spread, _ measure: (Ratios.Measures) -> Double) {
      let sides = [ours, theirs].map { Spread($0.map { measure($0.measures) })?.median ?? 0 }
      table.add(
        [name] + sides.map { $0 < 1_000 ? fixed($0, 1) : grouped($0) }
          + [spread.median, spread.min, spread.max].map { "\(fixed($0, 2)) ×" })
    }
    row("operations a second", ratios.throughput, \.throughput)
    row("p50, µs", ratios.p50, \.p50)
    row("p99, µs", ratios.p99, \.p99)
    row("server CPU per operation, µs", ratios.serverCPUPerOperation, \.serverCPUPerOperation)
    table.add(["failed operations", "\(Self.failed(ours))", "\(Self.failed(theirs))", "", "", ""])
    if ours[0].fault != nil {
      let gaps = [ours, theirs].map { Spread($0.map { $0.recorder.longestGap.length.seconds * 1e3 })?.median ?? 0 }
      table.add(["longest gap, ms"] + gaps.map(grouped) + ["", "", ""])
    }
    let first = ours[0].options
    var lines = [
      "\(first.workload), \(first.nodes) nodes, values of \(first.valueSize) B, "
        + "\(ours.count) pairs of \(first.seconds) s",
      "quartet \(ours[0].version): \(ours[0].connectionSummary)",
      "\(peer.rawValue) \(theirs[0].version): \(theirs[0].connectionSummary)", "",
    ]
    lines += table.lines
    if let ours = Self.syncs(ours), let theirs = Self.syncs(theirs) {
      lines.append("fsyncs per operation, all nodes: \(fixed(ours, 3)) and \(fixed(theirs, 3))")
    }
    let loud = (ours + theirs).count { !$0.machine.isQuiet }
    if loud > 0 { lines.append("warning: other processes kept the machine busy in \(loud) of \(ours.count * 2) runs") }
    return lines
  }
}
