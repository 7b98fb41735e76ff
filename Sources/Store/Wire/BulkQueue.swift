import QuartetBase
import QuartetRaft

/// Holds the appends and snapshots for one peer connection, and hands them out in fragments. Heartbeats and votes pass
/// between the fragments, so they never wait for a whole large message. A group's appends and snapshots keep their order.
package struct BulkQueue: Sendable {
  package static let fragmentBytes: Int = 16 << 10
  /// An append bypasses the queue if its group has nothing queued, and the append plus the connection's unsent data fit
  /// in this many bytes.
  private static let immediateBytesMax: Int = 64 << 10

  private struct QueuedFrame: Sendable {
    let group: GroupID
    /// The append's position, for detecting duplicates. Nil for snapshots and empty appends.
    let start: AppendStart?
    let bytes: [UInt8]
  }

  private struct AppendStart: Hashable, Sendable {
    let term: Term
    let previous: EntryID
  }

  private var items: [QueuedFrame] = []
  /// The number of bytes of the first item that earlier fragments have covered.
  private var offset: Int = 0
  package private(set) var byteCount: Int = 0

  package init() {}

  package var isEmpty: Bool { items.isEmpty }

  /// Queues the appends that must wait, and returns the messages to send at once.
  ///
  /// - Parameter backlog: the bytes that already wait on the connection.
  package mutating func divert(_ messages: [GroupMessage], backlog: Int) -> [GroupMessage] {
    var room = Self.immediateBytesMax - backlog
    if items.isEmpty, messages.reduce(0, { $0 + $1.byteCountMax }) <= room { return messages }
    return messages.filter { message in
      guard case .append(let append) = message.message.body else { return true }
      let size = message.byteCountMax
      if size <= room, !items.contains(where: { $0.group == message.group }) {
        room -= size
        return true
      }
      let start = append.entries.isEmpty ? nil : AppendStart(term: message.message.term, previous: append.previous)
      // Drop duplicates of a queued append. When a later heartbeat is answered first, the leader assumes that the
      // append was lost and resends it.
      let isRepeat = start != nil && items.contains { $0.group == message.group && $0.start == start }
      if !isRepeat { add(.messages([message]), of: message.group, start: start) }
      return false
    }
  }

  package mutating func add(_ snapshot: SnapshotFrame) { add(.snapshot(snapshot), of: snapshot.group, start: nil) }

  private mutating func add(_ frame: PeerFrame, of group: GroupID, start: AppendStart?) {
    var writer = ByteWriter()
    Frame.append(frame, to: &writer)
    byteCount += writer.count
    items.append(QueuedFrame(group: group, start: start, bytes: writer.bytes))
  }

  package mutating func nextFragment() -> PeerFrame? {
    var fragment: [UInt8] = []
    while let first = items.first, fragment.count < Self.fragmentBytes {
      let part = first.bytes[offset...].prefix(Self.fragmentBytes - fragment.count)
      fragment += part
      offset += part.count
      guard offset == first.bytes.count else { break }
      items.removeFirst()
      offset = 0
    }
    byteCount -= fragment.count
    return fragment.isEmpty ? nil : .fragment(fragment)
  }
}
