import Glibc
package import QuartetBase

extension Files {
  package func require(repository: String) throws {
    guard try exists(repository) else {
      throw ArchiveError.objectStorage(repository)
        ?? ArchiveError(.notThere, "the directory '\(repository)' is missing: mount its storage, or create it")
    }
  }

  /// Lists a directory, or returns an empty list if it does not exist.
  package func names(in directory: String) throws(StorageError) -> [String] {
    do {
      return try list(directory)
    } catch {
      guard error.isMissing else { throw error }
      return []
    }
  }

  /// Returns the subfolders whose name is a number or a date, as the backup writer creates them. Others, such as
  /// `@eaDir`, belong to a file server and may not even be readable.
  package func folders(in directory: String) throws(StorageError) -> [String] {
    let own = try names(in: directory).filter { name in
      name.allSatisfy { $0.isASCII && ($0.isNumber || $0 == "-") }
    }
    return own.map { "\(directory)/\($0)" }
  }

  /// Lists the backup files in a folder. Hidden files are skipped, because macOS creates a `._NAME` beside each file
  /// that it copies.
  package func labelledFiles(in folder: String, suffix: String = "") throws(StorageError) -> [LabelledFile] {
    let own = try names(in: folder).filter { $0.hasSuffix(suffix) && !$0.hasPrefix(".") }
    return own.map { LabelledFile("\(folder)/\($0)", self) }
  }

  /// Passes the files in the folders of `directory` to `visit`, until it returns false. Their names
  /// begin with a number or a time, so descending order puts the newest first.
  package func visitNewestFirst(
    in directory: String, suffix: String, _ visit: (LabelledFile) throws -> Bool
  ) throws {
    for folder in try folders(in: directory).reversed() {
      for file in try labelledFiles(in: folder, suffix: suffix).reversed() {
        let wantsNextFile = try visit(file)
        guard wantsNextFile else { return }
      }
    }
  }
}

extension StorageError {
  /// The operating system's text for this error. Backups are on external storage, whose faults operators must diagnose
  /// from that text.
  package var systemText: String {
    guard case .io(let code, _) = self, let text = strerror(code) else { return description }
    return String(cString: text)
  }
}
