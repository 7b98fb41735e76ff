internal import CQuartetLinux
import Glibc

/// A core dump of a node would hold patient data and its private key.
public enum CoreDumps {
  /// Makes a hard limit of 0, as `LimitCORE=0` sets it, hold for all dumps. The kernel ignores the limit when it pipes
  /// a dump to a program (core(5)). Without that limit the process is left as it is, so that profilers can attach.
  public static func enforceLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &limit) == 0, limit.rlim_max == 0 else { return }
    _ = prctl5(PR_SET_DUMPABLE, 0, 0, 0, 0)
  }
}
