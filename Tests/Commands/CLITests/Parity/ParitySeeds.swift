import Glibc
import QuartetTestSupport

/// The seeds of this folder's properties. `PARITY_SEEDS=FIRST..LAST` overrides them.
enum ParitySeeds {
  static func range(usually usual: ClosedRange<UInt64>) -> ClosedRange<UInt64> {
    guard let text = getenv("PARITY_SEEDS").map({ String(cString: $0) }) else { return LongRun.isOn ? 1...400 : usual }
    let ends = text.split(separator: "..").compactMap { UInt64($0) }
    return ends[0]...ends[1]
  }
}
