import Glibc

/// The seeds that `QUARTET_SEEDS=FIRST..LAST` gives a seeded test instead of its fixed ones. Long runs draw fresh seeds
/// in this way, and a failure is repeated in the same way.
public enum ChosenSeeds {
  private static let range: ClosedRange<UInt64>? = getenv("QUARTET_SEEDS").map { value in
    let ends = String(cString: value).split(separator: "..").map { UInt64($0) }
    guard case let first?? = ends.first, case let last?? = ends.last, first <= last else {
      fatalError("QUARTET_SEEDS must be SEED or FIRST..LAST")
    }
    return first...last
  }

  /// Whether the variable is set. A test then skips its checks of coverage, because only its fixed seeds are sure to
  /// reach every rare situation.
  public static var exist: Bool { range != nil }

  public static func or(_ fixed: some Sequence<UInt64>) -> [UInt64] { range.map { Array($0) } ?? Array(fixed) }
}
