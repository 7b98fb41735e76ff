package import Glibc

/// What the operating system refused to do with a file.
package struct FileProblem: Error, Hashable, Sendable, CustomStringConvertible {
  package let what: String
  package let path: String
  package let code: Int32
  /// The size limit that the file exceeds.
  private var bytesMax: Int?

  package init(_ what: String, _ path: String, code: Int32 = errno) {
    self.what = what
    self.path = path
    self.code = code
  }

  init(_ path: String, exceeds limit: Int) {
    self.init("read", path, code: EFBIG)
    bytesMax = limit
  }

  package var isMissing: Bool { code == ENOENT || code == ENOTDIR }
  package var description: String {
    "cannot \(what) '\(path)': \(bytesMax.map { "it is larger than the limit of \($0) bytes" } ?? SystemText.error(code))"
  }
}

package enum SystemText {
  package static func error(_ code: Int32) -> String {
    guard let text = strerror(code) else { return "errno \(code)" }
    return String(cString: text)
  }
}

/// Files that commands, benchmarks and tests read and write. A node's data goes through `Files` instead.
package enum LocalFiles {
  /// Where large temporary files go. `/tmp` is memory on many systems, Debian 13 among them.
  package static var scratchDirectory: String { getenv("TMPDIR").map { String(cString: $0) } ?? "/var/tmp" }

  /// Opens a new file without a name in the scratch directory, so that nobody else can open it and nothing is left behind.
  package static func openScratchFile() throws(FileProblem) -> Int32 {
    var path = Array("\(scratchDirectory)/quartet-XXXXXX".utf8CString)
    let descriptor = mkstemp(&path)
    guard descriptor >= 0 else { throw FileProblem("write", scratchDirectory) }
    _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    unlink(path)
    return descriptor
  }

  /// The whole file.
  package static func contents(of path: String, limit: Int = 64 << 20) throws(FileProblem) -> [UInt8] {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw FileProblem("read", path) }
    defer { close(descriptor) }
    return try contents(descriptor, named: path, limit: limit)
  }

  package static func text(of path: String) throws(FileProblem) -> String {
    String(decoding: try contents(of: path), as: UTF8.self)
  }

  package static func standardInput(limit: Int = 64 << 20) throws(FileProblem) -> [UInt8] {
    try contents(0, named: "standard input", limit: limit)
  }

  /// Everything up to the end of a file or a pipe.
  package static func contents(_ descriptor: Int32, named path: String, limit: Int) throws(FileProblem) -> [UInt8] {
    var bytes: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 64 << 10)
    while true {
      let count = chunk.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else { throw FileProblem("read", path) }
      if count == 0 { return bytes }
      guard bytes.count + count <= limit else { throw FileProblem(path, exceeds: limit) }
      bytes += chunk[..<count]
    }
  }

  /// Puts `bytes` in the place of the file in one step: a reader sees the old content or the new, also after a crash.
  package static func replace(_ path: String, with bytes: [UInt8], mode: mode_t = 0o644) throws(FileProblem) {
    let beside = "\(path).new.\(getpid())"
    let descriptor = open(beside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
    guard descriptor >= 0 else { throw FileProblem("write", beside) }
    let failure = writeAll(bytes, to: descriptor)
    guard failure == 0 else {
      close(descriptor)
      unlink(beside)
      throw FileProblem("write", beside, code: failure)
    }
    let code = syncAndClose(descriptor)
    guard code == 0 else {
      unlink(beside)
      throw FileProblem("sync", beside, code: code)
    }
    guard rename(beside, path) == 0 else {
      let problem = FileProblem("replace", path)
      unlink(beside)
      throw problem
    }
    try syncDirectory(directory(of: path))
  }

  /// Returns the first error, or 0. Some mounts report a failed write only when the file is closed.
  static func syncAndClose(_ descriptor: Int32) -> Int32 {
    let syncError = fsync(descriptor) == 0 ? 0 : errno
    let closeError = close(descriptor) == 0 ? 0 : errno
    return syncError != 0 ? syncError : closeError
  }

  /// Writes all bytes, and waits where the descriptor would block. Returns the error that ended it early, or 0.
  @discardableResult
  package static func writeAll(_ bytes: [UInt8], to descriptor: Int32) -> Int32 {
    var done = 0
    while done < bytes.count {
      let count = bytes.withUnsafeBytes { buffer in
        Glibc.write(descriptor, buffer.baseAddress.map { $0 + done }, bytes.count - done)
      }
      if count < 0, errno == EINTR { continue }
      if count < 0, errno == EAGAIN {
        var ready = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        _ = poll(&ready, 1, -1)
        continue
      }
      guard count > 0 else { return count == 0 ? EIO : errno }
      done += count
    }
    return 0
  }

  package static func syncDirectory(_ path: String) throws(FileProblem) {
    let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw FileProblem("open", path) }
    defer { close(descriptor) }
    guard fsync(descriptor) == 0 else { throw FileProblem("sync", path) }
  }

  package static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

  package static func isDirectory(_ path: String) -> Bool {
    var status = stat()
    return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
  }

  /// Makes the directory and those above it.
  package static func makeDirectory(_ path: String) throws(FileProblem) {
    if mkdir(path, 0o755) == 0 || errno == EEXIST { return }
    guard errno == ENOENT else { throw FileProblem("make directory", path) }
    let above = directory(of: path)
    guard above != path else { throw FileProblem("make directory", path, code: ENOENT) }
    try makeDirectory(above)
    guard mkdir(path, 0o755) == 0 || errno == EEXIST else { throw FileProblem("make directory", path) }
  }

  /// Makes a directory that only its owner can enter, unless it exists, and waits until its name is on disk.
  package static func makePrivateDirectory(_ path: String) throws(FileProblem) {
    let path = path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
    try makeDirectory(directory(of: path))
    guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw FileProblem("make directory", path) }
    try syncDirectory(path)
    try syncDirectory(directory(of: path))
  }

  /// Removes a file, or a directory with all in it; links are removed, not followed. A missing one is no error.
  package static func remove(_ path: String) throws(FileProblem) {
    if isDirectory(path) {
      for name in try names(in: path) { try remove("\(path)/\(name)") }
      guard rmdir(path) == 0 || errno == ENOENT else { throw FileProblem("remove", path) }
    } else {
      guard unlink(path) == 0 || errno == ENOENT else { throw FileProblem("remove", path) }
    }
  }

  /// Names in a directory, in byte order.
  package static func names(in path: String) throws(FileProblem) -> [String] {
    guard let directory = opendir(path) else { throw FileProblem("list", path) }
    defer { closedir(directory) }
    var names: [String] = []
    while let entry = readdir(directory) {
      let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
        pointer.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { String(cString: $0) }
      }
      if name != ".", name != ".." { names.append(name) }
    }
    return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
  }

  /// The part before the last `/`; `.` when there is none.
  package static func directory(of path: String) -> String {
    guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
    return slash == path.utf8.startIndex ? "/" : String(path[..<slash])
  }

  package static func workingDirectory() throws(FileProblem) -> String {
    guard let text = getcwd(nil, 0) else { throw FileProblem("find", "the working directory") }
    defer { free(text) }
    return String(cString: text)
  }

  /// The path from the root, whether or not something is there.
  package static func absolute(_ path: String) throws(FileProblem) -> String {
    var parts: [Substring] = path.utf8.first == UInt8(ascii: "/") ? [] : try workingDirectory().split(separator: "/")
    for part in path.split(separator: "/") where part != "." {
      if part == ".." {
        if !parts.isEmpty { parts.removeLast() }
      } else {
        parts.append(part)
      }
    }
    return "/" + parts.joined(separator: "/")
  }
}
