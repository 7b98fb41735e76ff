import Glibc

/// A prerequisite of a test, such as a tool or a permission, that this machine lacks.
public struct Missing: Error, CustomStringConvertible {
  public let description: String

  /// - Parameters:
  ///   - what: what is missing.
  ///   - remedy: how to get it: a command, or a few words.
  public init(_ what: String, remedy: String) { description = "\(what) is missing; to have it: \(remedy)" }

  /// Prints that the test is skipped, and why.
  /// - Throws: `self` if `CI=true` is in the environment, so that CI cannot skip a test unnoticed.
  public func skip() throws(Missing) {
    if let value = getenv("CI"), String(cString: value) == "true" { throw self }
    print("skipped: \(self)")
  }
}
