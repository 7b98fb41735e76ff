package import QuartetBase

/// A file in a backup repository: a body, followed by a label of plaintext metadata that can be read without a key.
///
/// | bytes | what |
/// |---|---|
/// | … | the body |
/// | 2, … | format version, the label |
/// | 8 | the checksum of the body |
/// | 4, 8 | the length and the checksum of the three fields before |
/// | 8 | `QUARTETB` |
///
/// The file is written under its final name, because write-once storage refuses a rename. Readers therefore check the
/// trailer to see whether it is complete.
package struct LabelledFile {
  /// A file's metadata, which can be read without its body. Index files hold copies of it.
  struct Summary {
    /// The version, the label and the body's checksum.
    let description: [UInt8]
    let fileBytes: Int
  }

  package struct FileWriteResult {
    let file: LabelledFile
    let summary: Summary
  }

  private static let version: UInt16 = 1
  /// The format version of files whose rows can hold encrypted values. The layout is the same as in version 1. The
  /// number differs so that older releases refuse the file, because their `restore` would silently miss operations
  /// whose rows are encrypted.
  private static let encryptableVersion: UInt16 = 2
  private static let ending = Array("QUARTETB".utf8)
  private static let checksumBytes = 8
  /// The size of the file's trailer: the length (4 bytes) and checksum (8) of ``Summary/description``, and the magic
  /// string `QUARTETB` (8).
  private static let tailBytes = 20
  /// The minimum size of ``Summary/description``: the format version (2 bytes), an empty label, and the body's checksum
  /// (8).
  private static let descriptionBytesMin = 10
  /// How many bytes a file has besides its body and its label.
  package static let overheadBytes = descriptionBytesMin + tailBytes
  static let bytesMax = 256 << 20

  package let path: String
  package let files: any Files
  /// The file's metadata as copied from an index. If set, the label is read from here without opening the file.
  var indexed: Summary?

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

  /// Creates the file and its directory, syncs them, and verifies the file by reading it back. Throws if it already
  /// exists.
  /// - Parameter repository: the root directory. It is never created here, because its storage may just have been
  ///   unmounted.
  @discardableResult
  package func write(
    _ body: [UInt8] = [], in repository: String, mayHoldEncryptedValues: Bool = false, label: (inout ByteWriter) -> Void
  ) throws -> FileWriteResult {
    let version = mayHoldEncryptedValues ? Self.encryptableVersion : Self.version
    let description = Self.description(of: body, version: version, label: label)
    let bytes = body + description + Self.tail(for: description)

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
    // Set the permissions through the open handle. Write-once storage may refuse to change them after the file is
    // closed, and object storage cannot open the file a second time before that.
    file.share(like: repository)
    try file.write(bytes, at: 0)
    try file.sync()
    try file.closeAndCheck()
    try files.syncDirectory(directory)

    guard try files.contents(of: path, limit: Self.bytesMax).hasSameBytes(as: bytes) else {
      throw ArchiveError(
        .damaged, "a file written to '\(repository)' was different when read back: is the storage full?")
    }
    return FileWriteResult(file: self, summary: Summary(description: description, fileBytes: bytes.count))
  }

  private static func description(of body: [UInt8], version: UInt16, label: (inout ByteWriter) -> Void) -> [UInt8] {
    var writer = ByteWriter()
    writer.u16(version)
    label(&writer)
    writer.u64(checksum(body))
    return writer.bytes
  }

  private static func tail(for description: [UInt8]) -> [UInt8] {
    var writer = ByteWriter()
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
    try reading {
      let summary = try indexed ?? opened(summary(of:))
      var reader = try labelReader(summary)
      return (try decode(&reader), summary.fileBytes)
    }
  }

  /// Reads the whole file, and checks it.
  /// - Parameter expected: the ``indexedChecksum``, if the caller took the label from an index. The file's own label
  ///   must match it.
  package func labelAndBody<Label>(
    describedBy expected: UInt64? = nil, _ decode: (inout ByteReader) throws -> Label
  ) throws(ArchiveError) -> (label: Label, body: [UInt8]) {
    try reading {
      try opened { file in
        let summary = try summary(of: file)
        var reader = try labelReader(summary)
        if let expected, expected != Self.checksum(summary.description) {
          throw ArchiveError(.damaged, "'\(path)' does not match its entry in the backup's '.index' file")
        }

        let body = try file.bytes(at: 0, count: summary.fileBytes - Self.tailBytes - summary.description.count)
        var lastField = ByteReader(Array(summary.description.suffix(Self.checksumBytes)))
        guard try Self.checksum(body) == lastField.u64("body's checksum") else { throw damaged }
        return (try decode(&reader), body)
      }
    }
  }

  package var withoutIndex: LabelledFile { LabelledFile(path, files) }

  var indexedChecksum: UInt64? { indexed.map { Self.checksum($0.description) } }

  package var damaged: ArchiveError {
    ArchiveError(.damaged, "'\(path)' is corrupt: its contents failed verification")
  }

  private func opened<Result>(_ read: (any File) throws -> Result) throws -> Result {
    let file = try files.open(path, .readOnly)
    defer { file.close() }
    return try read(file)
  }

  private func reading<Result>(_ read: () throws -> Result) throws(ArchiveError) -> Result {
    do {
      return try read()
    } catch let error as ArchiveError {
      throw error
    } catch let error as StorageError {
      var failure = ArchiveError(.damaged, "'\(path)' cannot be read: \(error.systemText)")
      failure.isReadFailure = !error.isMissing
      throw failure
    } catch {
      throw damaged
    }
  }

  /// Checks the format version, and returns a reader positioned at the label that follows it.
  private func labelReader(_ summary: Summary) throws -> ByteReader {
    var reader = ByteReader(summary.description)
    let version = try reader.u16("label's version")
    guard [Self.version, Self.encryptableVersion].contains(version) else {
      throw ArchiveError(.damaged, "'\(path)' was written by a newer program: upgrade quartet to read it")
    }
    return reader
  }

  private func summary(of file: any File) throws -> Summary {
    let size = Int(try file.size())
    var tail = try tail(of: file, size: size)
    let descriptionBytes = Int(try tail.u32("label's length"))
    let descriptionChecksum = try tail.u64("label's checksum")

    let bodyBytes = size - Self.tailBytes - descriptionBytes
    let descriptionFits = bodyBytes >= 0 && descriptionBytes >= Self.descriptionBytesMin
    guard descriptionFits, size <= Self.bytesMax else { throw damaged }

    let description = try file.bytes(at: Int64(bodyBytes), count: descriptionBytes)
    guard Self.checksum(description) == descriptionChecksum else { throw damaged }
    return Summary(description: description, fileBytes: size)
  }

  private func tail(of file: any File, size: Int) throws -> ByteReader {
    let tail = try file.bytes(at: Int64(max(0, size - Self.tailBytes)), count: Self.tailBytes)
    let isFinished =
      tail.count == Self.tailBytes && Array(tail.suffix(Self.ending.count)) == Self.ending
    guard isFinished else {
      throw ArchiveError(.unfinished, "'\(path)' is truncated, or its writer was interrupted")
    }
    return ByteReader(tail)
  }
}
