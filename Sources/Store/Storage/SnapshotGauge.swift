import Synchronization

/// The progress of the snapshot files that are being copied or verified, by name, as fractions from 0 to 1.
final class SnapshotGauge: Sendable {
  private let fractions: Mutex<[String: Double]> = Mutex([:])

  var readings: [String: Double] { fractions.withLock { $0 } }

  func begin(_ name: String) { fractions.withLock { $0[name] = 0 } }
  func end(_ name: String) { fractions.withLock { $0[name] = nil } }

  /// Returns false if the work on this file has been ended.
  @discardableResult
  func update(_ name: String, done: Double) -> Bool {
    fractions.withLock { $0[name] != nil && $0.updateValue(done, forKey: name) != nil }
  }
}
