import QuartetBase
import QuartetJSON
import QuartetModel
import Synchronization

/// A cache of truncated copies of the large rows that lists have read.
///
/// The dispatch board reads its lists every second. It could not keep up if it fetched and parsed megabyte-sized rows
/// each time.
final class LongRows: Sendable {
  /// Rows above this size are truncated and cached. Ordinary rows in lists have about two kilobytes at most.
  private static let valueBytesMax: Int = 8 << 10
  /// The cache is cleared once more than this many bytes have been added. Rows are then fetched again as lists need
  /// them.
  private static let bytesMax: Int = 32 << 20

  private struct State {
    var rows: [RowAddress: KeyValue] = [:]
    var bytes: Int = 0
  }

  private let state = Mutex(State())

  static func isLong(_ row: KeyValue) -> Bool { row.value.map { $0.bytes.count > valueBytesMax } == true }

  /// Returns the cached truncated copy of a large row, as of its last read.
  func remembered(_ key: Key, of nation: Nation) -> KeyValue? { state.withLock { $0.rows[RowAddress(nation, key)] } }

  /// Returns a small row unchanged, and a truncated copy of a large one. A large value that is not JSON becomes empty.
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
  /// The size limit of a truncated row. An ambulance task grows with each unit (vehicle) allocated to it. This limit
  /// leaves a task intact even with the largest number of units that one transaction can release.
  private static let shortBytesMax: Int = 32 << 10
  private static let textBytesMax: Int = 2 * TextLimit.place
  private static let membersMax: Int = 64

  /// The object, truncated to about `shortBytesMax` and serialised. Every field gets the same byte budget, so that a
  /// large field does not displace later ones.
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

  /// Returns this value truncated to about `room` bytes, and subtracts the bytes used from `room`.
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
