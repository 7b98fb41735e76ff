import Glibc
import QuartetImport
import QuartetSystem

/// A file that the command line names, or standard input. What can be read only once, as a pipe, is kept in a file
/// without a name while it is imported.
final class ImportFile: ImportInput {
  /// As the user named it.
  let name: String
  private let path: String?
  /// Of the file without a name.
  private var kept: Int32?

  init(_ word: String) {
    path = word == "-" ? nil : word
    name = word == "-" ? "standard input" : word
  }

  deinit { if let kept { close(kept) } }

  var isOfLines: Bool {
    guard let path else { return false }
    let plain = path.hasSuffix(".gz") ? String(path.dropLast(3)) : path
    return plain.hasSuffix(".ndjson") || plain.hasSuffix(".jsonl")
  }

  /// Sees whether it can be read.
  func check() throws(FileProblem) {
    guard let path else { return }
    guard access(path, R_OK) == 0 else { throw FileProblem("read", path) }
    if LocalFiles.isDirectory(path) { throw FileProblem("read", path, code: EISDIR) }
  }

  func open() throws(ImportError) -> any ImportStream {
    do throws(FileProblem) {
      if let kept { return FileStream(kept, name, isOwned: false) }
      let source = path.map { Glibc.open($0, O_RDONLY | O_CLOEXEC) } ?? 0
      guard source >= 0 else { throw FileProblem("read", name) }
      var status = stat()
      guard fstat(source, &status) == 0 else { throw FileProblem("read", name) }
      if status.st_mode & S_IFMT == S_IFREG {
        // Standard input may have been read in part.
        return FileStream(source, name, isOwned: source != 0, from: source == 0 ? lseek(0, 0, SEEK_CUR) : 0)
      }
      let copy = try Self.copy(of: source, name)
      if source != 0 { close(source) }
      kept = copy
      return FileStream(copy, name, isOwned: false)
    } catch {
      throw .unreadable(error.description)
    }
  }

  private static func copy(of source: Int32, _ name: String) throws(FileProblem) -> Int32 {
    let folder = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
    var template = Array("\(folder)/quartet-import-XXXXXX".utf8CString)
    let copy = template.withUnsafeMutableBufferPointer { $0.baseAddress.map { mkstemp($0) } ?? -1 }
    guard copy >= 0 else { throw FileProblem("write", folder) }
    _ = fcntl(copy, F_SETFD, FD_CLOEXEC)
    // Nobody else ever sees patients' data in it, and nothing is left of it.
    template.withUnsafeBufferPointer { path in _ = path.baseAddress.map { unlink($0) } }
    var chunk = [UInt8](repeating: 0, count: 256 << 10)
    while true {
      let count = chunk.withUnsafeMutableBytes { read(source, $0.baseAddress, $0.count) }
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else { throw FileProblem("read", name) }
      if count == 0 { return copy }
      var done = 0
      while done < count {
        let written = chunk.withUnsafeBytes { write(copy, $0.baseAddress.map { $0 + done }, count - done) }
        if written < 0, errno == EINTR { continue }
        guard written > 0 else { throw FileProblem("write", folder) }
        done += written
      }
    }
  }
}

/// Reads a file from an offset on. Other readers of the same file are not affected.
final class FileStream: ImportStream {
  private let descriptor: Int32
  private let name: String
  private let isOwned: Bool
  private var position: off_t

  init(_ descriptor: Int32, _ name: String, isOwned: Bool, from start: off_t = 0) {
    self.descriptor = descriptor
    self.name = name
    self.isOwned = isOwned
    position = max(start, 0)
  }

  deinit { if isOwned { close(descriptor) } }

  private static let chunkBytes = 256 << 10

  func next() throws(ImportError) -> [UInt8]? {
    var chunk = [UInt8](repeating: 0, count: Self.chunkBytes)
    while true {
      let count = chunk.withUnsafeMutableBytes { pread(descriptor, $0.baseAddress, $0.count, position) }
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else { throw .unreadable("\(FileProblem("read", name))") }
      if count == 0 { return nil }
      position += off_t(count)
      chunk.removeLast(Self.chunkBytes - count)
      return chunk
    }
  }
}
