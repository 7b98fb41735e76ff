public import QuartetBase

/// What a node's clocks show at one moment.
public struct ClockReading: Hashable, Sendable {
  /// The monotonic clock, which counts from the machine's boot.
  public var running: Moment
  /// The wall clock, which can be adjusted.
  public var wall: WallTime
  public init(running: Moment, wall: WallTime) {
    self.running = running
    self.wall = wall
  }
}

/// Wire format: monotonic nanoseconds (8 bytes), then milliseconds since 1970 (8 bytes, signed).
extension ClockReading: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.u64(UInt64(clamping: running.nanoseconds))
    writer.i64(wall.milliseconds)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    running = Moment(nanoseconds: Int64(try reader.counter("running clock")))
    wall = WallTime(milliseconds: try reader.i64("wall clock"))
  }
}
