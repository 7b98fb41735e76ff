import Synchronization

/// A streamed HTTP response body. A single task sends its chunks, and the connection closes when the stream ends.
public final class HTTPStream: Sendable {
  private struct State {
    /// The chunk that is waiting for the server thread to pick it up.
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
        precondition(state.sender == nil && !bytes.isEmpty, "chunks must be non-empty, and sent one at a time")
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

  /// Runs `body` in a new task, which is cancelled if the peer disconnects. The stream ends when `body` returns.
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

  /// Resumes the task that is waiting in `send`, if the server has picked up its chunk.
  func noteRoom() { state.withLock { $0.piece == nil ? $0.sender.take() : nil }?.resume(returning: true) }

  func close() {
    let before = state.withLock { exchange(&$0, with: State(isClosed: true)) }
    before.onClose?()
    before.sender?.resume(returning: false)
  }
}
