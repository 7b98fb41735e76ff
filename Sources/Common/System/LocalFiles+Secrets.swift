import Glibc

/// File operations for keys. They never overwrite an existing file, even if two commands race.
extension LocalFiles {
  /// Atomically creates a file that only its owner can read. Throws if the file exists.
  package static func createSecret(_ path: String, with bytes: [UInt8]) throws(FileProblem) {
    let beside = "\(path).\(UInt64.random(in: 0...UInt64.max))"
    defer { unlink(beside) }
    try replace(beside, with: bytes, mode: 0o600)
    try moveWithoutOverwriting(beside, to: path)
  }

  /// Renames a file. Fails if `other` exists.
  package static func moveWithoutOverwriting(_ path: String, to other: String) throws(FileProblem) {
    guard link(path, other) == 0 else { throw FileProblem("create", other) }
    guard unlink(path) == 0 else { throw FileProblem("remove", path) }
  }
}
