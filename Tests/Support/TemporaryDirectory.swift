import Glibc
import QuartetSystem

/// A temporary directory that is removed on deinit.
public final class TemporaryDirectory: Sendable {
  public let path: String

  public init() throws { path = try Self.make(prefix: "quartet") }

  deinit { try? LocalFiles.remove(path) }

  /// Makes a new directory under `$TMPDIR` or `/tmp`, and returns its path. The caller removes it.
  public static func make(prefix: String) throws -> String {
    let pattern = "\(getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp")/\(prefix)-XXXXXX"
    var template = Array(pattern.utf8CString)
    guard mkdtemp(&template) != nil else { throw FileProblem("make directory", pattern) }
    return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }
}
