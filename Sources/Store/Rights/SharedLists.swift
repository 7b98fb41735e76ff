import QuartetBase
import QuartetModel

// All desks add to the lists of what belongs to an encounter or a patient, and all rely on them.
// So a desk may change only the entries of resources that it may write.

extension Operation {
  private static let sharedLists: [KeyRange] = [KeyPrefix.resourcesByEncounter, KeyPrefix.patientFilings].map {
    KeyRange(prefix: Key($0))
  }

  /// The key of the resource whose entry in a shared list this step changes. An entry's key ends with `Type/id`.
  var listedResource: Key? {
    let key: Key
    switch self {
    case .put(let putKey, _, _): key = putKey
    case .delete(let range, _): key = range.start
    case .range: return nil
    }
    guard Self.sharedLists.contains(where: { $0.contains(key) }) else { return nil }

    let slash = UInt8(ascii: "/")
    let typeAndID = key.bytes.split(separator: slash, omittingEmptySubsequences: false).suffix(2)
    return Key(Array(KeyPrefix.bodies.utf8) + typeAndID.joined(separator: [slash]))
  }
}
