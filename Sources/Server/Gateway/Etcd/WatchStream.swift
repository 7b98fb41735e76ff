import QuartetHTTP
import QuartetJSON

/// The response stream that all watches of one request share. Each message is sent as one HTTP chunk, because clients
/// parse chunk by chunk.
actor WatchStream {
  private let stream: HTTPStream
  private var lastSending: Task<Bool, Never>?

  init(_ stream: HTTPStream) { self.stream = stream }

  /// Returns false if the peer is gone.
  nonisolated func send(_ message: JSONValue) async -> Bool {
    await enqueue(message.serialized() + [UInt8(ascii: "\n")]).value
  }

  /// Sends a line after the previous send has finished, because `HTTPStream` accepts only one chunk at a time.
  private func enqueue(_ line: [UInt8]) -> Task<Bool, Never> {
    let sending = Task { [stream, earlier = lastSending] in
      _ = await earlier?.value
      return await stream.send(line)
    }
    lastSending = sending
    return sending
  }
}
