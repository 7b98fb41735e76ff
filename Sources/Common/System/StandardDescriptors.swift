import Glibc

/// Keeps descriptors 0, 1 and 2 from being given to a file or a socket.
package enum StandardDescriptors {
  /// Opens `/dev/null` on each standard descriptor that is closed, or ends the process if that fails. Every program
  /// calls this before it opens anything. Otherwise the system would give such a descriptor to the next file, such as
  /// `raft.db`, and log lines would be written into that file.
  ///
  /// All three are opened for writing. So output is discarded, while reading a closed input still fails, and is not
  /// taken for an empty value.
  package static func reserve() {
    for descriptor: Int32 in 0...2 where fcntl(descriptor, F_GETFD) == -1 {
      // open(2) returns the lowest free descriptor, and the lower ones are in use by now.
      guard open("/dev/null", O_WRONLY) != descriptor else { continue }
      LocalFiles.writeAll(Array("a standard stream is closed, and /dev/null cannot be opened\n".utf8), to: 2)
      _exit(EX_OSFILE)
    }
  }
}
