import Synchronization

/// Counts what is under way, so that more is refused early instead of piling up.
package final class Admission: Sendable {
  private struct State {
    var requests = 0
    var bytes = 0
    /// Requests by what they are about.
    var parts: [String: Int] = [:]
    /// What each caller with a share holds.
    var callers: [String: (requests: Int, bytes: Int)] = [:]
  }

  private let requestsMax: Int
  private let bytesMax: Int
  private let state = Mutex(State())

  package init(requestsMax: Int, bytesMax: Int) {
    self.requestsMax = requestsMax
    self.bytesMax = bytesMax
  }

  /// A place for a request that holds so many bytes; nil when there is none.
  ///
  /// - Parameter part: what it is about, as a keyspace; nil where all are alike. The last quarter of all places is for parts that have less than a
  ///   quarter: those of a keyspace without a leader wait until their time is over, and would take every place.
  /// - Parameter caller: the name of a caller with a share. It may hold half of the bytes, and `atMost` places or else half.
  package func enter(_ part: String? = nil, for caller: String? = nil, atMost: Int? = nil, bytes: Int) -> Ticket? {
    let enters = state.withLock { state in
      guard state.requests < requestsMax, state.bytes + bytes <= bytesMax || state.requests == 0 else { return false }
      if let caller, let own = state.callers[caller] {
        guard own.requests < atMost ?? requestsMax / 2, own.bytes + bytes <= bytesMax / 2 else { return false }
      }
      if let part {
        let own = state.parts[part, default: 0]
        guard state.requests < requestsMax - requestsMax / 4 || own < requestsMax / 4 else { return false }
        state.parts[part] = own + 1
      }
      if let caller {
        let own = state.callers[caller] ?? (0, 0)
        state.callers[caller] = (own.requests + 1, own.bytes + bytes)
      }
      state.requests += 1
      state.bytes += bytes
      return true
    }
    return enters ? Ticket(self, part, caller, bytes: bytes) : nil
  }

  /// Requests under way, and the bytes that they hold.
  package var load: (requests: Int, bytes: Int) { state.withLock { ($0.requests, $0.bytes) } }

  package func requests(of caller: String) -> Int { state.withLock { $0.callers[caller]?.requests ?? 0 } }

  private func add(_ bytes: Int, for caller: String?) -> Bool {
    state.withLock { state in
      state.bytes += bytes
      guard let caller else { return state.bytes <= bytesMax }
      state.callers[caller]?.bytes += bytes
      return state.bytes <= bytesMax && state.callers[caller]?.bytes ?? 0 <= bytesMax / 2
    }
  }

  private func leave(_ part: String?, _ caller: String?, _ bytes: Int) {
    state.withLock { state in
      if let caller, let own = state.callers[caller] {
        state.callers[caller] = own.requests > 1 ? (own.requests - 1, own.bytes - bytes) : nil
      }
      if let part, let own = state.parts[part] { state.parts[part] = own > 1 ? own - 1 : nil }
      state.requests -= 1
      state.bytes -= bytes
      precondition(state.requests >= 0, "\(state.requests) requests under way")
      precondition(state.bytes >= 0, "\(state.bytes) bytes under way")
    }
  }

  /// One request's place; given back by ``leave()``, or when it is let go.
  package final class Ticket: Sendable {
    private let admission: Admission
    private let part: String?
    private let caller: String?
    /// What is counted for the request; nil once it has left.
    private let bytes: Mutex<Int?>

    fileprivate init(_ admission: Admission, _ part: String?, _ caller: String?, bytes: Int) {
      self.admission = admission
      self.caller = caller
      self.part = part
      self.bytes = Mutex(bytes)
    }

    deinit { leave() }

    /// Counts bytes that the request has come to hold; false when all together hold too much and it should end.
    package func charge(_ more: Int) -> Bool {
      bytes.withLock { bytes in
        guard let before = bytes else { preconditionFailure("cannot charge \(more) bytes to a request that has finished") }
        bytes = before + more
        return admission.add(more, for: caller)
      }
    }

    /// Takes back what was counted for bytes that the request holds no longer.
    package func release(_ less: Int) { _ = charge(-less) }

    /// Makes room for another request. Calls after the first do nothing.
    package func leave() {
      bytes.withLock { bytes in
        if let held = bytes { admission.leave(part, caller, held) }
        bytes = nil
      }
    }
  }
}
