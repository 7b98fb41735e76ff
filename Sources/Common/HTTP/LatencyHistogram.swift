package import QuartetBase

/// Durations, counted in the buckets that all of Quartet's histograms share.
package struct LatencyHistogram: Sendable {
  /// Upper bounds in seconds, from a local read to a caller's timeout.
  private static let bounds: [Double] = [
    0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
  ]

  /// The last one counts what exceeds every bound.
  private var buckets: [UInt64] = Array(repeating: 0, count: bounds.count + 1)
  private var sum: Double = 0

  package init() {}

  package mutating func record(_ duration: Interval) {
    let seconds: Double = max(duration.seconds, 0)
    buckets[Self.bounds.firstIndex { seconds <= $0 } ?? Self.bounds.count] += 1
    sum += seconds
  }

  /// Adds its samples to the family that `text` has begun.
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
