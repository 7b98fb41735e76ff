public import QuartetBase
public import QuartetJSON

/// One thing that a service does, as a value: a pure decision over rows of one keyspace.
///
/// ``decide(_:)`` may run many times. It reads rows through the view; when one is missing it ends, the row is fetched, and
/// it runs again from the start; when it has all it stages what is to be written and returns its result. The transaction
/// that follows holds on condition that every row it read is as it was read, so that nobody else's write comes between.
/// It has no other way to learn or change anything: no clock, no randomness.
///
/// `Encodable` is what makes a request known again: the digest over all stored properties stands in the request's record.
public protocol EncounterOperation: Sendable, Encodable {
  associatedtype Result: RecordedResult
  /// As in the request's record and the audit.
  static var name: String { get }
  static var traits: OperationTraits<Self> { get }
  /// The keyspace that it changes: told by its arguments alone. Nil when an id in them does not tell its home.
  var home: Nation? { get }
  /// Decides what changes, or why nothing does.
  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Result
}

/// A result that the request's record can hold, so that a repeat is answered the same.
public protocol RecordedResult: Hashable, Sendable {
  var recorded: JSONValue { get }
  /// Reads it back; `home` is the keyspace of the record. Nil when that is no such result.
  init?(recorded: JSONValue, home: Nation)
}

/// Why a decision ended without a result.
public enum DecisionStop: Error {
  /// Rows are missing; the view knows which.
  case incomplete
  /// It must not be done.
  case refused(EncounterError)
}

/// What an operation did.
public struct Performed<Result: RecordedResult>: Hashable, Sendable {
  public var result: Result
  /// The keyspace.
  public var nation: Nation
  /// Of the transaction; nil of a repeat.
  public var revision: Revision?
  /// Whether the request had been carried out before, and this is what it gave then.
  public var isRepeat: Bool
  /// The cluster's time at which it was asked for; nil if the keyspace reports none.
  public var clusterTime: Instant?
  /// What the caller said instead, where that is more than a minute from it: the time on a paper form, or what a wrong clock showed.
  public var statedTime: Instant?
  /// What the caller must know besides. Show them to the person who asked.
  public var warnings: [EncounterWarning] = []
  /// What is recorded about the patient's allergies, after prescribing or dispensing. Nil after other operations. It is
  /// patient data and so is not in the request's record: a repeat reads it anew.
  public var allergyStatus: PatientRecord.SafetySummary.AllergyStatus?
  /// What is left to the operation's follow-up. It is empty by the time that the caller gets the answer.
  var pendingSteps: [PendingStep] = []

  public init(_ result: Result, nation: Nation, revision: Revision?, isRepeat: Bool) {
    self.result = result
    self.nation = nation
    self.revision = revision
    self.isRepeat = isRepeat
  }

  /// Seconds by which a caller's time may differ before the answer says so.
  static var statedDifferenceMax: Int64 { 60 }

  func warning(_ warnings: [EncounterWarning]) -> Performed {
    var performed = self
    performed.warnings = warnings
    return performed
  }

  func noting(_ request: Request) -> Performed {
    var performed = self
    performed.clusterTime = request.clusterTime
    performed.statedTime = request.clusterTime.flatMap { time in
      abs(request.at.seconds(since: time)) > Self.statedDifferenceMax ? request.at : nil
    }
    return performed
  }
}
