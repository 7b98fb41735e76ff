public import QuartetBase
public import QuartetModel
import QuartetNetwork

/// How a read is carried out.
public struct ReadOptions: Hashable, Sendable {
  /// How long it may take; nil: the client's default.
  public var timeout: Interval?
  /// Only this node is asked, whatever it answers; nil: the nearest that answers.
  public var node: String?
  /// See `ReadRequest.forwardedFor`.
  package var forwardedFor = ""

  public init(timeout: Interval? = nil, node: String? = nil) {
    self.timeout = timeout
    self.node = node
  }

  public static let standard = ReadOptions()

  /// For the next part of what began at a moment: it has what is left of the time.
  func left(since begun: Moment) -> ReadOptions {
    var options = self
    options.timeout = timeout.map { max($0 - (Clock.now() - begun), .zero) }
    return options
  }
}

/// How a write is named, remembered and carried out.
public struct WriteOptions: Hashable, Sendable {
  /// The request's own name, so that another process can send it again and is answered the same; zero: none. Make one
  /// with `Identifier.random()`.
  public var request: Identifier
  /// To be set by who sends ``request`` for the first time, and only then. Else `notApplied` is said only where it holds for every
  /// copy of the write: that this one did nothing says nothing of those before it.
  public var isNew = false
  /// How long the outcome is remembered under ``request``, in the keyspace's log time; at most
  /// `Limits.keepForMax`. An hour unless it is set, so that a write whose outcome is `unknown` can be sent again.
  /// Zero: for no longer than this client's session needs, and whoever sends the same id later executes it again.
  public var keepFor: Interval {
    get { chosenKeepFor ?? (request.isZero ? .zero : .seconds(3_600)) }
    set { chosenKeepFor = newValue }
  }
  private var chosenKeepFor: Interval?
  /// Who asks, for the audit.
  public var actor: Actor
  /// Groups the commands of one piece of work; kept with the change.
  public var correlation: Identifier
  /// How long it may take; nil: the client's default. At the end a write that was never sent is `notApplied`, one
  /// whose answer is missing, or that may have been sent before (``isNew``), is `unknown`.
  public var timeout: Interval?
  public var resending: Resending
  /// The write is meant for patients' records, so it causes no warning.
  package var mayWriteReserved = false

  /// What may be done when the answer does not come.
  public enum Resending: Hashable, Sendable {
    /// It has a place in a replicated session: it is sent again until it is answered, and executed once.
    case inSession
    /// It has no session. Once its fate is open it is never sent again, and the outcome is `unknown`.
    case once
  }

  public init(
    request: Identifier = .zero, keepFor: Interval? = nil, actor: Actor = Actor(), correlation: Identifier = .zero,
    timeout: Interval? = nil, resending: Resending = .inSession
  ) {
    self.request = request
    chosenKeepFor = keepFor
    self.actor = actor
    self.correlation = correlation
    self.timeout = timeout
    self.resending = resending
  }

  public static let standard = WriteOptions()

  package static func forRecords(timeout: Interval?) -> WriteOptions {
    var options = WriteOptions(timeout: timeout)
    options.mayWriteReserved = true
    return options
  }
}

/// How old a stale answer may be.
public struct StaleBound: Hashable, Sendable {
  /// When the answer is here: what it takes to ask a node and be answered counts.
  public var maxAge: Interval
  /// The answer holds at least what this revision held: give the revision last seen, and reads do not go back in time
  /// even across nodes.
  public var notBefore: Revision

  public init(maxAge: Interval, notBefore: Revision = .zero) {
    self.maxAge = maxAge
    self.notBefore = notBefore
  }
}

extension Identifier {
  /// Makes a new request's name: the present minute, a mark and 95 random bits. Rows of requests and resources that are
  /// made together then lie together on the disk. Nothing orders, expires or finds by this minute.
  public static func random() -> Identifier { random(inMinute: Clock.wall().milliseconds / 60_000) }

  package static func random(inMinute minute: Int64) -> Identifier {
    var generator = SystemRandomNumberGenerator()
    let start = UInt64(truncatingIfNeeded: minute) << 7 | minuteMark
    return Identifier(high: start << 32 | generator.next() >> 32 | 1, low: generator.next())
  }

  /// The first 25 bits, if the mark follows them. One in 128 other ids has the mark by chance, which does no harm.
  package var minute: UInt64? { high >> 32 & 0x7F == Self.minuteMark ? high >> 39 : nil }

  private static var minuteMark: UInt64 { 0x5B }
}
