internal import CQuartetLinux
import Glibc

/// The C library's allocator, as a process that is nothing but a node wants it.
public enum Allocator {
  /// Keeps freed memory for the next batch. A node's buffers of some hundred kilobytes come and go with every batch; left
  /// to itself the allocator gives each back to the kernel, which then clears its pages anew.
  ///
  /// Call it once, before the node starts. Memory held for this beyond what is in use: 64 MB at most in each of the
  /// allocator's arenas, of which there are some threads' worth.
  public static func keepMemory() {
    _ = mallopt(M_MMAP_THRESHOLD, 32 << 20)
    _ = mallopt(M_TRIM_THRESHOLD, 64 << 20)
    // A thread's arena would otherwise grow by one system call for each page.
    _ = mallopt(M_TOP_PAD, 32 << 20)
  }

  /// Keeps the allocator within a limit on address space (`ulimit -v`, `LimitAS=`). It would otherwise reserve 64 MiB for
  /// each thread, which leaves nothing for data. Call it before the first thread starts.
  public static func respectAddressLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit) == 0, limit.rlim_cur < 16 << 30 else { return }
    _ = mallopt(M_ARENA_MAX, Int32(limit.rlim_cur >> 29) + 1)
  }
}
