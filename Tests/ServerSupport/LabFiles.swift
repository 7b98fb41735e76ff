import Glibc
import QuartetSystem
import QuartetTestSupport

/// The few file operations that scenarios need.
enum LabFiles {
  static func temporaryDirectory() throws -> String { try TemporaryDirectory.make(prefix: "quartet-lab") }

  static func write(_ text: String, to path: String) throws { try write(Array(text.utf8), to: path) }

  /// Writes the file in one step, so that every reader sees the old or the new.
  static func write(_ bytes: [UInt8], to path: String) throws { try LocalFiles.replace(path, with: bytes, mode: 0o600) }

  static func bytes(of path: String) -> [UInt8] { (try? LocalFiles.contents(of: path, limit: .max)) ?? [] }

  static func text(of path: String) -> String { String(decoding: bytes(of: path), as: UTF8.self) }

  static func names(in directory: String) -> [String] { (try? LocalFiles.names(in: directory)) ?? [] }

  /// Runs a tool of the system to its end.
  static func run(_ words: String...) throws {
    let process = try LabProcess(words, output: "/dev/null", errors: "/dev/null")
    let code = process.wait()
    guard code == 0 else { throw LabFailure("\(words.joined(separator: " ")): exit code \(code)") }
  }

  /// A directory as it is, with every file; of a running node it is what a snapshot of the volume's files gives.
  static func copy(_ directory: String, to other: String) throws { try run("cp", "-a", directory, other) }
  static func remove(_ path: String) throws { try run("rm", "-rf", path) }

  /// Where `needle` begins in `bytes`.
  static func positions(of needle: [UInt8], in bytes: [UInt8]) -> [Int] {
    guard let first = needle.first else { return [] }
    // Tests are not optimised, so memchr does the loop over each byte.
    return bytes.withUnsafeBytes { all in
      var found: [Int] = []
      var start = 0
      while let base = all.baseAddress, let hit = memchr(base + start, Int32(first), all.count - start) {
        let position = UnsafeRawPointer(hit) - base
        if position + needle.count <= all.count, memcmp(hit, needle, needle.count) == 0 { found.append(position) }
        start = position + 1
      }
      return found
    }
  }

  /// Changes one bit of the byte at `offset`.
  static func flip(_ path: String, at offset: Int) throws {
    let descriptor = open(path, O_RDWR)
    guard descriptor >= 0 else { throw LabFailure("cannot open \(path): errno \(errno)") }
    defer { close(descriptor) }
    var byte: UInt8 = 0
    guard pread(descriptor, &byte, 1, off_t(offset)) == 1 else { throw LabFailure("no byte \(offset) in \(path)") }
    byte ^= 0x04
    guard pwrite(descriptor, &byte, 1, off_t(offset)) == 1 else { throw LabFailure("cannot write \(path)") }
  }
}
