import QuartetBackup
package import QuartetBase
package import QuartetEncounters
package import QuartetNetwork

/// Reads and writes archive files in the directories that each hold a full copy. Only an erasure deletes files.
package struct ArchiveStorage: Sendable {
  let directories: [String]
  private let files: any Files
  private let keys: [PrivateKey]
  private let secrets: IndexKeys

  /// - Parameter keys: the first one encrypts new files.
  package init(_ directories: [String], keys: [PrivateKey], secrets: IndexKeys, files: any Files) throws {
    try RowFile.checkLibrary()
    for directory in directories { try files.require(repository: directory) }
    self.directories = directories
    self.files = files
    self.keys = keys
    self.secrets = secrets
  }

  // MARK: Listing

  /// Calls `visit` once for each archive file name, with all copies of that file, the newest generation first.
  func forEachName(_ visit: ([ArchiveFile]) async throws -> Void) async throws {
    let folders: [String] = try directories.flatMap { path in try naming(path) { try files.folders(in: path) } }
    for day in Set(folders.compactMap { $0.split(separator: "/").last }).sorted() {
      let copies: [String: [ArchiveFile]] = Dictionary(grouping: try list(day: String(day)), by: \.name)
      for (_, group) in copies.sorted(by: { $0.key < $1.key }) { try await visit(group) }
    }
  }

  func copies(of name: String) throws -> [ArchiveFile] {
    guard ArchiveFile.isName(name) else { throw ArchiveError(.notThere, "the archive file name is not valid") }
    return try list(day: String(name.prefix(10))).filter { $0.name == name }
  }

  private func list(day: String) throws -> [ArchiveFile] {
    let found: [ArchiveFile] = try directories.flatMap { directory in
      try naming(directory) { try files.names(in: "\(directory)/\(day)") }.compactMap {
        ArchiveFile($0, of: day, in: directory)
      }
    }
    return found.sorted { $0.generation > $1.generation }
  }

  // MARK: Reading

  func label(of file: ArchiveFile) throws(ArchiveError) -> ArchiveFileMetadata {
    try LabelledFile(file.path, files).label { try ArchiveFileMetadata(from: &$0, as: file, secrets) }.label
  }

  private func labelAndBody(of file: ArchiveFile) throws(ArchiveError) -> (ArchiveFileMetadata, [UInt8]) {
    let stored: LabelledFile = LabelledFile(file.path, files)
    let (label, body): (ArchiveFileMetadata, [UInt8]) = try stored.labelAndBody {
      try ArchiveFileMetadata(from: &$0, as: file, secrets)
    }
    guard Digest(of: body) == label.bodyDigest else { throw stored.damaged }
    return (label, body)
  }

  func read(_ file: ArchiveFile) throws(ArchiveError) -> ArchiveContents {
    let (label, body): (ArchiveFileMetadata, [UInt8]) = try labelAndBody(of: file)
    guard let key = keys.first(where: { $0.keyHash == label.keyHash }) else {
      throw ArchiveError(
        .wrongKey, "'\(file.path)' is encrypted to another key (\(label.keyHash.short)): add that key to --key")
    }
    guard let packed = key.decrypt(body),
      let image = Gzip.expand(packed, bytes: Int(label.imageBytes)),
      let contents = try? ArchiveContents(image: image, using: files)
    else { throw LabelledFile(file.path, files).damaged }
    return contents
  }

  /// Reads the first copy that is intact.
  func read(_ name: String, from copies: [ArchiveFile]) throws(ArchiveError) -> ArchiveContents {
    var failure: ArchiveError?
    for copy in copies {
      do { return try read(copy) } catch { failure = failure ?? error }
    }
    throw failure
      ?? ArchiveError(.notThere, "the file '\(name)' is missing from '\(directories.joined(separator: "' and '"))'")
  }

  func read(_ name: String) throws -> ArchiveContents { try read(name, from: copies(of: name)) }

  /// Throws unless every directory has a readable copy of the file. This detects unmounted storage or a wrong key.
  /// Without the check, a run would write its new files to another place, or under another key, than the rest of the
  /// archive.
  func requireCopyInEachDirectory(_ name: String) throws {
    for directory in directories {
      let copies: [ArchiveFile] = try copies(of: name).filter { $0.directory == directory }
      guard !copies.isEmpty else {
        throw ArchiveError(
          .notThere,
          "'\(directory)' lacks the archive's latest file, '\(name)': mount its storage, or copy the archive there")
      }
      _ = try read(name, from: copies)
    }
  }

  // MARK: Writing

  /// Writes the file to every directory, then decrypts each copy and checks that it equals `contents`.
  func write(_ contents: ArchiveContents, as name: String, generation: Int = 1) throws {
    guard let key = keys.first, directories.count > 1 else {
      throw ArchiveError(.refused, "writing to the archive requires the archive key and both directories")
    }
    let (body, imageBytes): ([UInt8], Int) = try encrypt(contents, to: key)
    let label: ArchiveFileMetadata = ArchiveFileMetadata(
      keyHash: key.keyHash, imageBytes: UInt64(imageBytes), bodyDigest: Digest(of: body),
      subjects: contents.subjects.map { ArchiveFileMetadata.hash(ofSubject: $0, secrets) }.sorted())
    let copies: [ArchiveFile] = directories.map { ArchiveFile(directory: $0, name: name, generation: generation) }
    for copy in copies {
      guard copy == copies[0] || (try? files.exists(copy.path)) != true else {
        throw ArchiveError(
          .refused, "the two directories point to the same storage: use directories at two different suppliers")
      }
      try write(body, label, to: copy)
    }
    for copy in copies where try read(copy) != contents { throw LabelledFile(copy.path, files).damaged }
  }

  /// Copies the files that only one directory has. Returns the new paths, and why others could not be copied.
  func restoreMissingCopies(after check: () async throws -> Void) async throws -> (paths: [String], problems: [String])
  {
    var paths: [String] = []
    var problems: [String] = []
    try await forEachName { copies in
      let source: ArchiveFile = copies[0]
      for directory in directories where !copies.contains(where: { $0.directory == directory }) {
        let intact: (label: ArchiveFileMetadata, body: [UInt8])
        do throws(ArchiveError) { intact = try labelAndBody(of: source) } catch {
          // Ignore an incomplete file. It comes from an interrupted run, which had not deleted any of its rows from the
          // cluster.
          if error.code == .unfinished { continue }
          problems.append("\(error), and '\(directory)' has no copy: run 'quartet archive verify'")
          continue
        }
        try await check()
        let copy: ArchiveFile = ArchiveFile(directory: directory, name: source.name, generation: source.generation)
        try write(intact.body, intact.label, to: copy)
        paths.append(copy.path)
      }
    }
    return (paths, problems)
  }

  private func write(_ body: [UInt8], _ label: ArchiveFileMetadata, to file: ArchiveFile) throws {
    _ = try naming(file.path) {
      try LabelledFile(file.path, files).write(body, in: file.directory) { $0.raw(label.bytes(as: file, secrets)) }
    }
  }

  private func encrypt(_ contents: ArchiveContents, to key: PrivateKey) throws -> (body: [UInt8], imageBytes: Int) {
    let image: [UInt8] = try contents.image(using: files)
    return (try EncryptionRecipients(key: key).encrypt(Gzip.compress(image)), image.count)
  }

  /// Checks that files can be deleted in this file's folder. This stops an erasure early if it runs with the nightly
  /// job's append-only credentials.
  func requireDeletion(beside file: ArchiveFile) throws {
    let probe: String = "\(parentDirectory(of: file.path))/.erase-\(Identifier.random().hex)"
    do throws(StorageError) {
      // Write one byte, because on object storage deleting an empty file appears to succeed with any credentials.
      let handle: any File = try files.open(probe, .create)
      defer { handle.close() }
      try handle.write([0], at: 0)
      try handle.closeAndCheck()
      try files.delete(probe)
    } catch {
      throw ArchiveError(
        .refused,
        "files in '\(file.directory)' cannot be replaced (\(error.systemText)): use credentials that allow deletion"
      )
    }
  }

  func delete(_ file: ArchiveFile) throws {
    try naming(file.path) {
      try files.delete(file.path)
      try files.syncDirectory(parentDirectory(of: file.path))
    }
  }

  /// Runs `work` and adds `path` to any storage error, which would not otherwise show which supplier's storage failed.
  private func naming<Value>(_ path: String, _ work: () throws -> Value) throws -> Value {
    do { return try work() } catch let error as StorageError {
      throw ArchiveError(.unreadable, "'\(path)' cannot be used: \(error.systemText)")
    }
  }
}
