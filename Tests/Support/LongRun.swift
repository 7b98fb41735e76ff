import Glibc
public import Testing

/// Tells tests whether to run their long variants, which `Tests/run --long PART` enables.
public enum LongRun {
  public static var isOn: Bool { getenv("QUARTET_LONG") != nil }
}

extension Trait where Self == ConditionTrait {
  /// Skips a test outside long runs, and names the part that runs it.
  public static func long(_ part: String) -> Self { .enabled(if: LongRun.isOn, "runs in Tests/run --long \(part)") }
}
