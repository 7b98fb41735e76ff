import Glibc
import QuartetImport
import QuartetSystem

/// An input of `quartet fhir import`: a file, or standard input. An input that can be read only once, such as a pipe,
/// is copied to an unlinked temporary file so that it can be reopened.
final class ImportFile: ImportInput {
  /// The name for messages: the path as the user gave it, or "standard input".
  let name: String
  private let path: String?
  /// The file descriptor of the temporary copy, if one was made.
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

  /// Throws if the path is unreadable or is a directory.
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
        // Start standard input at its current offset, since part of it may have been consumed already.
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
    let folder: String = LocalFiles.scratchDirectory
    let copy: Int32 = try LocalFiles.openScratchFile()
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

/// Reads a file in chunks from a given offset. It uses `pread`, so several streams can share one descriptor.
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
