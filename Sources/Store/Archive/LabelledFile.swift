import Glibc
package import QuartetBase

/// A file of a repository: a body, and behind it a label that needs no key.
///
/// | bytes | what |
/// |---|---|
/// | … | the body |
/// | 2, … | format version, the label |
/// | 8 | the checksum of the body |
/// | 4, 8 | the length and the checksum of the three fields before |
/// | 8 | `QUARTETB` |
///
/// It gets its final name at once, because write-once storage refuses a rename. So its end tells that it is finished.
package struct LabelledFile {
  private static let version: UInt16 = 1
  private static let ending = Array("QUARTETB".utf8)
  private static let tailBytes = 20
  static let bytesMax = 256 << 20

  package let path: String
  package let files: any Files

  package init(_ path: String, _ files: any Files) {
    self.path = path
    self.files = files
  }

  private static func checksum(_ bytes: [UInt8]) -> UInt64 {
    var checksum = Checksum(seed: UInt64(bytes.count))
    checksum.update(bytes)
    return checksum.value
  }

  /// Makes the file and its directory, durably. It never touches a file that is there.
  /// - Parameter repository: it is never made, because its storage may have been unmounted a moment ago.
  package func write(_ body: [UInt8] = [], in repository: String, label: (inout ByteWriter) -> Void) throws {
    var end = ByteWriter()
    end.u16(Self.version)
    label(&end)
    end.u64(Self.checksum(body))
    let described = end.bytes
    end.u32(UInt32(described.count))
    end.u64(Self.checksum(described))
    end.raw(Self.ending)
    if try !files.exists(parentDirectory(of: path)) {
      try files.require(repository: repository)
      try files.createDirectory(parentDirectory(of: path))
    }
    guard try !files.exists(path) else { throw ArchiveError(.refused, "another process has written '\(path)'") }
    let file = try files.open(path, .create)
    defer { file.close() }
    try file.write(body + end.bytes, at: 0)
    try file.sync()
    try files.syncDirectory(parentDirectory(of: path))
  }

  /// Reads the label alone, and tells the size of the file.
  package func label<Label>(_ decode: (inout ByteReader) throws -> Label) throws(ArchiveError) -> (Label, bytes: Int) {
    try reading { file in
      var parts = try parts(of: file)
      return (try decode(&parts.label), Int(try file.size()))
    }
  }

  /// Reads the body, and checks it.
  @discardableResult
  package func body() throws(ArchiveError) -> [UInt8] {
    try reading { file in
      let parts = try parts(of: file)
      let body = try file.bytes(at: 0, count: parts.bodyBytes)
      guard Self.checksum(body) == parts.checksum else { throw damaged }
      return body
    }
  }

  package var damaged: ArchiveError {
    ArchiveError(.damaged, "'\(path)' is damaged: its bytes are not those that were written")
  }

  private func reading<Result>(_ read: (any File) throws -> Result) throws(ArchiveError) -> Result {
    do {
      let file = try files.open(path, .readOnly)
      defer { file.close() }
      return try read(file)
    } catch let error as ArchiveError {
      throw error
    } catch let error as StorageError {
      throw ArchiveError(.damaged, "'\(path)' cannot be read: \(error.systemText)")
    } catch {
      throw damaged
    }
  }

  private func parts(of file: any File) throws -> (label: ByteReader, bodyBytes: Int, checksum: UInt64) {
    let size = Int(try file.size())
    let tail = try file.bytes(at: Int64(max(0, size - Self.tailBytes)), count: Self.tailBytes)
    guard tail.count == Self.tailBytes, Array(tail.suffix(8)) == Self.ending else {
      throw ArchiveError(.unfinished, "'\(path)' is cut off, or its writer was interrupted")
    }
    var end = ByteReader(tail)
    let (length, expected) = (Int(try end.u32("label's length")), try end.u64("label's checksum"))
    let bodyBytes = size - Self.tailBytes - length
    guard bodyBytes >= 0, length >= 10, size <= Self.bytesMax else { throw damaged }
    let described = try file.bytes(at: Int64(bodyBytes), count: length)
    guard Self.checksum(described) == expected else { throw damaged }
    var (label, last) = (ByteReader(described), ByteReader(Array(described.suffix(8))))
    guard try label.u16("label's version") == Self.version else {
      throw ArchiveError(.damaged, "'\(path)' was written by a newer program: use that one")
    }
    return (label, bodyBytes, try last.u64("body's checksum"))
  }
}

extension StorageError {
  /// A repository is somebody else's storage, so people need the system's own words for what it does.
  package var systemText: String {
    guard case .io(let code, _) = self, let text = strerror(code) else { return description }
    return String(cString: text)
  }
}
