package import QuartetBase
package import QuartetClient

/// The error of an administrative operation that failed or completed only in part.
package struct OperatingError: Error, Hashable, Sendable {
  package enum Kind: Hashable, Sendable {
    /// The operation was refused, and nothing was changed.
    case notApplied
    /// The cluster does not answer now. The request may be repeated.
    case unavailable
    /// The operation completed in part, and that part is not rolled back.
    case partly
    /// An argument cannot be understood.
    case usage
    /// An input file is invalid.
    case badData
  }

  package let kind: Kind
  /// A machine-readable error code.
  package let code: String
  /// What went wrong and what to do.
  package let message: String
  package let outcome: Outcome

  package init(_ kind: Kind, _ code: String, _ message: String, outcome: Outcome = .notApplied) {
    self.kind = kind
    self.code = code
    self.message = message
    self.outcome = outcome
  }

  package static func usage(_ message: String) -> OperatingError { OperatingError(.usage, "usage", message) }
  package static func badData(_ message: String) -> OperatingError { OperatingError(.badData, "badData", message) }
  static func refused(_ message: String) -> OperatingError { OperatingError(.notApplied, "changeRefused", message) }
}

extension QuartetError {
  /// Whether nothing was changed, and the same call may succeed later.
  package var isTemporary: Bool {
    let codes: [Code] = [
      .unavailable, .deadlineExceeded, .overloaded, .notLeader, .tooStale, .notServing, .connectionLost,
    ]
    return outcome == .notApplied && codes.contains(code)
  }
}
