public import QuartetClient
public import QuartetEncounters

/// An error that stops a whole import or export. Problems with a single resource are reported as ``ImportRefusal``.
public enum ImportError: Error, Hashable, Sendable, CustomStringConvertible {
  /// An input cannot be read. Carries the message for the user.
  case unreadable(String)
  case store(QuartetError)
  case encounters(EncounterError)

  public var description: String {
    switch self {
    case .unreadable(let reason): reason
    case .store(let error): "\(error)"
    case .encounters(let error): "\(error)"
    }
  }
}

extension ImportError {
  /// Runs a request to the cluster, and wraps its error in an `ImportError`.
  static func asking<Value>(
    _ question: () async throws(QuartetError) -> Value
  ) async throws(ImportError) -> Value {
    do {
      return try await question()
    } catch {
      throw .store(error)
    }
  }
}
