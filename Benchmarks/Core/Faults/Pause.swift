public import QuartetBase

/// The longest time without an acknowledged write. `noWrites` sorts after every length.
public enum Pause: Hashable, Comparable, Sendable, CustomStringConvertible {
  case lasted(Interval)
  case noWrites

  /// The longest gap between acknowledgements that ends after the fault began.
  /// - Parameters:
  ///   - acknowledgements: in order of time.
  ///   - gaveUp: whether the probe's last write was never acknowledged.
  public init(acknowledgements: [Moment], faultBegan: Moment, gaveUp: Bool) {
    let lastBefore = acknowledgements.last { $0 <= faultBegan } ?? faultBegan
    let later = acknowledgements.filter { $0 > faultBegan }
    let gaps: [Interval] = zip([lastBefore] + later, later).map { $1 - $0 }
    if let longest = gaps.max(), !gaveUp {
      self = .lasted(longest)
    } else {
      self = .noWrites
    }
  }

  /// Returns the median pause. A run in which writes never resumed counts as the longest, so it cannot improve the
  /// median.
  public static func median(of pauses: [Pause]) -> Pause? {
    guard !pauses.isEmpty else { return nil }
    let sorted = pauses.sorted()
    guard case .lasted(let lower) = sorted[(sorted.count - 1) / 2], case .lasted(let upper) = sorted[sorted.count / 2]
    else { return .noWrites }
    return .lasted((lower + upper) / 2)
  }

  public var description: String {
    switch self {
    case .lasted(let length): "\(fixed(length.seconds, 2)) s"
    case .noWrites: "no writes"
    }
  }
}
