import Glibc

/// A chart axis with ticks at round numbers. A linear axis starts at 0, and a logarithmic one has powers of ten.
struct ChartAxis {
  private let isLogarithmic: Bool
  private let bottom: Double
  private let top: Double
  let marks: [Double]

  init(least: Double, greatest: Double, isLogarithmic: Bool) {
    self.isLogarithmic = isLogarithmic
    var step = 1.0
    if isLogarithmic {
      while step > least { step /= 10 }
      while step * 10 <= least { step *= 10 }
      bottom = step
      var marks = [step]
      while step < greatest {
        step *= 10
        marks.append(step)
      }
      top = step > bottom ? step : bottom * 10
      self.marks = marks
    } else {
      let greatest = max(greatest, 1e-3)
      while step * 10 <= greatest { step *= 10 }
      while step > greatest { step /= 10 }
      if greatest / step < 2 { step /= 5 } else if greatest / step < 5 { step /= 2 }
      let count = (greatest / step).rounded(.up)
      bottom = 0
      top = count * step
      marks = (0...Int(count)).map { Double($0) * step }
    }
  }

  /// Returns the relative position of a value: 0 at the start of the axis, and 1 at its end.
  func share(_ value: Double) -> Double {
    guard isLogarithmic else { return value / top }
    return log10(value / bottom) / log10(top / bottom)
  }
}
