import QuartetBase
import QuartetEncounters
import QuartetJSON

extension OperationSummary {
  /// The most effects listed on one line. An import can write dozens of resources in one request.
  private static let effectsShown: Int = 6

  /// Returns what the operation did, on one line.
  ///
  /// - Parameter changedKeys: the keys that others have written since the operation. Their effects are marked.
  func line(changedKeys: [Key] = []) -> String {
    var parts = effects.prefix(Self.effectsShown).map { effect in
      changedKeys.contains(effect.key) ? "\(effect.text), and written again since" : effect.text
    }
    if effects.count > parts.count { parts.append("\(effects.count - parts.count) more") }
    parts.append("rows: \(putCount) put, \(deletionCount) deleted")
    return "\(name): \(parts.joined(separator: "; "))"
  }

  var json: JSONValue {
    [
      "name": .string(name),
      "effects": .array(effects.map { .string($0.text) }),
      "remedies": .array(effects.compactMap(\.remedy).map { .string($0) }),
      "puts": .integer(putCount),
      "deletions": .integer(deletionCount),
    ]
  }
}
