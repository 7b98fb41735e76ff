import QuartetBase
import QuartetJSON
import QuartetModel
import Synchronization

/// Remembers short forms of the long rows that lists have met.
///
/// A board reads its lists every second. It could not keep up if it fetched and parsed rows of a megabyte each time.
final class LongRows: Sendable {
  /// A row with more bytes is long. The rows that lists show have about two kilobytes at most.
  private static let valueBytesMax: Int = 8 << 10
  /// Beyond this everything is forgotten, and read again when a list needs it.
  private static let bytesMax: Int = 16 << 20

  private struct State {
    var rows: [RowAddress: KeyValue] = [:]
    var bytes: Int = 0
  }

  private let state = Mutex(State())

  static func isLong(_ row: KeyValue) -> Bool { row.value?.bytes.count ?? 0 > valueBytesMax }

  /// Returns the short form that a long row had when it was last read.
  func remembered(_ key: Key, of nation: Nation) -> KeyValue? { state.withLock { $0.rows[RowAddress(nation, key)] } }

  /// Returns the row as it is, or its short form if it is long. The short form of what is no JSON is empty.
  func shortened(_ row: KeyValue, of nation: Nation) -> KeyValue {
    guard Self.isLong(row) else { return row }
    if let known = remembered(row.key, of: nation), known.modRevision == row.modRevision { return known }
    let bytes = row.json?.abridged.serialized() ?? []
    var short = row
    short.value = Value(bytes)
    state.withLock { state in
      if state.bytes > Self.bytesMax { state = State() }
      state.rows[RowAddress(nation, row.key)] = short
      state.bytes += Limits.keyBytesMax + bytes.count
    }
    return short
  }
}

extension JSONValue {
  private static let textBytesMax: Int = 2 * TextLimit.place
  private static let membersMax: Int = 64
  private static let valuesOfMemberMax: Int = 256

  /// The object with the beginning of each member, so that a long member does not push out those behind it.
  fileprivate var abridged: JSONValue {
    let kept = (members ?? []).filter(Self.hasShortName).prefix(Self.membersMax).map { member in
      var valuesLeft = Self.valuesOfMemberMax
      return JSONMember(member.name, member.value.beginning(&valuesLeft))
    }
    return members == nil ? .null : .object(kept)
  }

  private static func hasShortName(_ member: JSONMember) -> Bool { member.name.utf8.count <= TextLimit.code }

  private func beginning(_ valuesLeft: inout Int) -> JSONValue {
    valuesLeft -= 1
    switch self {
    case .null, .bool: return self
    case .number(let number): return number.text.utf8.count <= TextLimit.code ? self : .null
    case .string(let text): return .string(text.shortened(to: Self.textBytesMax))
    case .array(let elements):
      var kept: [JSONValue] = []
      for element in elements where valuesLeft > 0 { kept.append(element.beginning(&valuesLeft)) }
      return .array(kept)
    case .object(let members):
      var kept: [JSONMember] = []
      for member in members where valuesLeft > 0 && Self.hasShortName(member) {
        kept.append(JSONMember(member.name, member.value.beginning(&valuesLeft)))
      }
      return .object(kept)
    }
  }
}
