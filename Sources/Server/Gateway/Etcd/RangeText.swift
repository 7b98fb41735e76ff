import QuartetJSON
import QuartetModel

/// The text of a range's answer, written as its pages come, so that a large one is held once and not as rows, as JSON
/// and as text.
struct RangeText {
  /// The elements of `kvs`.
  private var bytes: [UInt8] = []

  var count: Int { bytes.count }

  mutating func append(_ items: [KeyValue]) throws(GatewayError) {
    // Base64 adds a third to a row's bytes, and the names of its fields about 100.
    if bytes.isEmpty { bytes.reserveCapacity(items.reduce(512) { $0 + 100 + $1.encodedBytes / 3 * 4 }) }
    for item in items {
      if !bytes.isEmpty { bytes.append(UInt8(ascii: ",")) }
      try EtcdAnswer.item(item).serialize(into: &bytes)
    }
  }

  /// The whole answer, byte for byte what ``EtcdAnswer/range(_:_:)`` gives. The text is moved there, not copied.
  mutating func takeAnswer(_ header: JSONValue, more: Bool, count: Int) -> [UInt8] {
    var answer = bytes
    bytes = []
    let hasItems = !answer.isEmpty
    answer.insert(contentsOf: Array(#"{"header":"#.utf8) + header.serialized() + (hasItems ? Self.opening : []), at: 0)
    if hasItems { answer.append(UInt8(ascii: "]")) }
    if more { answer += #","more":true"#.utf8 }
    if count > 0 { answer += #","count":"\#(count)""#.utf8 }
    answer.append(UInt8(ascii: "}"))
    return answer
  }

  private static let opening = Array(#","kvs":["#.utf8)
}
