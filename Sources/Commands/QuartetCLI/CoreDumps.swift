internal import CQuartetLinux
import Glibc

/// Prevents core dumps, which would hold patient data, the process's private key and the index keys.
enum CoreDumps {
  /// Disables core dumps if the hard core size limit is 0, as with systemd's `LimitCORE=0`. The limit alone is not
  /// enough, because the kernel ignores it when piping a dump to a program (core(5)). With any other limit this does
  /// nothing, so that profilers can attach.
  static func enforceLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &limit) == 0, limit.rlim_max == 0 else { return }
    forbid()
  }

  /// From now on the process leaves no dump, and other processes of its user cannot read its memory.
  static func forbid() { _ = prctl5(PR_SET_DUMPABLE, 0, 0, 0, 0) }
}
