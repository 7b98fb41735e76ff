import Glibc

/// Keys are never written over, not even by two commands at once.
extension LocalFiles {
  /// Makes a file that only its owner can read, in one step. Fails if there is one.
  package static func createSecret(_ path: String, with bytes: [UInt8]) throws(FileProblem) {
    let beside = "\(path).\(UInt64.random(in: 0...UInt64.max))"
    defer { unlink(beside) }
    try replace(beside, with: bytes, mode: 0o600)
    try moveKeeping(beside, to: path)
  }

  /// Renames a file. Fails if `other` exists.
  package static func moveKeeping(_ path: String, to other: String) throws(FileProblem) {
    guard link(path, other) == 0 else { throw FileProblem("create", other) }
    guard unlink(path) == 0 else { throw FileProblem("remove", path) }
  }
}
