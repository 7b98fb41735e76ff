public import QuartetBase

/// The bounds of an HTTP server; each has its own answer.
public struct HTTPLimits: Hashable, Sendable {
  /// A number of bodies, and their bytes together.
  public struct Bodies: Hashable, Sendable {
    public var count: Int
    public var bytes: Int

    public init(count: Int, bytes: Int) {
      self.count = count
      self.bytes = bytes
    }
  }

  /// Bytes of the request line; more is answered 414.
  public var requestLineBytesMax = 8 << 10
  /// Bytes of the request line and all header fields together, and of trailers; more is answered 431.
  public var headerBytesMax = 32 << 10
  /// Header fields, and trailer fields; more is answered 431.
  public var headerCountMax = 100
  /// Bytes of a body; more is answered 413.
  public var bodyBytesMax = 8 << 20
  /// Bytes of chunk sizes and extensions of one body, beyond what its data warrants; more is answered 400.
  public var chunkOverheadBytesMax = 16 << 10
  /// From a request's first byte to the end of its header; later is answered 408.
  public var headerTimeout = Interval.seconds(10)
  /// Between two pieces of a body; later is answered 408.
  public var bodyTimeout = Interval.seconds(10)
  /// From a request's first byte to its last; later is answered 408. A peer that sends a byte now and then would otherwise hold
  /// its connection, and what it has sent, for ever.
  public var requestTimeout = Interval.seconds(60)
  /// Bytes of bodies of all connections together that have not come to their end: beyond it a request that has sent more
  /// than ``smallAnswerBytes`` is answered 503.
  public var unfinishedBytesMax = 256 << 20
  /// The share of one proven caller in these. One body of the largest size always fits. The count is bounded too, because
  /// each body holds a connection.
  public var unfinishedOfCaller = Bodies(count: 512, bytes: 32 << 20)
  /// A proven caller's bodies that declare this size or more take turns, within the bytes of ``unfinishedOfCaller``.
  package var largeBodyBytes: Int = .max
  /// How long such a body waits for its turn; then it is answered 503.
  package var turnTimeout: Interval = .seconds(5)
  /// What all unproven callers may hold together. It does not count towards ``unfinishedBytesMax``.
  public var unfinishedOfUnproven = Bodies(count: 64, bytes: 1 << 20)
  /// Without a request, from the connection's beginning or its last answer; then it is closed.
  public var idleTimeout = Interval.seconds(60)
  /// Open connections. One more takes the place of the one that is idle for longest, or is answered 503 if none is idle.
  public var connectionsMax = 4_096
  /// Sockets in any state, including handshakes and connections that are closing. It must exceed ``connectionsMax``.
  package var socketsMax = Int.max
  /// Requests of one connection without an answer; then nothing more of it is read. One by one, pipelined requests take
  /// effect in their order (RFC 9112 §9.3.2); more is for handlers that see to the order themselves.
  public var pipelinedMax = 1
  /// Bytes of answers that wait for one peer to read them; more closes the connection.
  public var outputBytesMax = 80 << 20
  /// With more than this waiting nothing more of the connection is read.
  public var outputBytesLow = 256 << 10
  /// Bytes of answers of all connections together that wait to be read, or for an answer before them: beyond it an answer
  /// becomes 503, if it is larger than ``smallAnswerBytes``.
  public var answerBytesMax = 256 << 20
  /// An answer of so many bytes is always given: it tells what became of a write, or whether the node is well.
  public var smallAnswerBytes = 4 << 10
  /// How long ``HTTPServer/stop()`` waits for answers under way.
  public var stopTimeout = Interval.seconds(5)

  public init() {}
}

extension HTTPLimits {
  var longBody: HTTPRefusal { HTTPRefusal(.contentTooLarge, "the body has too many bytes", limit: bodyBytesMax) }
  var longHeader: HTTPRefusal { HTTPRefusal(.headersTooLarge, "the header has too many bytes", limit: headerBytesMax) }
  var manyFields: HTTPRefusal { HTTPRefusal(.headersTooLarge, "there are too many header fields", limit: headerCountMax) }

  func longFirstLine(_ status: HTTPStatus) -> HTTPRefusal {
    HTTPRefusal(status, "the first line has too many bytes", limit: requestLineBytesMax)
  }
}
