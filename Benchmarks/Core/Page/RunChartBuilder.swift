import Glibc
import QuartetJSON

/// Builds the charts for a set of runs, with one colour for each run.
struct RunChartBuilder {
  let runs: [SavedRun]

  func name(ofRun number: Int) -> String {
    let run: SavedRun = runs[number]
    let system: String = runs.allSatisfy { $0.system == run.system } ? "" : "\(run.system), "
    return (runs.count > 1 ? "\(number + 1): " : "") + system + run.load
  }

  /// A chart of latency against offered rate. It is nil unless all runs are open-loop, have no fault, and use the same
  /// system, workload and protocol.
  var latencyByRate: Chart? {
    let kinds: Set<[String]> = Set(runs.map { [$0.system, $0.text("workload"), $0.text("protocol")] })
    guard kinds.count == 1, runs.allSatisfy({ $0.rate != nil && $0.fault == nil }) else { return nil }
    func rate(of run: SavedRun) -> Double { Double(run.rate ?? 0) }
    let sorted: [SavedRun] = runs.sorted { rate(of: $0) < rate(of: $1) }
    let series: [Chart.Series] = ["p50", "p99", "max"].enumerated().map { number, name in
      Chart.Series(
        name: name, colour: Chart.colour(number),
        points: sorted.map { ($0.rate ?? 0, $0.json["all"]?["\(name)_us"]?.figure.map { $0 / 1e3 }) })
    }
    var events: [Chart.AxisMarker] = []
    if runs[0].peakMultiple != nil {
      events.append(Chart.AxisMarker(x: WinterWeekend.peakRate, label: "national peak"))
    }
    if let rate = sorted.first(where: { $0.verdict == "\(Verdict.failed)" })?.rate {
      events.append(Chart.AxisMarker(x: rate, label: "threshold missed"))
    }
    return Chart(
      title: "Latency against rate, ms", xLabel: "operations offered a second", isLogarithmic: true, events: events,
      series: series)
  }

  var aroundFault: Chart {
    let series: [Chart.Series] = eachRun { Self.pairs($0.json["fault"]?["successes_by_tenth"]) }
    let areWrites: Bool = runs.flatMap(\.operations).allSatisfy { OperationKind(name: $0.name)?.isRead == false }
    return Chart(
      title: "\(areWrites ? "Acknowledged writes" : "Successes") in each tenth of a second",
      xLabel: "seconds since the fault", events: [Chart.AxisMarker(x: 0, label: "fault")], series: series)
  }

  var throughput: Chart {
    let failures: [Chart.Series] = overTime("failures_per_second", label: ", failed", isDashed: true)
    return Chart(
      title: "Operations a second", xLabel: "seconds", events: faults,
      series: overTime("per_second") + failures.filter { $0.points.compactMap(\.y).contains { $0 > 0 } })
  }

  var latency: Chart {
    let medians: [Chart.Series] = overTime("p50_us", label: ", p50", divisor: 1e3)
    let tails: [Chart.Series] = overTime("p99_us", label: ", p99", divisor: 1e3, isDashed: true)
    return Chart(
      title: "Latency over time, ms", xLabel: "seconds, by scheduled start", isLogarithmic: true, events: faults,
      series: zip(medians, tails).flatMap { [$0, $1] })
  }

  var percentiles: Chart {
    // Plot a percentile by its number of nines (90 % at 1, 99 % at 2), so that the tail takes most of the width.
    func nines(_ percent: Double) -> Double { -log10(max(1 - percent / 100, 1e-9)) }
    return Chart(
      title: "Latency by percentile, ms", xLabel: "percentile", isLogarithmic: true,
      ticks: [0, 50, 90, 99, 99.9, 99.99, 99.999].map { Chart.AxisMarker(x: nines($0), label: shortNumber($0)) },
      series: eachRun { run in
        let count: Int = Int(run.json["all"]?["count"]?.figure ?? 0)
        return Self.pairs(run.json["percentiles"]).filter { Percentile.isMeaningful($0.x, of: count) }.map {
          (nines($0.x), $0.y.map { $0 / 1e3 })
        }
      })
  }

  private var faults: [Chart.AxisMarker] {
    runs.enumerated().compactMap { number, run in
      run.fault.map { Chart.AxisMarker(x: $0.x, label: (runs.count > 1 ? "\(number + 1): " : "") + $0.label) }
    }
  }

  private func overTime(_ field: String, label: String = "", divisor: Double = 1, isDashed: Bool = false) -> [Chart
    .Series]
  {
    eachRun(label: label, isDashed: isDashed) { run in
      (run.json["over_time"]?.array ?? []).compactMap { slice in
        slice["at_s"]?.figure.map { ($0, slice[field]?.figure.map { $0 / divisor }) }
      }
    }
  }

  private func eachRun(
    label: String = "", isDashed: Bool = false, points: (SavedRun) -> [(x: Double, y: Double?)]
  ) -> [Chart.Series] {
    let series: [Chart.Series] = runs.enumerated().map { number, run in
      Chart.Series(
        name: name(ofRun: number) + label, colour: Chart.colour(number), isDashed: isDashed, points: points(run))
    }
    return series.filter { !$0.points.isEmpty }
  }

  private static func pairs(_ list: JSONValue?) -> [(x: Double, y: Double?)] {
    (list?.array ?? []).compactMap { pair in pair[0]?.figure.map { ($0, pair[1]?.figure) } }
  }
}
