public import FoundationEssentials
public import QuartetBase
import QuartetClientCore
package import QuartetModel
public import QuartetWire

/// Why a call has no answer. `outcome` says which of three holds of a write; of a read it is `notApplied`.
public struct QuartetError: Error, Hashable, Sendable, CustomStringConvertible {
  /// An open set: later versions add reasons.
  public struct Code: Hashable, Sendable, CustomStringConvertible {
    /// As in metrics and over HTTP.
    public let name: String
    private init(_ name: String) { self.name = name }

    public static let notLeader = Code(.notLeader)
    /// No node with a majority behind it answered.
    public static let unavailable = Code(.unavailable)
    public static let deadlineExceeded = Code(.deadlineExceeded)
    public static let overloaded = Code(.overloaded)
    public static let invalidArgument = Code(.invalidArgument)
    public static let unknownKeyspace = Code(.unknownKeyspace)
    /// A limit of `Limits` is passed; the message names it.
    public static let tooLarge = Code(.tooLarge)
    public static let tooStale = Code(.tooStale)
    public static let compacted = Code(.compacted)
    public static let futureRevision = Code(.futureRevision)
    public static let unknownSession = Code(.unknownSession)
    public static let acknowledgedBefore = Code(.acknowledgedBefore)
    /// The request id was used with another body.
    public static let requestReused = Code(.requestReused)
    public static let memoryFull = Code(.memoryFull)
    public static let notServing = Code(.notServing)
    public static let diskFull = Code(.diskFull)
    public static let unsupported = Code(.unsupported)
    public static let cancelled = Code(.cancelled)
    public static let connectionLost = Code(.connectionLost)
    public static let unauthorised = Code(.unauthorised)
    public static let `internal` = Code(.internal)
    /// A majority of the keyspace's nodes is low on disk space: new data is refused; deletes and compaction are not.
    public static let noSpace = Code(.noSpace)
    /// It was applied, by an earlier try, and its result was too long to be remembered; `revision` says where.
    public static let resultNotKept = Code("resultNotKept")
    /// The request was applied, and a restore has undone it. It never runs again under this id.
    public static let undone = Code(.undone)
    /// The lease has ended, or belongs to another caller. Nothing was done.
    public static let leaseNotFound = Code("leaseNotFound")
    /// The lock may have passed to another holder while its body ran.
    public static let lockLost = Code("lockLost")
    /// The lock's body ran, but wrote the lock's own key, which freeing the lock has deleted. `revision` holds the value.
    public static let lockKeyWritten = Code("lockKeyWritten")
    /// The key of a `put` with `expecting:` has another revision. Nothing was done.
    public static let revisionMismatch = Code("revisionMismatch")
    /// The write reaches a prefix under which patients' records are stored, or `delete(prefix:)` was given an empty
    /// one. Nothing was done.
    public static let reservedPrefix = Code("reservedPrefix")
    /// A node answered something that does not belong to the question.
    public static let malformedAnswer = Code("malformedAnswer")
    /// A key or value that was read is not the text or JSON that was asked for.
    public static let undecodable = Code("undecodable")
    /// The encounters library's data keys do not open this keyspace.
    public static let wrongDataKeys = Code("wrongDataKeys")
    /// The cluster was restored or replaced: none of its nodes answers, and a quorum of another cluster does. No retry
    /// with this client helps. Make a new client, and read everything again.
    ///
    /// ```swift
    /// catch let error as QuartetError where error.code == .clusterReplaced { await quartet.shutdown() }
    /// ```
    public static let clusterReplaced = Code("clusterReplaced")

    /// The name of a node's own reason.
    public init(_ code: FailureCode) { name = "\(code == .overRate ? .overloaded : code)" }

    /// As nodes name the state machine's refusals.
    package init(refusal: CommandRefusal) {
      switch refusal {
      case .unknownSession: self = .unknownSession
      case .acknowledgedBefore: self = .acknowledgedBefore
      case .sessionWindowFull, .tooManySessions, .requestMemoryFull: self = .memoryFull
      case .requestReused: self = .requestReused
      case .compacted: self = .compacted
      case .futureRevision: self = .futureRevision
      case .tooManyKeys, .resultTooLarge: self = .tooLarge
      }
    }

