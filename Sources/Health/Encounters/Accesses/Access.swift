public import QuartetBase

/// Says that somebody was shown a patient's data.
public struct Access: Hashable, Sendable {
  public enum Subject: Hashable, Sendable {
    /// An id that tells no home is looked for in this nation first.
    case patient(ResourceID, near: Nation)
    /// It counts for the encounter's patient.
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
  /// What was shown, such as `Observation/ID` or a command's name. It must hold nothing about the person.
  public var shown: String
  public var purpose: String
  /// The reason for which a restricted record was opened.
  public var breakGlass: String?
  /// Whether nobody could tell if the record is restricted.
  public var isUnchecked: Bool = false
  /// Whether nothing was shown, because the request was refused.
  package var isRefused: Bool = false
  /// The name in the certificate of the server or command that has read the rows.
  package var certificate: String?
  /// The types of resource that were shown. A read of other types is no repeat.
  package var types: Set<String> = []

  /// Lists are recorded under this patient.
  public static let everybody: String = "everybody"
  package static let operation: String = "read"
  /// One record also stands for the same reads in this time after it.
  package static let repeatSeconds: Int64 = 600

  public init(to subject: Subject, by agent: Agent, shown: String, purpose: String = "") {
    self.subject = subject
    self.agent = agent
    self.shown = shown
    self.purpose = purpose
  }
}
