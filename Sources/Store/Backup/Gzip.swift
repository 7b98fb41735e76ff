import CQuartetZlib

/// Compresses and expands the body of a row file, each in one call of zlib.
package enum Gzip {
  /// Used to size the output buffer for incompressible input. Deflate then adds 5 bytes to each block of at least 16
  /// KiB, so one extra byte for every thousand is enough. The spare bytes cover gzip's header and trailer.
  private static let inputBytesPerExtraByte = 1_000
  private static let spareBytes = 1_024

  package static func compress(_ plain: [UInt8]) -> [UInt8] {
    let room = plain.count + plain.count / inputBytesPerExtraByte + spareBytes
    guard let packed = run(plain, room: room, quartet_begin_gzip, deflate, deflateEnd) else {
      preconditionFailure("zlib is out of memory")
    }
    return packed
  }

  /// Decompresses `packed`. Returns nil if it is corrupt, or expands to more than `bytes + 1` bytes.
  package static func expand(_ packed: [UInt8], bytes: Int) -> [UInt8]? {
    run(packed, room: bytes + 1, quartet_begin_gunzip, inflate, inflateEnd)
  }

  private static func run(
    _ input: [UInt8], room: Int, _ begin: (z_streamp?) -> Int32,
    _ work: (z_streamp?, Int32) -> Int32, _ end: (z_streamp?) -> Int32
  ) -> [UInt8]? {
    var stream = z_stream()
    var isDone = false

    let output = [UInt8](unsafeUninitializedCapacity: room) { output, count in
      // zlib stores the stream's address, so use one stable pointer for all calls.
      withUnsafeMutablePointer(to: &stream) { stream in
        let status = begin(stream)
        guard status == Z_OK else { return }

        input.withUnsafeBufferPointer { input in
          stream.pointee.next_in = .init(mutating: input.baseAddress)
          stream.pointee.avail_in = UInt32(input.count)
          stream.pointee.next_out = output.baseAddress
          stream.pointee.avail_out = UInt32(room)
          isDone = work(stream, Z_FINISH) == Z_STREAM_END
        }
        count = Int(stream.pointee.total_out)
        _ = end(stream)
      }
    }
    return isDone ? output : nil
  }
}
