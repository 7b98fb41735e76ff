import CQuartetZlib

/// Decompresses a gzip file (RFC 1952) in parts, with zlib.
final class GzipStream: ImportStream {
  /// Bytes of compressed data that were used so far.
  private(set) var packedBytes = 0

  private let stream: any ImportStream
  private let name: String
  /// zlib keeps the address of its state, so the state must not move.
  private let state = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
  private var input: [UInt8] = []
  private var position = 0
  private var isInMember = false

  private static let partBytes = 64 << 10

  static func begins(_ bytes: some Collection<UInt8>) -> Bool { bytes.starts(with: [0x1F, 0x8B]) }

  init(_ stream: any ImportStream, name: String) throws(ImportError) {
    self.stream = stream
    self.name = name
    state.initialize(to: z_stream())
    guard quartet_begin_gunzip(state) == Z_OK else {
      throw .unreadable("cannot read '\(name)': zlib failed to initialise")
    }
  }

  deinit {
    inflateEnd(state)
    state.deallocate()
  }

  func next() throws(ImportError) -> [UInt8]? {
    var part = [UInt8](repeating: 0, count: Self.partBytes)
    var count = 0
    while count < part.count, try hasInput() {
      if !isInMember {
        // Skip zero padding, which tapes and some tools add. Anything else must be the start of another gzip member.
        position = input.endOfRun(from: position, upTo: 0).end
        guard position < input.count else { continue }
        inflateReset(state)
        isInMember = true
      }
      count += try unpack(into: &part, from: count)
    }
    // If the input ends inside a gzip member, the file is truncated. zlib reads a member's trailer only after it has
    // output all the data, so no output can still be buffered here.
    guard count == part.count || !isInMember else { throw corruptionError("unexpected end of file") }
    return count == 0 ? nil : Array(part[..<count])
  }

  private func hasInput() throws(ImportError) -> Bool {
    while position == input.count {
      guard let next = try stream.next() else { return false }
      (input, position) = (next, 0)
    }
    return true
  }

  /// Returns how many bytes were written.
  private func unpack(into part: inout [UInt8], from start: Int) throws(ImportError) -> Int {
    let (state, position) = (self.state, self.position)
    let (available, room) = (min(input.count - position, Self.partBytes), part.count - start)
    let result = input.withUnsafeMutableBufferPointer { input in
      part.withUnsafeMutableBufferPointer { part in
        state.pointee.next_in = input.baseAddress?.advanced(by: position)
        state.pointee.avail_in = UInt32(available)
        state.pointee.next_out = part.baseAddress?.advanced(by: start)
        state.pointee.avail_out = UInt32(room)
        return inflate(state, Z_NO_FLUSH)
      }
    }
    guard result == Z_OK || result == Z_STREAM_END else {
      throw corruptionError(state.pointee.msg.map { String(cString: $0) } ?? "zlib error \(result)")
    }
    let used = available - Int(state.pointee.avail_in)
    self.position += used
    packedBytes += used
    isInMember = result == Z_OK
    return room - Int(state.pointee.avail_out)
  }

  private func corruptionError(_ what: String) -> ImportError {
    .unreadable("cannot read '\(name)': it is a corrupt gzip file (\(what))")
  }
}
