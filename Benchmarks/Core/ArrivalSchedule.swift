public import QuartetBase

/// When each operation of an open loop is meant to begin: at a constant rate, or one that grows evenly for a while first,
/// whatever became of the ones before.
public struct ArrivalSchedule: Hashable, Sendable {
  public let start: Moment
  /// At the beginning.
  public let rate: Double
  /// What the rate has grown to after ``growth``, and is from then on.
  private let finalRate: Double
  private let growth: Double

  /// - Parameters:
  ///   - rate: operations a second, above 0.
  ///   - surge: how many times the rate it becomes; at least 1.
  ///   - growth: within which time.
  public init(start: Moment, rate: Double, surge: Double = 1, within growth: Interval = .zero) {
    precondition(rate > 0 && surge >= 1, "the rate (\(rate)) must be positive, and the surge (\(surge)) at least 1")
    self.start = start
    self.rate = rate
    finalRate = rate * surge
    self.growth = surge > 1 ? Double(growth.nanoseconds) / 1e9 : 0
  }

  /// The moment of the operation with this number, from 0. Computed from the number, so that rounding never adds up.
  public func moment(_ number: Int) -> Moment {
    start + Interval(nanoseconds: Int64((seconds(until: Double(number)) * 1e9).rounded()))
  }

  /// While the rate grows from r to s within T seconds, r t + (s - r) t² / 2T are due after t.
  private func seconds(until number: Double) -> Double {
    let grown = (rate + finalRate) / 2 * growth
    guard number < grown else { return growth + (number - grown) / finalRate }
    let slope = (finalRate - rate) / growth
    return 2 * number / (rate + (rate * rate + 2 * slope * number).squareRoot())
  }

  /// How many are due up to and including `now`.
  public func due(at now: Moment) -> Int {
    guard now >= start else { return 0 }
    let time = Double((now - start).nanoseconds) / 1e9
    let growing = min(time, growth)
    let slope = growth > 0 ? (finalRate - rate) / growth : 0
    var count = Int(growing * (rate + slope * growing / 2) + (time - growing) * finalRate)
    while moment(count) <= now { count += 1 }
    while count > 0, moment(count - 1) > now { count -= 1 }
    return count
  }
}
