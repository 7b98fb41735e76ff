/// Why a backup cannot be written, read or restored.
package struct ArchiveError: Error, Hashable, Sendable, CustomStringConvertible {
  package enum Code: String, Sendable {
    /// A file lacks its end. Its writer was interrupted, or it was cut later.
    case unfinished
    case damaged
    /// A folder cannot be listed.
    case unreadable
    /// Some revisions are in no file.
    case gap
    case wrongKey
    /// Two sources, or a source and its own digests, contradict each other.
    case contradiction
    /// The sources do not have the keyspace, the point or the writer that was asked for.
    case notThere
    case refused
  }

  package let code: Code
  /// It says what is wrong and what to do, and never holds a key or a value.
  package let description: String
  /// The storage gave an error for a file that it lists. The file may be intact.
  var isReadFailure: Bool = false

  package init(_ code: Code, _ description: String) {
    self.code = code
    self.description = description
  }

  /// Returns an error if a path that does not exist looks like `s3://bucket` or rclone's `remote:bucket`.
  package static func objectStorage(_ missingPath: String) -> ArchiveError? {
    guard missingPath.utf8.contains(UInt8(ascii: ":")) else { return nil }
    let advice = "Object storage needs a mount or a copy by rclone: see S3.md"
    return ArchiveError(.notThere, "there is no directory '\(missingPath)'. \(advice)")
  }
}
