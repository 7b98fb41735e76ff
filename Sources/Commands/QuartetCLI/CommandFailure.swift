import QuartetBackup
public import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import QuartetClient
import QuartetImport
import QuartetOperating
import QuartetSystem

/// Why a command did not do what was asked.
public struct CommandFailure: Error, Hashable, Sendable {
  public var exit: ExitCode
  /// A name for programs: that of the store's error code, or the tool's own.
  public var code: String
  public var outcome: Outcome
  /// What went wrong and what to do.
  public var message: String
  /// The resources that the error is about, as `Type/id`.
  var resources: [String] = []

  public init(_ exit: ExitCode, _ code: String, _ message: String, outcome: Outcome = .notApplied) {
    self.exit = exit
    self.code = code
    self.outcome = outcome
    self.message = message
  }

  package static func usage(_ message: String) -> CommandFailure { CommandFailure(.usage, "usage", message) }
  static func badData(_ message: String) -> CommandFailure { CommandFailure(.badData, "badData", message) }
  static func `internal`(_ message: String) -> CommandFailure { CommandFailure(.internal, "internal", message) }

  /// What any error means to the shell.
  init(_ error: any Error) {
    switch error {
    case let failure as CommandFailure: self = failure
    case let error as QuartetError: self.init(error)
    case let error as EncounterError: self.init(error)
    case let error as OperatingError: self.init(error)
    case let error as ImportError: self.init(error)
    case let error as ArchiveError: self.init(error.code == .refused ? .notApplied : .badData, error.code.rawValue, error.description)
    case let error as StorageError: self.init(.storage, "io", "a file cannot be used: \(error.systemText)")
    case let error as TLSError: self = .badData(error.description)
    case let problem as FileProblem where problem.what == "read": self = .badData(problem.description)
    case let problem as FileProblem: self.init(.internal, "io", problem.description)
    case let error as UsageError:
      self.init(.usage, "usage", error.message + (error.hint.isEmpty ? "" : "; \(error.hint)"))
    default: self.init(.internal, "internal", "\(error)")
    }
  }

  init(_ error: QuartetError) {
    if error.code == .wrongDataKeys {
      self.init(EncounterError(.wrongIndexKeys, error.message))
      return
    }
    let place = error.node.map { " (\($0))" } ?? ""
    let revision = error.revision.map { " It was applied at revision \($0)." } ?? ""
    self.init(
      Self.exit(of: error), error.code.name, error.message + place + revision, outcome: error.outcome)
  }

  init(_ error: EncounterError) {
    let exit: ExitCode
    switch (error.outcome, error.code) {
    case (.unknown, _): exit = .unknown
    case (.applied, _): exit = .partly
    case (.notApplied, .unavailable), (.notApplied, .deadline), (.notApplied, .clusterReplaced): exit = .unavailable
    case (.notApplied, .damaged): exit = .internal
    case (.notApplied, _): exit = .notApplied
    }
    let path = error.path.map { "\($0): " } ?? ""
    let about = error.about.isEmpty ? "" : " (\(error.about.joined(separator: ", ")))"
    self.init(exit, error.code.name, path + error.message + about, outcome: error.outcome)
    resources = error.about
  }

  init(_ error: OperatingError) {
    let exit: ExitCode =
      switch error.kind {
      case .notApplied: .notApplied
      case .unavailable: .unavailable
      case .partly: .partly
      case .usage: .usage
      case .badData: .badData
      }
    self.init(exit, error.code, error.message, outcome: error.outcome)
  }

  init(_ error: ImportError) {
    switch error {
    case .unreadable: self = .badData(error.description)
    case .store(let error): self.init(error)
    case .encounters(let error): self.init(error)
    }
  }

  private static func exit(of error: QuartetError) -> ExitCode {
    switch error.outcome {
    case .unknown: return .unknown
    case .applied: return .partly
    case .notApplied: break
    }
    if error.isTemporary || error.code == .clusterReplaced { return .unavailable }
    switch error.code {
    case .internal, .malformedAnswer: return .internal
    case .cancelled: return .interrupted
    default: return .notApplied
    }
  }

  /// Adds where to find the cause, if the cluster timed out or was unavailable.
  var pointingToStatus: CommandFailure {
    let codes = [QuartetError.Code.deadlineExceeded.name, QuartetError.Code.unavailable.name, EncounterError.Code.deadline.name]
    return codes.contains(code) ? adding("See 'quartet cluster status'") : self
  }

  func adding(_ sentence: String) -> CommandFailure {
    var failure = self
    failure.message += (message.hasSuffix(".") ? " " : ". ") + sentence
    return failure
  }

  /// The shape of errors under --json.
  var json: JSONValue {
    [
      "error": .string(code), "code": .integer(exit.number), "outcome": .string(outcome.description),
      "message": .string(message),
    ]
  }

  /// For people.
  var text: String {
    // A message may quote stored text. Its further lines are indented, so that none passes for a message of its own.
    let message = message.unicodeScalars.map { $0 == "\n" ? "\n  " : String($0) }.joined()
    return switch exit {
    case .unknown:
      "quartet: \(message)\nThe outcome is unknown (\(code)): the change may have been applied, or may still be.\n"
    case .notApplied where code == QuartetError.Code.unauthorised.name:
      "quartet: \(message) [\(code)]\nIf you lack a role, ask an administrator to run 'quartet grant NAME ROLE'.\n"
    case .usage, .badData: "quartet: \(message)\n"
    default: "quartet: \(message) [\(code)]\n"
    }
  }
}
