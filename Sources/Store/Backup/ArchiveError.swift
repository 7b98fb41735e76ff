/// An error in writing, reading or restoring backup and archive files.
package struct ArchiveError: Error, Hashable, Sendable, CustomStringConvertible {
  package enum Code: String, Sendable {
    /// A file is incomplete: its writer was interrupted, or it was truncated later.
    case unfinished
    case damaged
    /// A folder cannot be listed.
    case unreadable
    /// Some revisions are in no file.
    case gap
    case wrongKey
    /// Two sources, or a source and its own digests, contradict each other.
    case contradiction
    /// The sources do not contain the requested keyspace, recovery point or writer.
    case notThere
    case refused
  }

  package let code: Code
  /// A message that says what is wrong and what to do. It never contains a row's key or value.
  package let description: String
  /// True if the storage lists the file but failed to read it. The file itself may be intact.
  package var isReadFailure: Bool = false

  package init(_ code: Code, _ description: String) {
    self.code = code
    self.description = description
  }

  /// Returns an error if a path that does not exist looks like `s3://bucket` or rclone's `remote:bucket`.
  package static func objectStorage(_ missingPath: String) -> ArchiveError? {
    guard missingPath.utf8.contains(UInt8(ascii: ":")) else { return nil }
    let advice = "To use object storage, mount it or copy it with rclone: see S3.md"
    return ArchiveError(.notThere, "there is no directory '\(missingPath)'. \(advice)")
  }
}
