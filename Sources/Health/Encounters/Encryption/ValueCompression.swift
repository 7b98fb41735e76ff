import CQuartetZlib
import QuartetBase
import Synchronization

/// Compresses values by raw deflate with ``CompressionDictionary``.
enum ValueCompression {
  /// Shorter values are not compressed, because that would double their processing time and save few bytes.
  private static let packedBytesMin: Int = 256

  /// Reusable zlib streams. Allocating them takes longer than compressing one value.
  private final class ZlibStreams {
    let deflating: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)
    let inflating: UnsafeMutablePointer<z_stream> = .allocate(capacity: 1)

    init() {
      deflating.initialize(to: z_stream())
      inflating.initialize(to: z_stream())
      // Use a low memory level: zlib clears its hash table for each value, so a small table is faster.
      let isReady =
        quartet_begin_raw_deflate(deflating, 6, 14, 6) == Z_OK && quartet_begin_raw_inflate(inflating) == Z_OK
      precondition(isReady, "zlib has no memory")
    }
  }

  /// An entry of the stream pool. Only one thread uses it at a time, which makes it safe to send. The pool grows only
  /// to the peak number of concurrent users.
  private struct PooledStreams: @unchecked Sendable {
    let streams: ZlibStreams
  }

  private static let idle: Mutex<[PooledStreams]> = Mutex([])

  private static func withStreams<Result>(_ work: (ZlibStreams) -> Result) -> Result {
    let lent = idle.withLock { $0.popLast() } ?? PooledStreams(streams: ZlibStreams())
    defer { idle.withLock { $0.append(lent) } }
    return work(lent.streams)
  }

  /// Compresses a value. Returns nil if it is too short to compress, or would not get smaller.
  static func pack(_ bytes: [UInt8]) -> [UInt8]? {
    guard bytes.count >= packedBytesMin else { return nil }
    return withStreams { streams in
      let stream = streams.deflating
      guard deflateReset(stream) == Z_OK,
        deflateSetDictionary(stream, CompressionDictionary.bytes, UInt32(CompressionDictionary.bytes.count)) == Z_OK
      else { return nil }
      return run(stream, on: bytes, room: bytes.count - 1) { deflate($0, Z_FINISH) }
    }
  }

  /// Decompresses a value. Returns nil if the input is invalid, or the output would exceed the size limit for values.
  static func unpack(_ bytes: ArraySlice<UInt8>) -> [UInt8]? {
    let packed = Array(bytes)
    return withStreams { streams in
      let stream = streams.inflating
      for room in [min(4_096 + 8 * packed.count, Limits.valueBytesMax), Limits.valueBytesMax] {
        guard inflateReset(stream) == Z_OK,
          inflateSetDictionary(stream, CompressionDictionary.bytes, UInt32(CompressionDictionary.bytes.count)) == Z_OK
        else { return nil }
        if let whole = run(stream, on: packed, room: room, { inflate($0, Z_FINISH) }) { return whole }
      }
      return nil
    }
  }

  /// Runs one zlib call. Returns nil unless it consumes all input and the complete output fits into `room` bytes.
  private static func run(
    _ stream: UnsafeMutablePointer<z_stream>, on input: [UInt8], room: Int,
    _ step: (UnsafeMutablePointer<z_stream>) -> Int32
  ) -> [UInt8]? {
    input.withUnsafeBufferPointer { source in
      withUnsafeTemporaryAllocation(of: UInt8.self, capacity: room) { target in
        stream.pointee.next_in = UnsafeMutablePointer(mutating: source.baseAddress)
        stream.pointee.avail_in = UInt32(source.count)
        stream.pointee.next_out = target.baseAddress
        stream.pointee.avail_out = UInt32(room)
        guard step(stream) == Z_STREAM_END, stream.pointee.avail_in == 0 else { return nil }
        return Array(UnsafeBufferPointer(start: target.baseAddress, count: room - Int(stream.pointee.avail_out)))
      }
    }
  }
}
