import Glibc

/// How many files and connections the process may have open.
enum OpenFiles {
  /// For files, links and what SQLite opens for moments: without one of them the process could not go on.
  private static let reserved = 256

  /// Takes all that the system grants, as the usual first limit is a fraction of it.
  /// - Returns: how many clients there may be at most, of each of the two kinds of listener.
  static func clientsMax() -> Int {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return reserved }
    if limit.rlim_cur < limit.rlim_max {
      var wanted = limit
      wanted.rlim_cur = limit.rlim_max
      if setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &wanted) == 0 { limit = wanted }
    }
    return max(16, (Int(clamping: limit.rlim_cur) - reserved) / 2)
  }
}
