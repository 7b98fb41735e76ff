import Glibc

/// Tells any thread whether another one is computing, from the kernel's view of it (proc_pid_stat(5)).
final class ThreadState: Sendable {
  private let descriptor: Int32

  /// Watches the calling thread.
  init() { descriptor = open("/proc/thread-self/stat", O_RDONLY | O_CLOEXEC) }

  deinit { if descriptor >= 0 { close(descriptor) } }

  /// Whether the thread runs or waits for a processor. It is false if the kernel does not tell.
  var isRunnable: Bool {
    var line: [UInt8] = Array(repeating: 0, count: 64)
    let count: Int = pread(descriptor, &line, line.count, 0)
    // The state follows the thread's name, which stands in parentheses.
    guard count > 0, let end = line[..<count].lastIndex(of: UInt8(ascii: ")")), end + 2 < count else { return false }
    return line[end + 2] == UInt8(ascii: "R")
  }
}
