/// Formats durations and sizes for people to read.
package enum Quantities {
  /// Formats a duration in a suitable unit: `250ms`, `1.5s`, `12s`, `3m`, `4h`, `5d`.
  package static func text(_ interval: Interval) -> String {
    let milliseconds = interval.milliseconds
    switch milliseconds {
    case ..<0: return "-" + text(Interval(nanoseconds: -interval.nanoseconds))
    case 0: return interval.nanoseconds == 0 ? "0" : "<1ms"
    case ..<1_000: return "\(milliseconds)ms"
    case ..<10_000: return "\(milliseconds / 1_000).\(milliseconds % 1_000 / 100)s"
    case ..<120_000: return "\(milliseconds / 1_000)s"
    case ..<7_200_000: return "\(milliseconds / 60_000)m"
    case ..<172_800_000: return "\(milliseconds / 3_600_000)h"
    default: return "\(milliseconds / 86_400_000)d"
    }
  }

  /// Formats a duration in seconds with three decimals: `14.203s`.
  package static func exact(_ interval: Interval) -> String {
    let fraction = "\(interval.milliseconds % 1_000)"
    return "\(interval.milliseconds / 1_000)." + String(repeating: "0", count: 3 - fraction.utf8.count) + fraction + "s"
  }

  /// Formats a size in binary units: `12 B`, `3.4 KiB`, `120 MiB`.
  package static func bytes(_ count: UInt64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"]
    var unit = 0
    var tenths = count >= UInt64.max / 10 ? UInt64.max : count * 10
    while tenths >= 10_240, unit < units.count - 1 {
      tenths /= 1_024
      unit += 1
    }
    if unit == 0 || tenths >= 100 { return "\(tenths / 10) \(units[unit])" }
    return "\(tenths / 10).\(tenths % 10) \(units[unit])"
  }
}
