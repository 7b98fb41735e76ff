import QuartetBase
import QuartetRaft
import QuartetWire
import Testing

@Suite struct BulkQueueTests {
  private func message(_ body: Message.Body, group: UInt32 = 1) -> GroupMessage {
    GroupMessage(
      group: GroupID(group), message: Message(from: ReplicaID(1), to: ReplicaID(2), term: Term(1), body: body))
  }

  private func append(_ index: UInt64, bytes: Int, group: UInt32 = 1) -> GroupMessage {
    let header = EntryHeader(
      epoch: 1, group: GroupID(group), term: Term(1), index: LogIndex(index), kind: .command, logTime: .zero,
      wallTime: .zero, previousHash: .zero)
    let request = AppendRequest(
      previous: EntryID(index: LogIndex(index - 1), term: Term(1)), previousHash: .zero,
      entries: [Entry(header: header, payload: [UInt8](repeating: 7, count: bytes))], commit: .genesis, round: Round(1))
    return message(.append(request), group: group)
  }

  @Test("Heartbeats and other groups overtake a large append, which arrives once and before its successor")
  func overtaking() {
    var queue = BulkQueue()
    let large = append(2, bytes: 100_000)
    let next = append(3, bytes: 10)
    let other = append(2, bytes: 10, group: 2)
    let beat = message(.heartbeat(Heartbeat(commit: .genesis, round: Round(2), quorumAge: .zero)))
    let immediate = queue.divert([large, next, beat, large, other], backlog: 0)
    #expect(immediate == [beat, other])

    var stream: [UInt8] = []
    while case .fragment(let part)? = queue.nextFragment() {
      #expect(part.count <= BulkQueue.fragmentBytes)
      stream += part
    }
    var expected = ByteWriter()
    for queued in [large, next] { Frame.append(PeerFrame.messages([queued]), to: &expected) }
    let isWhole = stream == expected.bytes
    #expect(isWhole && queue.byteCount == 0)
  }

  @Test("Small appends wait too while the connection has a backlog")
  func backlog() {
    var queue = BulkQueue()
    let immediate = queue.divert([append(2, bytes: 10)], backlog: 1 << 20)
    #expect(immediate.isEmpty && !queue.isEmpty)
  }
}
