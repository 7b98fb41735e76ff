package import QuartetBase
internal import QuartetRaft
internal import QuartetWire

/// Commands that a node deleted from its log without knowing whether they were acknowledged.
///
/// Each truncation has one immutable file of ``QuartetWire/StoredEntry`` records. The files are separate from
/// `raft.db`, which a running node locks, so `quartet aside` can read them without a lock. The node never reads them,
/// so a corrupt one cannot stop it.
package struct TruncatedFiles {
  /// The name `truncated-NUMBER-KEYSPACE-FROM-THROUGH-HASH`, which identifies even a file that is unreadable.
  package struct FileName: Hashable {
    fileprivate static let prefix = "truncated"

    /// A sequence number, which orders the files by age without relying on a clock.
    fileprivate let number: Int
    package let keyspace: String
    package let from: UInt64
    package let through: UInt64
    /// A prefix of the last entry's hash. It distinguishes two truncations that removed different entries at the same
    /// indexes.
    fileprivate let hash: String

    package var id: String { "\(keyspace)-\(from)-\(through)-\(hash)" }
    fileprivate var file: String { "\(Self.prefix)-\(number)-\(id)" }
  }

  package struct Record: Hashable {
    package let index: UInt64
    package let term: UInt64
    /// When the leader proposed the command.
    package let time: WallTime
    package let payload: [UInt8]
  }

  /// The limit on the total size of a node's truncation files. It is enough for the largest uncommitted log tail of
  /// every keyspace.
  static let bytesMax = 128 << 20
  private static let countMax = 256
  /// Disk space to leave free, so that these files do not make a write to the Raft log fail.
  private static let headroom = Limits.uncommittedBytesMax

  private let directory: String
  private let files: any Files
  private var notes: AsideDirectory { AsideDirectory(directory, files) }

  package init(_ directory: String, _ files: any Files) {
    self.directory = directory
    self.files = files
  }

  private func path(_ name: FileName) -> String { "\(directory)/\(name.file)" }

  /// Returns the names of the truncation files, oldest first.
  package func list() throws(StorageError) -> [FileName] {
    try files.list(directory).compactMap(FileName.init(file:)).sorted { $0.number < $1.number }
  }

  // MARK: The node's side

  /// Stores the entries durably. A truncation that is repeated after a crash or on a full disk adds no second file.
  func keep(_ entries: [Entry], of keyspace: String) throws(StorageError) {
    guard let first = entries.first, let last = entries.last else { return }
    let known = try list()
    let name = FileName(
      number: (known.last?.number ?? 0) + 1, keyspace: keyspace, from: first.index.rawValue,
      through: last.index.rawValue, hash: String(last.hash.description.prefix(8)))
    if known.contains(where: { $0.id == name.id }) { return try files.syncDirectory(directory) }
    var writer = ByteWriter()
    for entry in entries { StoredEntry(entry).encode(into: &writer) }
    guard try files.freeSpace(directory) >= writer.count + Self.headroom else {
      throw .full(what: "truncated commands")
    }
    // Always use the same temporary name, so that crashes leave at most one stray file.
    let unfinished = "\(directory)/\(FileName.prefix).unfinished"
    do throws(StorageError) {
      try notes.write(writer.bytes, to: path(name), by: unfinished)
    } catch {
      try? files.delete(unfinished)
      throw error
    }
  }

  /// Deletes the oldest files until the size and count limits are met, and passes each name to `deleted`. After a
  /// failure, the next call tries again.
  func trim(to bytesMax: Int, deleted: (FileName) -> Void) throws(StorageError) {
    var bytes: Int64 = 0
    for (newer, name) in try list().reversed().enumerated() {
      do throws(StorageError) {
        bytes += try files.size(of: path(name))
        guard bytes > bytesMax || newer >= Self.countMax else { continue }
        try files.delete(path(name))
        deleted(name)
        try files.delete(notes.path(name.id, AsideDirectory.Suffix.exported))
      } catch {
        // An operator may discard a file meanwhile, and most files have no note of an export.
        guard error.isMissing else { throw error }
      }
    }
  }

  // MARK: The operator's side

  /// Returns a file's commands in order, stopping at the first corrupt record.
  package func read(_ name: FileName) throws(StorageError) -> (records: [Record], isDamaged: Bool) {
    let (entries, problem) = GroupTable.readableEntries(try files.contents(of: path(name), limit: Self.bytesMax))
    let records = entries.map {
      Record(index: $0.index.rawValue, term: $0.term.rawValue, time: $0.header.wallTime, payload: $0.payload)
    }
    return (records, problem != nil || records.last?.index != name.through)
  }

  package func noteExport(of name: FileName, _ text: String) throws(StorageError) {
    try notes.write(Array(text.utf8), to: notes.path(name.id, AsideDirectory.Suffix.exported))
  }

  /// The note of the last export, if there was one.
  package func export(of name: FileName) throws(StorageError) -> String? { try notes.export(of: name.id) }

  /// Deletes a file of truncated log entries, and keeps `text` as the record of who did it and why.
  package func discard(_ name: FileName, _ text: String) throws(StorageError) {
    try notes.write(Array(text.utf8), to: notes.path(name.id, AsideDirectory.Suffix.discarded))
    try files.delete(path(name))
    try files.syncDirectory(directory)
  }
}

extension TruncatedFiles.FileName {
  fileprivate init?(file: String) {
    // Count the last three fields from the end, because the keyspace's name before them may itself contain hyphens.
    let parts = file.split(separator: "-", omittingEmptySubsequences: false)
    guard parts.count >= 6, parts[0] == Self.prefix, let number = UInt32(parts[1]),
      let from = UInt64(parts[parts.count - 3]), let through = UInt64(parts[parts.count - 2]),
      let hash = parts.last, hash.allSatisfy(\.isHexDigit)
    else { return nil }
    self.init(
      number: Int(number), keyspace: parts.dropFirst(2).dropLast(3).joined(separator: "-"), from: from,
      through: through, hash: String(hash))
  }
}
