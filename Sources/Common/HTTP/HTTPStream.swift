import Synchronization

/// The body of an answer that is sent in pieces. One task sends them. The connection ends with the stream.
public final class HTTPStream: Sendable {
  private struct State {
    /// The piece that the server has yet to take.
    var piece: [UInt8]?
    var sender: CheckedContinuation<Bool, Never>?
    var isFinished = false
    var isClosed = false
    var wakeServer: (@Sendable () -> Void)?
    var onClose: (@Sendable () -> Void)?
  }

  private let state = Mutex(State())

  public init() {}

  /// Sends one chunk, and waits until the peer has room for another. Returns false if the peer is gone.
  public func send(_ bytes: [UInt8]) async -> Bool {
    await withCheckedContinuation { sender in
      let wake: (@Sendable () -> Void)? = state.withLock { state in
        precondition(state.sender == nil && !bytes.isEmpty, "a stream takes one piece at a time, and no empty one")
        guard !state.isClosed else {
          sender.resume(returning: false)
          return nil
        }
        (state.piece, state.sender) = (bytes, sender)
        return state.wakeServer
      }
      wake?()
    }
  }

  /// Runs `body` in a task of its own, which is cancelled when the peer goes. The stream ends when `body` returns.
  public func run(_ body: @escaping @Sendable () async -> Void) {
    let task = Task {
      await body()
      let wake = state.withLock { state in
        state.isFinished = true
        return state.wakeServer
      }
      wake?()
    }
    let isClosed = state.withLock { state in
      if !state.isClosed { state.onClose = { task.cancel() } }
      return state.isClosed
    }
    if isClosed { task.cancel() }
  }

  // MARK: For the server's thread

  func attach(waking wake: @escaping @Sendable () -> Void) { state.withLock { $0.wakeServer = wake } }

  func take() -> (piece: [UInt8]?, isFinished: Bool) { state.withLock { ($0.piece.take(), $0.isFinished) } }

  /// Lets the sender go on, if its piece has been taken.
  func noteRoom() { state.withLock { $0.piece == nil ? $0.sender.take() : nil }?.resume(returning: true) }

  func close() {
    let before = state.withLock { exchange(&$0, with: State(isClosed: true)) }
    before.onClose?()
    before.sender?.resume(returning: false)
  }
}
