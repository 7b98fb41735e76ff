import QuartetSystem

/// A directory that is removed with its owner.
public final class TemporaryDirectory: Sendable {
  public let path: String

  public init() throws { path = try LocalFiles.makeTemporaryDirectory(prefix: "quartet") }

  deinit { try? LocalFiles.remove(path) }
}
