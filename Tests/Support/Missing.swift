/// A prerequisite of a test, such as a tool or a permission, that this machine lacks. The test fails with it, so that
/// it never passes without having run.
public struct Missing: Error, CustomStringConvertible {
  public let description: String

  /// - Parameters:
  ///   - what: what is missing.
  ///   - remedy: how to get it: a command, or a few words.
  public init(_ what: String, remedy: String) { description = "\(what) is missing; to have it: \(remedy)" }
}
