package import QuartetBackup
import QuartetBase

/// A file or folder of a repository that cannot be used.
package struct UnusableFile {
  package let path: String
  package let error: ArchiveError
}

/// Lists the folders of a repository. One that cannot be read is noted and counts as empty, so that
/// the rest can be used.
struct RepositoryScanner {
  private let files: any Files
  private(set) var unreadable: [UnusableFile] = []
  /// The indexes that could not be used. Their files were opened instead.
  private(set) var indexFaults: [ArchiveError] = []

  init(_ files: any Files) { self.files = files }

  mutating func names(in directory: String) -> [String] {
    listing(directory) { (files) throws(StorageError) in try files.names(in: directory) }
  }

  /// Returns the files in the folders of `directory`, ascending by name.
  mutating func labelledFiles(below directory: String, suffix: String = "") -> [LabelledFile] {
    let folders = listing(directory) { (files) throws(StorageError) in try files.folders(in: directory) }
    return folders.flatMap { folder in
      listing(folder) { (files) throws(StorageError) in try files.labelledFiles(in: folder, suffix: suffix) }
    }
  }

  /// Calls `take` for each file with `suffix` in the folders of `directory`, descending by name. Labels are preloaded
  /// from index files where possible.
  mutating func visitLabels(below directory: String, suffix: String, _ take: (LabelledFile) -> Void) {
    let all = labelledFiles(below: directory)
    let indexes = Set(all.lazy.map(\.path).filter { $0.hasSuffix(LabelIndex.suffix) })
    indexFaults += LabelIndex.visit(all.filter { $0.path.hasSuffix(suffix) }, indexes: indexes, take)
  }

  /// Returns the directory of each writer's marks.
  mutating func markDirectories(in directory: String) -> [String] {
    names(in: directory).filter { !SystemFileFilter.includes($0) }.map { "\(directory)/\($0)" }
  }

  private mutating func listing<Item>(_ path: String, _ list: (any Files) throws(StorageError) -> [Item]) -> [Item] {
    do {
      return try list(files)
    } catch {
      let message = "the folder '\(path)' cannot be read: \(error.systemText)"
      unreadable.append(UnusableFile(path: path, error: ArchiveError(.unreadable, message)))
      return []
    }
  }
}
