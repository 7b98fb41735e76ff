public import QuartetJSON

/// Why a row of cluster metadata is invalid. The error names the JSON field, so that an administrator can correct it.
public enum RowError: Error, Hashable, Sendable, CustomStringConvertible {
  case notJSON(JSONError)
  /// The row, or the named field, is not a JSON object.
  case notAnObject(String)
  case missing(String)
  /// The named field has the wrong type or an invalid value.
  case invalid(String, expected: String)
  /// A replica id, node or data directory appears twice in the row.
  case twice(String)
  /// The group has no voter, so it could never accept a write again.
  case noVoter
  case tooManyMembers(Int)

  public var description: String {
    switch self {
    case .notJSON(let error): "the value is not JSON: \(error)"
    case .notAnObject(let name): "'\(name)' must be an object"
    case .missing(let name): "'\(name)' is missing"
    case .invalid(let name, let expected): "'\(name)' must be \(expected)"
    case .twice(let what): "\(what) is named twice"
    case .noVoter: "the group must have at least one voter"
    case .tooManyMembers(let count): "the group has too many members (\(count))"
    }
  }
}
