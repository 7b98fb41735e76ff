import QuartetBackup
import QuartetBase

/// The result of reading the copies of one archive file, and comparing them with its inventory entry.
///
/// The current generation is the inventory's, unless a directory has an authentic later one. That happens when an
/// erasure was interrupted, or the cluster was restored to before an erasure.
struct FileInspection {
  /// The intact copies of the current generation.
  private(set) var intact: [ArchiveStorage.AuthenticCopy] = []
  /// The copies of the current generation that are missing or corrupt, and other files that cannot be read.
  private(set) var faults: [(file: ArchiveFile, error: ArchiveError)] = []
  /// The copies of earlier generations. They may hold an erased person, so nothing may be copied from them.
  private(set) var outdated: [ArchiveFile] = []
  /// The incomplete files that interrupted jobs have left. Nothing was deleted for their sake.
  private(set) var leftovers: [ArchiveFile] = []

  /// - Parameters:
  ///   - copies: all copies of the file, the newest generation first.
  ///   - listed: the file's inventory entry, if it has one.
  init(_ copies: [ArchiveFile], listed: InventoryEntry?, in storage: ArchiveStorage) {
    var current: InventoryEntry = listed ?? .unknown
    for file in copies {
      guard file.generation >= current.generation else {
        outdated.append(file)
        continue
      }
      do throws(ArchiveError) {
        let copy: ArchiveStorage.AuthenticCopy = try storage.authenticate(file)
        if file.generation > current.generation { current = copy.entry }
        guard copy.entry.digest == current.digest else {
          throw ArchiveError(.damaged, "'\(file.path)' differs from the file in the cluster's inventory")
        }
        intact.append(copy)
      } catch {
        faults.append((file, error))
      }
    }
    if listed == nil || !intact.isEmpty { separateLeftovers(after: current.generation, among: copies) }
    guard let source = intact.first?.file else { return }
    for directory in storage.directories {
      let file: ArchiveFile = ArchiveFile(directory: directory, name: source.name, generation: source.generation)
      if !copies.contains(file) { faults.append((file, ArchiveError(.notThere, "'\(file.path)' is missing"))) }
    }
  }

  /// Moves the leftovers out of ``faults``. A job writes one directory after the other, so a generation that both
  /// directories have was once complete, and is no leftover.
  private mutating func separateLeftovers(after generation: Int, among copies: [ArchiveFile]) {
    leftovers = faults.filter { file, error in
      error.code == .unfinished && file.generation > generation
        && copies.count { $0.generation == file.generation } == 1
    }.map(\.file)
    faults = faults.filter { !leftovers.contains($0.file) }
  }

  /// The storage's error if it lists a copy but failed to read it. Such a copy may well be intact.
  var readFailure: ArchiveError? { faults.map(\.error).first(where: \.isReadFailure) }

  /// True if some copy's name has a later generation than the intact ones.
  var hasUnreadableSuccessor: Bool {
    let newestIntact = intact.first?.file.generation ?? 0
    return (faults.map(\.file) + leftovers).contains { $0.generation > newestIntact }
  }

  var outdatedProblems: [String] {
    outdated.map {
      "'\($0.path)' was replaced by an erasure, and may hold the erased person: "
        + "see 'Verify and repair' in ARCHIVE.md"
    }
  }
}
