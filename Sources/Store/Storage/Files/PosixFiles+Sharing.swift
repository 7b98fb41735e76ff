import Glibc

extension PosixFiles {
  /// Extends the permissions of `path` and its parents below `root` to match `root`. The group's permissions are
  /// copied. Those of other users are copied only if `root` is world-writable, because most directories are
  /// world-readable merely by default.
  public func share(_ path: String, below root: String) {
    guard path.hasPrefix(root) else { return }
    var descriptor = Glibc.open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    defer { _ = Glibc.close(descriptor) }

    var model = stat()
    guard fstat(descriptor, &model) == 0 else { return }

    for name in path.dropFirst(root.count).split(separator: "/") {
      // Symbolic links are not followed, because another user could point one outside the repository.
      let next = openat(descriptor, String(name), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
      guard next >= 0 else { return }
      _ = Glibc.close(descriptor)
      descriptor = next
      Self.share(descriptor, like: model)
    }
  }

  static func share(_ descriptor: Int32, like model: stat) {
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_uid == geteuid() else { return }

    let unchangedOwner = uid_t.max
    let hasSameGroup = status.st_gid == model.st_gid || fchown(descriptor, unchangedOwner, model.st_gid) == 0
    var added: mode_t = 0
    if hasSameGroup { added |= model.st_mode & (S_IRWXG | S_ISGID) }
    if model.st_mode & S_IWOTH != 0 { added |= model.st_mode & (S_IRWXG | S_IRWXO | S_ISVTX) }

    let isDirectory = status.st_mode & S_IFMT == S_IFDIR
    if !isDirectory { added &= S_IRGRP | S_IROTH }
    guard status.st_mode & added != added else { return }
    let mode = status.st_mode & ~S_IFMT | added
    // Retry without the set-group-id bit, which the node's systemd unit forbids.
    if fchmod(descriptor, mode) != 0 { _ = fchmod(descriptor, mode & ~S_ISGID) }
  }
}
