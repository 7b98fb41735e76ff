import QuartetBackup
package import QuartetBase
package import QuartetEncounters
package import QuartetNetwork

/// Reads and writes archive files in the directories that each hold a full copy.
package struct ArchiveStorage: Sendable {
  /// A copy that was read whole and found authentic, but has not been decrypted.
  struct AuthenticCopy {
    let file: ArchiveFile
    let label: ArchiveFileMetadata
    let body: [UInt8]
    let fileBytes: Int64

    var entry: InventoryEntry {
      InventoryEntry(generation: file.generation, bytes: fileBytes, digest: label.bodyDigest)
    }
  }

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

  /// The hash of the key that encrypts new files. Nil if no key or no directory was given.
  package var writingKeyHash: Digest? { directories.isEmpty ? nil : keys.first?.keyHash }

  // MARK: Listing

  /// Calls `visit` once for each archive file, in the order of their names. It passes all copies of that file, the
  /// newest generation first.
  /// - Parameter expected: names to visit even if no directory has such a file.
  func forEachName(
    including expected: some Sequence<String>, _ visit: (String, [ArchiveFile]) async throws -> Void
  ) async throws {
    let expectedByDay: [String: [String]] = Dictionary(grouping: expected, by: ArchiveFile.day)
    for day in Set(try directories.flatMap(days) + expectedByDay.keys).sorted() {
      let copies: [String: [ArchiveFile]] = Dictionary(grouping: try list(day: day), by: \.name)
      for name in Set(copies.keys).union(expectedByDay[day] ?? []).sorted() {
        try await visit(name, copies[name] ?? [])
      }
    }
  }

  private func days(in directory: String) throws -> [String] {
    try naming(directory) { try files.folders(in: directory) }.map { String($0.dropFirst(directory.count + 1)) }
  }

  /// Returns true if each directory has exactly the listed generation of a file, with the listed size. Opens no file.
  func matches(_ copies: [ArchiveFile], _ entry: InventoryEntry) -> Bool {
    copies.count == directories.count
      && copies.allSatisfy { $0.generation == entry.generation && (try? files.size(of: $0.path)) == entry.bytes }
  }

  /// Returns the paths that look like copies of archive files or folders, but under names that no job reads.
  func strayCopies() throws -> [String] {
    func isCopy(_ name: String) -> Bool { name.contains(ArchiveFile.suffix) && !name.hasPrefix(".") }
    return try directories.flatMap { directory -> [String] in
      let days: Set<String> = Set(try days(in: directory))
      return try naming(directory) { try files.names(in: directory) }.flatMap { entry -> [String] in
        let path: String = "\(directory)/\(entry)"
        let copies: [String] = ((try? files.names(in: path)) ?? []).filter(isCopy)
        if days.contains(entry) {
          return copies.filter { ArchiveFile($0, of: entry, in: directory) == nil }.map { "\(path)/\($0)" }
        }
        return isCopy(entry) || !copies.isEmpty || (try? files.folders(in: path))?.isEmpty == false ? [path] : []
      }
    }
  }

  func copies(of name: String) throws -> [ArchiveFile] {
    guard ArchiveFile.isName(name) else { throw ArchiveError(.notThere, "the archive file name is not valid") }
    return try list(day: ArchiveFile.day(of: name)).filter { $0.name == name }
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

  func authenticate(_ file: ArchiveFile) throws(ArchiveError) -> AuthenticCopy {
    let stored: LabelledFile = LabelledFile(file.path, files)
    let (label, body): (ArchiveFileMetadata, [UInt8]) = try stored.labelAndBody {
      try ArchiveFileMetadata(from: &$0, as: file, secrets)
    }
    guard Digest(of: body) == label.bodyDigest else { throw stored.damaged }
    let bytes: Int = body.count + label.bytes(as: file, secrets).count + LabelledFile.overheadBytes
    return AuthenticCopy(file: file, label: label, body: body, fileBytes: Int64(bytes))
  }

  private func key(for label: ArchiveFileMetadata, of file: ArchiveFile) throws(ArchiveError) -> PrivateKey {
    guard let key = keys.first(where: { $0.keyHash == label.keyHash }) else {
      throw ArchiveError(
        .wrongKey, "'\(file.path)' is encrypted to another key (\(label.keyHash.short)): add that key to --key")
    }
    return key
  }

  func hasKey(for copy: AuthenticCopy) -> Bool { keys.contains { $0.keyHash == copy.label.keyHash } }

  func decrypt(_ copy: AuthenticCopy) throws(ArchiveError) -> ArchiveContents {
    guard let packed = try key(for: copy.label, of: copy.file).decrypt(copy.body),
      let image = Gzip.expand(packed, bytes: Int(copy.label.imageBytes)),
      let contents = try? ArchiveContents(image: image, using: files)
    else { throw LabelledFile(copy.file.path, files).damaged }
    return contents
  }

  func read(_ file: ArchiveFile) throws(ArchiveError) -> ArchiveContents { try decrypt(authenticate(file)) }

  /// Reads the first copy that is intact.
  private func read(_ name: String, from copies: [ArchiveFile]) throws(ArchiveError) -> ArchiveContents {
    var failure: ArchiveError?
    for copy in copies {
      do { return try read(copy) } catch { failure = failure ?? error }
    }
    throw failure
      ?? ArchiveError(.notThere, "the file '\(name)' is missing from '\(directories.joined(separator: "' and '"))'")
  }

  func read(_ name: String) throws -> ArchiveContents { try read(name, from: copies(of: name)) }

  /// Throws unless every directory holds an authentic file, and the key of its newest one was given. This detects
  /// unmounted storage or a wrong key. Without the check, a run would write its new files to another place, or under
  /// another key, than the rest of the archive.
  func requireMounted(latest: String) throws {
    for directory in directories {
      guard let (file, label) = try newestLabel(in: directory, latest: latest) else {
        throw ArchiveError(
          .notThere,
          "'\(directory)' has no intact file of this archive, not even the latest, '\(latest)': "
            + "mount its storage, or copy the archive there")
      }
      _ = try key(for: label, of: file)
    }
  }

  private func newestLabel(in directory: String, latest: String) throws -> (ArchiveFile, ArchiveFileMetadata)? {
    for day in try days(in: directory).reversed() {
      let own: [ArchiveFile] = try list(day: day).filter { $0.directory == directory }
      for file in own.filter({ $0.name == latest }) + own {
        if let label = try? label(of: file) { return (file, label) }
      }
    }
    return nil
  }

  /// Throws unless every directory has a readable copy of the file.
  func requireCopyInEachDirectory(_ name: String) throws {
    for directory in directories {
      let copies: [ArchiveFile] = try copies(of: name).filter { $0.directory == directory }
      guard !copies.isEmpty else {
        throw ArchiveError(
          .notThere,
          "'\(directory)' lacks the file '\(name)': mount its storage, or repair it with 'quartet archive run'")
      }
      _ = try read(name, from: copies)
    }
  }

  // MARK: Writing

  /// Writes the file to every directory, then decrypts each copy and checks that it equals `contents`.
  func write(_ contents: ArchiveContents, as name: String, generation: Int = 1) throws -> InventoryEntry {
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
    let written: [AuthenticCopy] = try copies.map(authenticate)
    for copy in written where try decrypt(copy) != contents { throw LabelledFile(copy.file.path, files).damaged }
    return written[0].entry
  }

  /// Copies `source` to another directory, and reads it back. A damaged file in its place is deleted first.
  func repair(_ file: ArchiveFile, from source: AuthenticCopy) throws {
    if try naming(file.path, { try files.exists(file.path) }) { try delete(file) }
    try write(source.body, source.label, to: file)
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
