import QuartetBase
import QuartetModel

// All services write to, and rely on, the indexes of resources by encounter and by patient. To protect these shared
// indexes, a service may change an entry only if it may write the resource that the entry refers to.

extension Operation {
  private static let sharedLists: [KeyRange] = [KeyPrefix.resourcesByEncounter, KeyPrefix.patientFilings].map {
    KeyRange(prefix: Key($0))
  }

  /// If this operation changes an entry of a shared index, the key of the resource that the entry refers to. An entry's
  /// key ends with `Type/id`.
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
