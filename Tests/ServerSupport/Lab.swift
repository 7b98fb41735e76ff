import QuartetBase
import Glibc
import QuartetTestSupport

/// What the scenarios need from where they run.
enum Lab {
  static func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

  /// The full loops of the acceptance list, instead of the short form of each.
  static var isLong: Bool { LongRun.isOn }

  /// The package's directory.
  static let package = ProjectFiles.root

  /// The program under test: `QUARTET_BINARY`, else what `swift build -c release` made; nil when there is none.
  static let binary: String? = {
    let path = environment("QUARTET_BINARY") ?? package + "/.build/release/quartet"
    return access(path, X_OK) == 0 ? path : nil
  }()

  /// A number that is printed, so that a run's measurements can be read from its log.
  static func report(_ what: String, _ samples: [Interval]) {
    guard !samples.isEmpty else { return print("measured: \(what): nothing") }
    let sorted = samples.sorted()
    func text(_ interval: Interval) -> String { "\(Double(interval.nanoseconds / 10_000) / 100) ms" }
    print(
      "measured: \(what): min \(text(sorted[0])), median \(text(sorted[sorted.count / 2])), "
        + "p99 \(text(sorted[sorted.count * 99 / 100])), max \(text(sorted[sorted.count - 1])), n \(sorted.count)")
  }
}
