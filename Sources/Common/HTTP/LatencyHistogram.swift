package import QuartetBase

/// A Prometheus histogram of durations. All of Quartet's histograms use the same buckets.
package struct LatencyHistogram: Sendable {
  /// The buckets' upper bounds in seconds. They range from the latency of a local read to a caller's timeout.
  private static let bounds: [Double] = [
    0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
  ]

  /// One count for each bound, and a last one for durations above all bounds.
  private var buckets: [UInt64] = Array(repeating: 0, count: bounds.count + 1)
  private var sum: Double = 0

  package init() {}

  package mutating func record(_ duration: Interval) {
    let seconds: Double = max(duration.seconds, 0)
    buckets[Self.bounds.firstIndex { seconds <= $0 } ?? Self.bounds.count] += 1
    sum += seconds
  }

  /// Appends the histogram's samples to the current metric family of `text`.
  package func write(_ labels: PrometheusText.Labels = [:], to text: inout PrometheusText) {
    var count: UInt64 = 0
    for (bound, bucket) in zip(Self.bounds.map { "\($0)" } + ["+Inf"], buckets) {
      count += bucket
      text.sample(pairs: Array(labels) + [(key: "le", value: bound)], suffix: "_bucket", count)
    }
    text.sample(labels, suffix: "_sum", sum)
    text.sample(labels, suffix: "_count", count)
  }
}
