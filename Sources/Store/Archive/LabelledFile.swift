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
/// It gets its final name at once, because write-once storage refuses a rename. So only its end
/// shows that it is finished.
package struct LabelledFile {
  private struct Parts {
    /// The reader stands behind the format version.
    var label: ByteReader
    let bodyBytes: Int
    let bodyChecksum: UInt64
  }

  private static let version: UInt16 = 1
  /// The layout is the same. An older `restore` would overlook encrypted operations, so it must refuse the file.
  private static let encryptableVersion: UInt16 = 2
  private static let ending = Array("QUARTETB".utf8)
  private static let checksumBytes = 8
  /// The tail is the last two lines of the table above.
  private static let tailBytes = 20
  /// The description is the version, the label and the body's checksum. The label may be empty.
  private static let descriptionBytesMin = 10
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

  // MARK: Writing

  /// Makes the file and its directory, syncs them, and reads the file back. It refuses a file that
  /// is already there.
  /// - Parameter repository: it is never made, because its storage may have just been unmounted.
  package func write(
    _ body: [UInt8] = [], in repository: String, mayHoldEncryptedValues: Bool = false, label: (inout ByteWriter) -> Void
  ) throws {
    let version = mayHoldEncryptedValues ? Self.encryptableVersion : Self.version
    let bytes = body + Self.trailer(for: body, version: version, label: label)

    let directory = parentDirectory(of: path)
    if try !files.exists(directory) {
      try files.require(repository: repository)
      try files.createDirectory(directory)
      files.share(directory, below: repository)
    }
    guard try !files.exists(path) else {
      throw ArchiveError(.refused, "another process has written '\(path)'")
    }

    let file = try files.open(path, .create)
    defer { file.close() }
    // Write-once storage may refuse a change of mode after the file is closed.
    files.share(path, below: repository)
    try file.write(bytes, at: 0)
    try file.sync()
    try file.closeAndCheck()
    try files.syncDirectory(directory)

    guard try files.contents(of: path, limit: Self.bytesMax) == bytes else {
      throw ArchiveError(
        .damaged, "a file does not read back from '\(repository)' as it was written: is the storage full?")
    }
  }

  /// Returns everything that follows the body.
  private static func trailer(for body: [UInt8], version: UInt16, label: (inout ByteWriter) -> Void) -> [UInt8] {
    var writer = ByteWriter()
    writer.u16(version)
    label(&writer)
    writer.u64(checksum(body))

    let description = writer.bytes
    writer.u32(UInt32(description.count))
    writer.u64(checksum(description))
    writer.raw(ending)
    return writer.bytes
  }

  // MARK: Reading

  /// Reads the label alone. Returns it with the size of the file.
  package func label<Label>(
    _ decode: (inout ByteReader) throws -> Label
  ) throws(ArchiveError) -> (label: Label, bytes: Int) {
    try reading { file in
      var parts = try parts(of: file)
      let label = try decode(&parts.label)
      return (label, Int(try file.size()))
    }
  }

  /// Reads the body, and checks it.
  @discardableResult
  package func body() throws(ArchiveError) -> [UInt8] {
    try reading { file in
      let parts = try parts(of: file)
      let body = try file.bytes(at: 0, count: parts.bodyBytes)
      guard Self.checksum(body) == parts.bodyChecksum else { throw damaged }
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

  private func parts(of file: any File) throws -> Parts {
    let size = Int(try file.size())
    var tail = try tail(of: file, size: size)
    let descriptionBytes = Int(try tail.u32("label's length"))
    let descriptionChecksum = try tail.u64("label's checksum")

    let bodyBytes = size - Self.tailBytes - descriptionBytes
    let descriptionFits = bodyBytes >= 0 && descriptionBytes >= Self.descriptionBytesMin
    guard descriptionFits, size <= Self.bytesMax else { throw damaged }

    let description = try file.bytes(at: Int64(bodyBytes), count: descriptionBytes)
    guard Self.checksum(description) == descriptionChecksum else { throw damaged }

    var label = ByteReader(description)
    let version = try label.u16("label's version")
    guard [Self.version, Self.encryptableVersion].contains(version) else {
      throw ArchiveError(.damaged, "'\(path)' was written by a newer program: use that one")
    }

    var lastField = ByteReader(Array(description.suffix(Self.checksumBytes)))
    let bodyChecksum = try lastField.u64("body's checksum")
    return Parts(label: label, bodyBytes: bodyBytes, bodyChecksum: bodyChecksum)
  }

  private func tail(of file: any File, size: Int) throws -> ByteReader {
    let tail = try file.bytes(at: Int64(max(0, size - Self.tailBytes)), count: Self.tailBytes)
    let isFinished =
      tail.count == Self.tailBytes && Array(tail.suffix(Self.ending.count)) == Self.ending
    guard isFinished else {
      throw ArchiveError(.unfinished, "'\(path)' is cut off, or its writer was interrupted")
    }
    return ByteReader(tail)
  }
}
