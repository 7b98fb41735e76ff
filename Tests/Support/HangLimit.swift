public import QuartetBase
public import Testing

extension Interval {
  /// How long a test waits for any one event. It only detects a hang, so it is far more than a slow machine needs.
  public static let hangLimit: Interval = .seconds(180)
}

extension Trait where Self == TimeLimitTrait {
  /// The time limit of a whole test, for hangs outside the waits that have `Interval.hangLimit`.
  public static var hangLimit: Self { .timeLimit(.minutes(LongRun.isOn ? 60 : 20)) }
}