    public var description: String { name }

    /// Whether a refusal for this reason holds for every copy of a write.
    var isFinal: Bool {
      [.invalidArgument, .unknownKeyspace, .tooLarge, .compacted, .futureRevision, .requestReused, .unsupported, .undone]
        .contains(self)
    }
  }

  public var code: Code
  public var outcome: Outcome
  /// What went wrong and what to do, for people. Never a key or a value.
  public var message: String
  /// The node whose answer this is; nil for the client's own.
  public var node: String?
  /// Where the write was applied, if that is all that is left of its answer.
  public var revision: Revision?
  /// Why the one node that the call was for took no connection. It is nil if that node may only be slow.
  package var turnedAway: String?
  /// Client and nodes do not accept each other's certificates, so no grant would help.
  package var isOfCertificates = false
  /// The address leads to another node than the one that was asked.
  package var isOtherNode = false
  /// Repeating the call could apply its change twice.
  var isUnsafeToRetry = false

  public init(code: Code, outcome: Outcome, message: String, node: String? = nil, revision: Revision? = nil) {
    self.code = code
    self.outcome = outcome
    self.message = message
    self.node = node
    self.revision = revision
  }

  /// Whether the same call may succeed later, without anybody changing anything. That is separate from whether a retry is
  /// safe: a write whose ``outcome`` is `unknown` may be applied twice, unless it has an idempotency key. For such an
  /// outcome of `update` or `transact`, this is false.
  ///
  /// ```swift
  /// do { try await keyspace.put(key, value) } catch where error.isRetryable && error.outcome == .notApplied { … }
  /// ```
  @_disfavoredOverload
  public var isRetryable: Bool { Self.retryableCodes.contains(code) && !isUnsafeToRetry }

  private static let retryableCodes: [Code] = [
    .deadlineExceeded, .unavailable, .overloaded, .notLeader, .notServing, .connectionLost, .internal, .unknownSession, .diskFull,
    .tooStale,
  ]

  public var description: String {
    "\(code) (\(outcome))\(node.map { " at \($0)" } ?? ""): \(message)"
  }

  init(_ failure: CallFailure) {
    self.init(
      code: failure.isClusterReplaced ? .clusterReplaced : Code(failure.code),
      outcome: failure.outcome, message: failure.message,
      node: failure.node.isEmpty ? nil : failure.node)
    turnedAway = failure.turnedAway
    isOfCertificates = failure.isOfCertificates
    isOtherNode = failure.isOtherNode
  }

  package init(_ invalid: CommandInvalid) {
    self.init(code: invalid.isTooLarge ? .tooLarge : .invalidArgument, outcome: .notApplied, message: "\(invalid)")
  }

  static var fenceFailed: QuartetError {
    QuartetError(code: .lockLost, outcome: .notApplied, message: "the lock is no longer held, so nothing was written")
  }

  static func malformed(_ what: String, outcome: Outcome, node: String) -> QuartetError {
    QuartetError(code: .malformedAnswer, outcome: outcome, message: what, node: node)
  }
}

extension QuartetError: LocalizedError {
  /// The same as ``description``, so that `localizedDescription` gives the code, the outcome and the message.
  public var errorDescription: String? { description }
}

extension CommandResult {
  /// The error of a transaction that was committed, but has no result to return.
  func transactionError(at node: String) -> QuartetError? {
    switch self {
    case .transaction(let result):
      guard let missing = result.missingLease else { return nil }
      let message: String = "lease \(missing) has expired, was revoked or belongs to another caller: grant a new one"
      return QuartetError(code: .leaseNotFound, outcome: .notApplied, message: message, node: node)
    case .appliedBefore(let revision, let succeeded):
      let branch: String = succeeded ? "compares held" : "compares did not hold"
      return QuartetError(
        code: .resultNotKept, outcome: .applied,
        message: "the request was applied (\(branch)), but its result is too large to be kept, or its history is compacted", node: node,
        revision: revision)
    case .compacted, .session, .sessionClosed, .refused: return nil
    }
  }
}
