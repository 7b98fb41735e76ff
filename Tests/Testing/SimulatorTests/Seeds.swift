import QuartetBase
import Glibc
import QuartetSimulator
import QuartetSystem
import Synchronization
import QuartetTestSupport

/// Runs worlds on all cores; each is independent of every other.
enum Seeds {
  /// Seeds 1 through this many are run every time.
  static var smokeCount: UInt64 {
    #if DEBUG
      return 4
    #else
      return 48
    #endif
  }

  /// Of profile `disk`.
  static var diskSmokeCount: UInt64 {
    #if DEBUG
      return 1
    #else
      return isLong ? 40 : 4
    #endif
  }

  static var isLong: Bool { LongRun.isOn }

  /// The first so many seeds of a profile, and those that have found something. A short run has time for only the
  /// latest of those, except in `members`, whose rare situations need them all.
  static func smoke(_ profile: SimulationProfile, first count: UInt64) -> [SimulationOptions] {
    let kept = TextFile.lines("Seeds.txt").filter { $0.first == profile.rawValue }.compactMap { UInt64($0[1]) }
    let regressions = kept.filter { $0 > count }.suffix(isLong || profile == .members ? .max : Int(count + 3) / 4)
    return ChosenSeeds.or(Array(1...count) + regressions).map { SimulationOptions(seed: $0, profile: profile) }
  }

  static func replay(_ seed: UInt64) -> String { "quartet simulate --seed \(seed) --trace" }

  /// The reports in the order of `options`.
  static func run(_ options: [SimulationOptions]) async throws -> [SimulationReport] {
    let width = max(sysconf(Int32(_SC_NPROCESSORS_ONLN)), 1)
    return try await onThread {
      let reports = Mutex([SimulationReport?](repeating: nil, count: options.count))
      try withThreads(
        (0..<width).map { worker in
          {
            for place in stride(from: worker, to: options.count, by: width) {
              let report = try World(options[place]).run()
              reports.withLock { $0[place] = report }
            }
          }
        })
      return reports.withLock { $0 }.compactMap { $0 }
    }
  }
}

/// Lines of a text file beside the tests: words, then what `#` begins, which is for people.
enum TextFile {
  static func lines(_ name: String) -> [[String]] {
    ((try? LocalFiles.text(of: ProjectFiles.folder() + "/" + name)) ?? "").split(separator: "\n").compactMap { line in
      let words = line.prefix { $0 != "#" }.split(separator: " ").map(String.init)
      return words.isEmpty ? nil : words
    }
  }
}
