public import QuartetBase

/// An entry for the access log: a user was shown a patient's data.
public struct Access: Hashable, Sendable {
  public enum Subject: Hashable, Sendable {
    /// A patient. If the id does not encode a home nation, the nation `near` is searched first.
    case patient(ResourceID, near: Nation)
    /// An encounter. The access is logged under the encounter's patient.
    case encounter(ResourceID, near: Nation)
    /// A list of many people, such as a queue.
    case everybody(Nation)

    /// The nation in which an access is recorded.
    package var nation: Nation {
      switch self {
      case .patient(let id, let near), .encounter(let id, let near): id.home ?? near
      case .everybody(let nation): nation
      }
    }
  }

  public var subject: Subject
  public var agent: Agent
  /// Names the data that was shown, such as `Observation/ID` or a command's name. Must not contain personal details.
  public var shown: String
  public var purpose: String
  /// The reason for which a restricted record was opened.
  public var breakGlass: String?
  /// True if it could not be determined whether the patient's record is restricted.
  public var isUnchecked: Bool = false
  /// Whether nothing was shown, because the request was refused.
  package var isRefused: Bool = false
  /// The name in the certificate of the server or command that has read the rows.
  package var certificate: String?
  /// The resource types that were shown. Reads of different types are not deduplicated against each other.
  package var types: Set<String> = []

  /// The pseudo patient id for log entries that are not filed under a patient. These include reads of multi-patient
  /// lists, reads whose patient is unknown, erasures, and notices that accesses were dropped.
  public static let everybody: String = "everybody"
  package static let operation: String = "read"
  /// The deduplication window: identical reads within this many seconds of a logged one are not logged again.
  package static let repeatSeconds: Int64 = 600

  public init(to subject: Subject, by agent: Agent, shown: String, purpose: String = "") {
    self.subject = subject
    self.agent = agent
    self.shown = shown
    self.purpose = purpose
  }
}
