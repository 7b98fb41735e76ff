import QuartetBase
import Glibc

extension Reactor {
  func updateInterest(_ connection: Connection) {
    let interest = connection.interest
    guard connection.state != .closed, interest != connection.registered else { return }
    connection.registered = interest
    poller.change(connection.descriptor, interest, tag: connection.id.raw)
  }

  func noteReadable(_ connection: Connection) {
    guard !connection.isInReadable else { return }
    connection.isInReadable = true
    readableNews.append(connection)
  }

  func noteWritable(_ connection: Connection) {
    guard !connection.isInWritable else { return }
    connection.isInWritable = true
    writable.append(connection)
  }

  /// Reads until nothing is ready or the round's share is used up; true in the latter case.
  func read(_ connection: Connection) -> Bool {
    if connection.state == .lingering { return discard(connection) }
    if let link = connection.tls {
      guard connection.state == .handshaking else { return readEncrypted(connection, link) }
      readHandshake(connection, link)
      return false
    }
    var left = Self.roundBytesMax
    while left > 0 {
      var result = Socket.Transfer.wouldBlock
      var asked = 0
      let descriptor = connection.descriptor
      let share = left
      _ = connection.input.fill(minimum: 2_048) { memory in
        asked = min(memory.count, share)
        result = Socket.receive(descriptor, into: UnsafeMutableRawBufferPointer(rebasing: memory[..<asked]))
        if case .moved(let amount) = result { return amount }
        return 0
      }
      switch result {
      case .moved(let amount):
        left -= amount
        noteReadable(connection)
        // Less than asked for: the socket is empty, and asking again would cost a call to learn it. Epoll is
        // level-triggered.
        if amount < asked { return false }
      case .wouldBlock:
        connection.input.releaseIfEmpty()
        return false
      case .ended:
        noteEnd(connection, .ended)
        return false
      case .failed(let code):
        noteEnd(connection, .broken(code: code))
        return false
      }
    }
    return true
  }

  func noteEnd(_ connection: Connection, _ reason: CloseReason) {
    connection.hasPeerEnded = true
    if reason == .ended && connection.options.keepsOpenAfterEnd {
      connection.input.isEnded = true
    } else {
      connection.endReason = reason
    }
    noteReadable(connection)
    updateInterest(connection)
  }

  /// Throws away what a peer still sends to a connection whose answer is complete.
  private func discard(_ connection: Connection) -> Bool {
    var left = Self.roundBytesMax
    return withUnsafeTemporaryAllocation(byteCount: 16 << 10, alignment: 16) { memory in
      while left > 0 {
        switch Socket.receive(connection.descriptor, into: memory) {
        case .moved(let amount): left -= amount
        case .wouldBlock: return false
        case .ended, .failed:
          tearDown(connection, .local)
          return false
        }
      }
      return true
    }
  }

  /// Writes what waits: one system call per connection.
  func flush() {
    drain(\.writable) { connection in
      connection.isInWritable = false
      guard connection.state == .open || connection.state == .flushing || connection.state == .handshaking else { return }
      if !connection.isBlockedOnWrite && (connection.sendable > 0 || connection.state == .flushing) { write(connection) }
      updateInterest(connection)
    }
  }

  /// Writes what waits without waiting for the end of the turn. Returns how many bytes the other machine has yet to
  /// acknowledge, or nil if the connection has ended.
  package func writeNow(_ id: ConnectionID) -> Int? {
    guard let connection = find(id), connection.state == .open, connection.endReason == nil else { return nil }
    if !connection.isBlockedOnWrite, connection.waiting > 0 { write(connection) }
    return connection.state == .open ? connection.waiting + Socket.queuedBytes(connection.descriptor) : nil
  }

  private func write(_ connection: Connection) {
    let descriptor = connection.descriptor
    let result =
      if let link = connection.tls {
        sendEncrypted(connection, link)
      } else {
        connection.output.write(with: { Socket.send(descriptor, $0) })
      }
    switch result {
    case .moved(let amount):
      bufferedOutput -= amount
      connection.bytesSent += amount
      if connection.state == .flushing && amount > 0 { connection.closeDeadline = now + Self.flushTimeout }
      connection.isBlockedOnWrite = connection.sendable > 0
    case .wouldBlock:
      connection.isBlockedOnWrite = true
    case .failed(let code):
      // What the peer sent before it went away is still shown to the handler.
      guard connection.state == .open, connection.interest.contains(.readable), connection.tls?.hasFailed != true else {
        return tearDown(connection, .broken(code: code))
      }
      dropOutput(of: connection)
      _ = read(connection)
      if connection.endReason == nil { connection.endReason = .broken(code: code) }
      return noteReadable(connection)
    case .ended:
      connection.isBlockedOnWrite = true
    }
    if connection.waiting == 0 && connection.state == .flushing { return finishFlushing(connection) }
    if let partner = connection.partner, connection.waiting <= Self.spliceBacklogMax { resumeReading(partner) }
    if connection.isAboveLowMark && connection.waiting <= connection.options.outputBytesLow {
      drainedNews.append(connection)
    }
  }
}
