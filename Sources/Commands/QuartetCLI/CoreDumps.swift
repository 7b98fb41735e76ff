internal import CQuartetLinux
import Glibc

/// Prevents core dumps, which would hold patient data, the process's private key and the index keys.
enum CoreDumps {
  /// Makes a hard limit of 0, as `LimitCORE=0` sets it, hold for all dumps. The kernel ignores the limit when it pipes
  /// a dump to a program (core(5)). Without that limit the process is left as it is, so that profilers can attach.
  static func enforceLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &limit) == 0, limit.rlim_max == 0 else { return }
    forbid()
  }

  /// From now on the process leaves no dump, and other processes of its user cannot read its memory.
  static func forbid() { _ = prctl5(PR_SET_DUMPABLE, 0, 0, 0, 0) }
}
