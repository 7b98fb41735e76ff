import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import Synchronization

/// Detects unoptimised builds. The `quartet` program under test may have been built differently from quartet-bench.
enum BuildCheck {
  private static let found: Mutex<Builds> = Mutex(Builds(harness: Build.isOptimised))

  static var builds: Builds { found.withLock { $0 } }

  /// Asks `program` whether it is optimised. Any warning is printed at once, so that the user does not wait for
  /// misleading results.
  static func inspect(_ program: String) {
    guard builds.areNodesOptimised == nil,
      let output = try? Children.all.output([program, "version", "--json"], log: "/dev/null")
    else { return }
    found.withLock { $0.areNodesOptimised = (try? JSONValue(parsing: Array(output.utf8)))?["optimised"]?.bool }
    for warning in builds.warnings { System.say("warning: \(warning)") }
  }
}
