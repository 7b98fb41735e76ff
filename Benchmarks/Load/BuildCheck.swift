import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import Synchronization

/// The program that is measured may be of another build than the harness.
enum BuildCheck {
  private static let found: Mutex<Builds> = Mutex(Builds(harness: Build.isOptimised))

  static var builds: Builds { found.withLock { $0 } }

  /// Asks the program for its build, and warns at once, so that nobody waits for figures that mean little.
  static func inspect(_ program: String) {
    guard builds.areNodesOptimised == nil,
      let output = try? Children.all.output([program, "version", "--json"], log: "/dev/null")
    else { return }
    found.withLock { $0.areNodesOptimised = (try? JSONValue(parsing: Array(output.utf8)))?["optimised"]?.bool }
    for warning in builds.warnings { System.say("warning: \(warning)") }
  }
}
