import Glibc
import QuartetBase

/// A file that is written once from beginning to end, or standard output. What stood under its name before stays until
/// ``finish()``: whoever is broken off, or fails, has destroyed nothing and leaves no half of a file.
package final class OutputFile {
  private let descriptor: Int32
  private let path: String
  /// Where it is written until it takes the place of what `path` names; nil of what is no regular file.
  private let beside: String?
  private var isFinished = false
  private var isClosed = false
  private var buffer: [UInt8] = []
  private static let bufferBytes = 256 << 10

  /// - Parameter path: nil or `-` is standard output.
  package init(_ path: String?) throws(FileProblem) {
    guard let path, path != "-" else {
      descriptor = 1
      self.path = "standard output"
      beside = nil
      return
    }
    var status = stat()
    let isThere = stat(path, &status) == 0
    if isThere, status.st_mode & S_IFMT != S_IFREG {
      // A pipe or a device is written to, never replaced.
      self.path = path
      beside = nil
      descriptor = open(path, O_WRONLY | O_CLOEXEC)
    } else {
      // Through a link to the file itself.
      let target = isThere ? Self.resolved(path) : path
      let beside = "\(target).new.\(getpid())"
      self.path = target
      self.beside = beside
      descriptor = open(beside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, isThere ? status.st_mode & 0o777 : 0o600)
    }
    guard descriptor >= 0 else { throw FileProblem("write", path) }
  }

  private static func resolved(_ path: String) -> String {
    guard let real = realpath(path, nil) else { return path }
    defer { free(real) }
    return String(cString: real)
  }

  deinit {
    if descriptor != 1, !isClosed { close(descriptor) }
    if let beside, !isFinished { unlink(beside) }
  }

  private lazy var isTerminal = isatty(descriptor) == 1

  /// - Parameter bytes: JSON, in whole lines.
  package func write(_ bytes: [UInt8]) throws(FileProblem) {
    buffer += isTerminal ? TerminalText.escaped(json: bytes) : bytes
    if buffer.count >= Self.bufferBytes { try flush() }
  }

  /// What was written is with the system; a file is on the disk and has its name.
  package func finish() throws(FileProblem) {
    try flush()
    guard let beside else { return }
    isClosed = true
    let failure = LocalFiles.syncAndClose(descriptor)
    guard failure == 0 else { throw FileProblem("sync", path, code: failure) }
    guard rename(beside, path) == 0 else { throw FileProblem("replace", path) }
    isFinished = true
    try LocalFiles.syncDirectory(LocalFiles.directory(of: path))
  }

  private func flush() throws(FileProblem) {
    let failure = LocalFiles.writeAll(buffer, to: descriptor)
    guard failure == 0 else { throw FileProblem("write", path, code: failure) }
    buffer.removeAll(keepingCapacity: true)
  }
}
