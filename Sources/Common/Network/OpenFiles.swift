import Glibc

/// Divides the files and sockets that the process may have open, so that clients can never take those that it needs.
package enum OpenFiles {
  /// For files, dialled connections and what SQLite opens for moments: without one of them the process could not go on.
  private static let reserved = 176
  private static let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)

  /// Takes all that the system grants, as the usual first limit is a fraction of it.
  package static func raiseLimit() {
    var limit = rlimit()
    guard getrlimit(resource, &limit) == 0 else { return }
    limit.rlim_cur = limit.rlim_max
    _ = setrlimit(resource, &limit)
  }

  package static var limit: Int { Int(getdtablesize()) }

  /// The sockets of a node's peer port: links, their handshakes, and relayed clients.
  package static var peerSocketsMax: Int { 16 + limit / 16 }

  /// The sockets of each listener for clients, in a process with `count` of them.
  package static func socketsMax(ofListeners count: Int) -> Int { max(32, (limit - reserved - peerSocketsMax) / count) }

  /// How many of a listener's sockets may be served. The others are for handshakes, refusals and closing connections.
  package static func connections(within sockets: Int) -> Int { sockets - sockets / 16 }

  /// How many are open now, or nil if the kernel does not tell.
  package static var count: Int? {
    var status = stat()
    // Since Linux 6.2 the directory's size is the count, which saves listing thousands of sockets.
    if stat("/proc/self/fd", &status) == 0, status.st_size > 0 { return Int(status.st_size) }
    guard let directory = opendir("/proc/self/fd") else { return nil }
    defer { closedir(directory) }
    var entries = 0
    while readdir(directory) != nil { entries += 1 }
    // The listing has '.', '..' and its own descriptor.
    return entries - 3
  }
}
