import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import Testing
import QuartetWire

@testable import QuartetNode

@Suite("The thread that checks received snapshots")
struct SnapshotThreadTests {
  private static let group = GroupID(1)

  private static let description = SnapshotDescription(
    mark: SnapshotMark(
      mark: LogMark(index: LogIndex(9), term: Term(2), hash: .zero, logTime: .zero),
      configuration: Configuration(members: []), configurationIndex: LogIndex(1)),
    base: 0, chainHead: .zero, setHash: .zero, featureLevel: 1, kind: .file, bytes: 1 << 40, fileDigest: .zero)

  private func done(_ mailbox: Mailbox<ReactorMessage>) -> [StateDone] {
    mailbox.takeAll().flatMap { message -> [StateDone] in
      if case .stateDone(let list) = message { list } else { [] }
    }
  }

  @Test("A snapshot that is checked, however large, keeps no group's entries waiting")
  func apart() throws {
    let mailbox = Mailbox<ReactorMessage>(waking: try Reactor().waker)
    let stores = MemoryNodeStore()
    let received = BlockingQueue<SnapshotThread.Request>()
    let state = StateThread(
      queue: BlockingQueue(), mailbox: mailbox, readers: ReaderPool(threadCount: 1, mailbox: mailbox),
      gauge: DiskGauge(), received: received)
    state.queue.put(.begin(Handover(value: StateWorker(stores, states: [])), []))
    state.queue.put(.operation(.verify(Self.group, transfer: 7, name: "state-k1-7.db", Self.description)))
    state.queue.put(.operation(.readChunk(Self.group, transfer: 3, name: "snapshot-k1-3.db", offset: 0, count: 1)))
    state.queue.close()
    state.run()
    // The state's thread has done everything behind it, and has not looked at it.
    #expect(done(mailbox) == [.exportFailed(Self.group, .missing)])
    let thread = SnapshotThread(stores: stores, queue: received, mailbox: mailbox)
    thread.check(try #require(received.takeFirst()))
    #expect(done(mailbox) == [.verified(Self.group, transfer: 7, failure: .missing)])
  }

  @Test("A node that stops does not wait for the snapshots that are still to be checked")
  func stopping() throws {
    let mailbox = Mailbox<ReactorMessage>(waking: try Reactor().waker)
    let received = BlockingQueue<SnapshotThread.Request>()
    received.put(
      SnapshotThread.Request(group: Self.group, transfer: 7, name: "state-k1-7.db", description: Self.description))
    received.close()
    SnapshotThread(stores: MemoryNodeStore(), queue: received, mailbox: mailbox).run()
    #expect(done(mailbox).isEmpty)
  }
}
