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
  private static let bytesMax: Int = 32 << 20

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
    let bytes = row.json?.shortForm ?? []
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
  /// A task with as many units as a transaction can free stays whole.
  private static let shortBytesMax: Int = 32 << 10
  private static let textBytesMax: Int = 2 * TextLimit.place
  private static let membersMax: Int = 64

  /// The object in few bytes. All members get the same room, so a long one does not push out those behind it.
  fileprivate var shortForm: [UInt8] {
    guard let members else { return JSONValue.null.serialized() }
    let kept = members.filter(Self.hasShortName).prefix(Self.membersMax)
    var roomOfMember = Self.shortBytesMax
    while true {
      let beginnings = kept.map { member in
        var room = roomOfMember
        return JSONMember(member.name, member.value.beginning(&room))
      }
      let bytes = JSONValue.object(beginnings).serialized()
      if bytes.count <= Self.shortBytesMax || roomOfMember == 0 { return bytes }
      roomOfMember /= 2
    }
  }

  private static func hasShortName(_ member: JSONMember) -> Bool { member.name.utf8.count <= TextLimit.code }

  /// Keeps values until about `room` bytes are used.
  private func beginning(_ room: inout Int) -> JSONValue {
    guard room > 0 else { return .null }
    room -= 1
    switch self {
    case .null, .bool: return self
    case .number(let number):
      guard number.text.utf8.count <= TextLimit.code else { return .null }
      room -= number.text.utf8.count
      return self
    case .string(let text):
      let short = text.shortened(to: Self.textBytesMax)
      room -= short.utf8.count
      return .string(short)
    case .array(let elements):
      var kept: [JSONValue] = []
      for element in elements {
        guard room > 0 else { break }
        kept.append(element.beginning(&room))
      }
      return .array(kept)
    case .object(let members):
      var kept: [JSONMember] = []
      for member in members where Self.hasShortName(member) {
        room -= member.name.utf8.count
        guard room > 0 else { break }
        kept.append(JSONMember(member.name, member.value.beginning(&room)))
      }
      return .object(kept)
    }
  }
}
