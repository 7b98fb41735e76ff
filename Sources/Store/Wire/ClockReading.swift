public import QuartetBase

/// What a node's clocks show at one moment.
public struct ClockReading: Hashable, Sendable {
  /// The clock that runs since the machine has started.
  public var running: Moment
  /// The date and time, which people may set.
  public var wall: WallTime
  public init(running: Moment, wall: WallTime) {
    self.running = running
    self.wall = wall
  }
}

/// 16 bytes: nanoseconds of the running clock (8), milliseconds since 1970 (8, signed).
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
