import QuartetBase
import QuartetJSON

/// The program that is measured may be of another build than the harness.
enum BuildCheck {
  static func warnUnlessOptimised(_ program: String, log: String) throws {
    let output = try Children.all.output([program, "version", "--json"], log: log)
    guard try JSONValue(parsing: Array(output.utf8))["optimised"] == .bool(false) else { return }
    System.say("quartet-bench: \(program) is \(Build.unoptimisedNotice)")
  }
}
