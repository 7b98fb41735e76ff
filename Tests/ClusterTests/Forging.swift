import QuartetClient

extension WriteOptions {
  /// For a test that writes patients' rows directly, as an attacker or a repair does.
  static let forging = WriteOptions(includingReserved: true)
}
