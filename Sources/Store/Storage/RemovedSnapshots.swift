import QuartetBase

/// Frees the space of removed snapshots in slices. To free gigabytes in one call would stop the state's thread for seconds.
///
/// A file that is still open keeps its space after it has lost its name. A crash frees the rest.
struct RemovedSnapshots {
  private static let sliceBytes: Int64 = 16 << 20

  private var files: [any File] = []

  mutating func remove(_ path: String, from disk: any Files) throws(StorageError) {
    let file = try? disk.open(path, .readWrite)
    do { try StateFile.remove(path, files: disk) } catch {
      file?.close()
      throw error
    }
    if let file { files.append(file) }
    _ = freeSlice()
  }

  /// Returns whether more is left.
  mutating func freeSlice() -> Bool {
    guard let file = files.last else { return false }
    let rest = ((try? file.size()) ?? 0) - Self.sliceBytes
    if rest <= 0 || (try? file.truncate(to: rest)) == nil { files.removeLast().close() }
    return !files.isEmpty
  }

  mutating func close() {
    for file in exchange(&files, with: []) { file.close() }
  }
}
