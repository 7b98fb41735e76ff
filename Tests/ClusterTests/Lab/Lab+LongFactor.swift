import Glibc

@testable import QuartetServerSupport

extension Lab {
  /// How many times its usual share of time a long run has. Scenarios with slow rounds multiply their rounds by it.
  static var longFactor: Int { getenv("QUARTET_LONG_FACTOR").flatMap { Int(String(cString: $0)) } ?? 1 }
}
