internal import CQuartetLinux
internal import Glibc
package import QuartetBase

/// Finds mistakes in the location and the permissions of a node's data directory. All paths are absolute.
package enum DataDirectoryCheck {
  /// Returns warnings for a data directory that need not exist yet. This never touches the backup storage, which may
  /// hang.
  package static func warnings(data: String, backups: String?) -> [String] {
    var warnings: [String] = []
    if isInMemory(data) {
      warnings.append(
        "the data directory '\(data)' is in memory (tmpfs), so a reboot erases acknowledged writes: move it to a disk")
    }
    if let backups, [data, resolved(data)].contains(where: { "\(backups)/".hasPrefix("\($0)/") }) {
      warnings.append(
        "the backup directory '\(backups)' is inside the data directory, so both would be lost together: "
          + "give the backups their own storage")
    }
    return warnings
  }

  /// Whether the path lies in a private temporary directory that systemd has given this service.
  /// - Parameter mounts: the lines of `/proc/self/mountinfo`, which give each mount's source and then its mount point.
  package static func isErasedAtStop(_ path: String, mounts: [String] = ownMounts) -> Bool {
    mounts.contains { line in
      let fields: [Substring] = line.split(separator: " ")
      return fields.count > 4 && fields[3].contains("/systemd-private-") && "\(path)/".hasPrefix("\(fields[4])/")
    }
  }

  package static var ownMounts: [String] {
    guard let file = fopen("/proc/self/mountinfo", "re") else { return [] }
    defer { fclose(file) }
    var (lines, line): ([String], [CChar]) = ([], [CChar](repeating: 0, count: 4_096))
    while let text = fgets(&line, Int32(line.count), file).map({ String(cString: $0) }) { lines.append(text) }
    return lines
  }

  /// Describes a failure to use the data directory. SQLite reports no path with its errors, so after a lack of
  /// permission this looks for the file that caused it.
  package static func describe(_ error: StorageError, in directory: String) -> String {
    guard case .io(EACCES, _) = error, let path: String = inaccessiblePath(directory) else { return "\(error)" }
    var status: stat = stat()
    let owner: String = stat(path, &status) == 0 ? ", which belongs to \(userName(status.st_uid))" : ""
    return "permission denied: the user \(userName(geteuid())) cannot read and write '\(path)'\(owner). "
      + "Correct its owner or mode"
  }

  private static func inaccessiblePath(_ directory: String) -> String? {
    let existing: String = nearestExisting(directory)
    guard existing == directory, access(directory, R_OK | W_OK | X_OK) == 0 else { return existing }
    let names: [String] = (try? PosixFiles().list(directory)) ?? []
    // The root of a volume has this directory, which only root may open.
    return names.filter { $0 != "lost+found" }.map { "\(directory)/\($0)" }.first { access($0, R_OK | W_OK) != 0 }
  }

  private static func userName(_ id: uid_t) -> String {
    getpwuid(id).map { String(cString: $0.pointee.pw_name) } ?? "\(id)"
  }

  private static func isInMemory(_ path: String) -> Bool {
    var volume: statfs = statfs()
    guard statfs(nearestExisting(path), &volume) == 0 else { return false }
    return [UInt32(TMPFS_MAGIC), UInt32(RAMFS_MAGIC)].contains(UInt32(truncatingIfNeeded: volume.f_type))
  }

  private static func nearestExisting(_ path: String) -> String {
    let parent: String = parentDirectory(of: path)
    return access(path, F_OK) == 0 || parent == path ? path : nearestExisting(parent)
  }

  private static func resolved(_ path: String) -> String {
    guard let real: UnsafeMutablePointer<CChar> = realpath(path, nil) else { return path }
    defer { free(real) }
    return String(cString: real)
  }
}
