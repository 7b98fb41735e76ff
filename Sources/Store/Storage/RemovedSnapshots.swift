import QuartetBase

/// Frees the space of deleted snapshots gradually, because freeing gigabytes in one call would block the state thread
/// for seconds.
///
/// Each file is unlinked while open, and then truncated in steps. If the process crashes, the operating system frees
/// the rest.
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

  /// Frees up to `sliceBytes`, and returns whether more remains to be freed.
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
