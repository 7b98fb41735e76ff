import Glibc

/// A set of signals that are waited for instead of interrupting.
package struct Signals: Sendable {
  private var set = sigset_t()

  package init(_ numbers: [Int32]) {
    sigemptyset(&set)
    for number in numbers { sigaddset(&set, number) }
  }

  /// For this thread and those that it makes from now on.
  package mutating func block() { pthread_sigmask(SIG_BLOCK, &set, nil) }

  /// Waits for the next one; they must be blocked in every thread.
  package func wait() -> Int32 {
    var set = set
    var number: Int32 = 0
    while sigwait(&set, &number) != 0 {}
    return number
  }

  /// Whether one has come that nobody has waited for; they must be blocked.
  package var hasCome: Bool {
    var set = set
    var pending = sigset_t()
    sigpending(&pending)
    return (1...31).contains { sigismember(&set, $0) == 1 && sigismember(&pending, $0) == 1 }
  }

  /// Those that were not to be ignored when the program began: 'nohup' means it, and a blocked signal would be waited for
  /// all the same.
  package static func heard(among numbers: [Int32]) -> Signals {
    Signals(numbers.filter { !isIgnored($0) })
  }

  static func isIgnored(_ number: Int32) -> Bool {
    var current = sigaction()
    sigaction(number, nil, &current)
    return unsafeBitCast(current.__sigaction_handler.sa_handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
  }

  package static func ignore(_ number: Int32) { signal(number, SIG_IGN) }
}
