import QuartetBase
import QuartetLogging
import QuartetNetwork
import Synchronization

/// Decides which failed TLS connections a FHIR server logs. Anybody can cause them, so their rate is limited.
final class HandshakeLog: Sendable {
  /// Repeats are counted by cause and not by address, because a flood may come from many addresses.
  private let repetitions = Mutex<Repetitions>(Repetitions())
  /// A cause can quote the name in a caller's certificate, so the number of causes has no bound either.
  private let rate = RateLimiter<Bool>(unitsPerSecond: 5)

  /// Returns the line to log, or nil if it is suppressed.
  func line(for error: TLSError, from peer: Address, at now: Moment) -> LogLine? {
    guard let repeats = repetitions.withLock({ $0.tell(error.description, at: now) }),
      rate.reserve(1, for: error.isRefusal, waitMax: .zero, at: now) != nil
    else { return nil }
    let count: String = repeats > 0 ? " (repeats from any address since it was last logged: \(repeats))" : ""
    // Aborted handshakes are normal: browsers open connections that they then do not need.
    return LogLine(
      error.isRefusal ? .warning : .info, "an HTTPS connection from \(peer.host) is closed: \(error)\(count)")
  }
}
