import Glibc

/// Tells tests whether to run their long variants, which `Tests/run --long PART` enables.
public enum LongRun {
  public static var isOn: Bool { getenv("QUARTET_LONG") != nil }
}
