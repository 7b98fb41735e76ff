import Glibc
import Synchronization

/// Writes a prepared message to standard error if SIGINT or SIGTERM ends the process.
///
/// The handler uses only async-signal-safe calls (signal-safety(7)). It then raises the signal again, because a shell
/// stops a loop only if the command was killed by the signal.
package enum InterruptNotice {
  private static let message: Atomic<UInt> = Atomic(0)

  /// Replaces the message. Earlier ones are never freed, because a handler on another thread may be reading them.
  package static func set(_ bytes: [UInt8]) {
    message.store(UInt(bitPattern: strdup(String(decoding: bytes, as: UTF8.self))), ordering: .releasing)
    for number in [SIGINT, SIGTERM] where !Signals.isIgnored(number) {
      signal(number) { number in
        if let text = UnsafePointer<CChar>(bitPattern: InterruptNotice.message.load(ordering: .acquiring)) {
          _ = write(STDERR_FILENO, text, strlen(text))
        }
        signal(number, SIG_DFL)
        raise(number)
      }
    }
  }
}
