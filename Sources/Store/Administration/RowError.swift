public import QuartetJSON

/// Why the value of a control row was refused. It names the member concerned, so that an administrator can mend it.
public enum RowError: Error, Hashable, Sendable, CustomStringConvertible {
  case notJSON(JSONError)
  /// The value, or this member, is no object.
  case notAnObject(String)
  case missing(String)
  /// The member has the wrong type, or a value that its rule refuses.
  case invalid(String, expected: String)
  /// Two members of the group with the same replica id, or on the same node.
  case twice(String)
  /// A group that nobody votes in could never accept a write again.
  case noVoter
  case tooManyMembers(Int)

  public var description: String {
    switch self {
    case .notJSON(let error): "the value is no JSON: \(error)"
    case .notAnObject(let name): "'\(name)' must be an object"
    case .missing(let name): "'\(name)' is missing"
    case .invalid(let name, let expected): "'\(name)' must be \(expected)"
    case .twice(let what): "\(what) is named twice"
    case .noVoter: "no member votes"
    case .tooManyMembers(let count): "\(count) members are more than a group may have"
    }
  }
}
