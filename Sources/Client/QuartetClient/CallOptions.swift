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
  /// The request's own name, so that another process can send it again and is answered the same; zero: none. The
  /// initialiser also takes a `UUID` or text.
  public var request: Identifier
  /// To be set by who sends ``request`` for the first time, and only then. Else `notApplied` is said only where it holds for every
  /// copy of the write: that this one did nothing says nothing of those before it.
  public var isNew = false
  /// How long the outcome is remembered under ``request``, in the keyspace's log time; at most
  /// `Limits.keepForMax`. By default 96 hours for a `UUID` or text, and an hour for an ``Identifier``.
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
  /// Allows a write under the prefixes of patients' records, as for a repair or to move your own keys away from them.
  public var includingReserved: Bool

  /// What may be done when the answer does not come.
  public enum Resending: Hashable, Sendable {
    /// It has a place in a replicated session: it is sent again until it is answered, and executed once.
    case inSession
    /// It has no session. Once its fate is open it is never sent again, and the outcome is `unknown`.
    case once
  }

  public init(
    request: (any IdempotencyKey)? = nil, keepFor: Interval? = nil, actor: Actor = Actor(),
    correlation: Identifier = .zero, timeout: Interval? = nil, resending: Resending = .inSession,
    includingReserved: Bool = false
  ) {
    self.request = request?.asIdentifier ?? .zero
    chosenKeepFor = keepFor ?? (request is Identifier ? nil : request?.standardKeepFor)
    self.actor = actor
    self.correlation = correlation
    self.timeout = timeout
    self.resending = resending
    self.includingReserved = includingReserved
  }

  public static let standard = WriteOptions()

  /// Throws if a keyspace must not send the command with these options.
  package func check(_ command: CommandBody, in keyspace: String) throws(QuartetError) {
    let isKeyMissing: Bool = request.isZero && keepFor > .zero
    if let problem = isKeyMissing ? "the idempotency key is missing, empty or the nil UUID" : command.leaseProblem {
      throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: problem)
    }
    guard !includingReserved else { return }
    try command.refuseIfReserved(in: keyspace, unless: "pass 'WriteOptions(includingReserved: true)'")
  }
}

extension CommandBody {
  /// Throws if the command may put or delete a row of a patient. No node checks this, because servers of 0.8.0 do not
  /// say which of their writes are meant for such rows.
  /// - Parameter way: how the caller's interface allows the write.
  package func refuseIfReserved(in keyspace: String, unless way: String) throws(QuartetError) {
    guard let prefix = ReservedPrefixes.first(writtenBy: self), Nation(keyspace) != nil else { return }
    throw QuartetError(
      code: .reservedPrefix, outcome: .notApplied,
      message: "the write reaches '\(prefix)', where patients' records or their indexes are stored: keep your own keys "
        + "under 'app/'. If you do mean those rows, \(way)")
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
