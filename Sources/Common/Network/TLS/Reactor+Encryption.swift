import Glibc

/// Reading and writing over TLS.
extension Reactor {
  /// The limit on encrypted bytes buffered for the socket, so that encrypting a large response cannot stall the event
  /// loop.
  private static let sealedBytesMax = 256 << 10
  private static let receiveBytes = 32 << 10

  /// Reads and decrypts until the socket is drained or `roundBytesMax` is reached. Returns true in the latter case.
  func readEncrypted(_ connection: Connection, _ link: TLSLink) -> Bool {
    if receiveBuffer.isEmpty { receiveBuffer = [UInt8](repeating: 0, count: Self.receiveBytes) }
    return receiveBuffer.withUnsafeMutableBytes { memory in
      for _ in 0..<Self.roundBytesMax / Self.receiveBytes {
        switch Socket.receive(connection.descriptor, into: memory) {
        case .moved(let amount):
          link.session.receive(UnsafeRawBufferPointer(rebasing: memory[..<amount]))
          decrypt(connection, link)
          if amount == memory.count, !connection.hasPeerEnded { continue }
        case .wouldBlock: break
        // EOF without close_notify is safe to accept: frames and HTTP requests carry their length, so truncation is
        // detected.
        case .ended: noteEnd(connection, .ended)
        case .failed(let code): noteEnd(connection, .broken(code: code))
        }
        return false
      }
      return true
    }
  }

  func decrypt(_ connection: Connection, _ link: TLSLink) {
    let before = connection.input.count
    do {
      if try link.session.decrypt(into: &connection.input) { noteEnd(connection, .ended) }
    } catch {
      noteFailure(connection, error)
      noteEnd(connection, .broken(code: EPROTO))
    }
    if connection.input.count > before { noteReadable(connection) }
    takeOutput(of: link)
    if link.sealed.count > 0 { noteWritable(connection) }
  }

  func takeOutput(of link: TLSLink) {
    let before = link.sealed.count
    link.session.takeOutput(into: &link.sealed.bytes)
    bufferedOutput += link.sealed.count - before
  }

  /// Encrypts and sends output until the socket is full, for at most `roundsMax` rounds. The result counts encrypted
  /// bytes.
  func sendEncrypted(_ connection: Connection, _ link: TLSLink) -> Socket.Transfer {
    var total = 0
    for _ in 0..<Self.roundsMax {
      if connection.state != .handshaking, !encrypt(connection, link) {
        bufferedOutput -= total
        return .failed(EPROTO)
      }
      guard link.sealed.count > 0 else { break }
      let result = link.sealed.write { Socket.send(connection.descriptor, $0) }
      guard case .moved(let amount) = result else { return total > 0 ? .moved(total) : result }
      total += amount
      if link.sealed.count > 0 || connection.output.count == 0 { break }
    }
    return .moved(total)
  }

  /// Encrypts pending output into `link.sealed`, up to its size limit. Returns false if encryption fails.
  private func encrypt(_ connection: Connection, _ link: TLSLink) -> Bool {
    let before = connection.waiting
    defer { bufferedOutput += connection.waiting - before }
    guard !link.hasFailed else {
      connection.output.removeAll()
      return true
    }
    _ = connection.output.write { plain in
      let part = UnsafeRawBufferPointer(rebasing: plain.prefix(max(0, Self.sealedBytesMax - link.sealed.count)))
      do throws(TLSError) {
        try link.session.encrypt(part, into: &link.sealed.bytes)
      } catch {
        noteFailure(connection, error)
      }
      return .moved(part.count)
    }
    if connection.state == .flushing, connection.output.count == 0, !link.hasSentEnd, !link.hasFailed {
      link.hasSentEnd = true
      link.session.end()
      link.session.takeOutput(into: &link.sealed.bytes)
    }
    return !link.hasFailed
  }
}
