import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetRaft
import QuartetReplica
import QuartetStorage
import Testing
import QuartetWire

@testable import QuartetNode

@Suite("The threads that read")
struct ReaderPoolTests {
  /// Fails every read in one way.
  private final class Broken: StateReader, LogReader {
    let error: StorageError
    init(_ error: StorageError) { self.error = error }
    func header() throws(ReadError) -> StateHeader { throw .storage(error) }
    func answer(_ query: ReadRequest.Query) throws(ReadError) -> (value: ReadResult.Value, revision: Revision) {
      throw .storage(error)
    }
    func digest(_ query: DigestQuery) throws(ReadError) -> DigestResult { throw .storage(error) }
    func entries(
      _ group: GroupID, from: LogIndex, through: LogIndex, bytesMax: Int
    ) throws(StorageError) -> [Entry] { throw error }
  }

  private let group = GroupID(1)
  private let mailbox: Mailbox<ReactorMessage>

  init() throws { mailbox = Mailbox(waking: try Reactor().waker) }

  /// What the reactor hears of one read, and of one load from the log, with a disk that fails with `error`.
  private func messages(_ error: StorageError, hasState: Bool = true) -> [ReactorMessage] {
    let pool = ReaderPool(threadCount: 1, mailbox: mailbox)
    pool.replace(group, hasState ? [Broken(error)] : [])
    pool.queue.put(.read(ReadJob(id: 7, group: group, work: .query(.outcome(.zero)))))
    pool.queue.put(
      .load(group, LogLoad(peer: ReplicaID(1), from: LogIndex(2), through: LogIndex(3), bytesMax: 1)))
    pool.queue.close()
    pool.run(0, log: Broken(error))
    return mailbox.takeAll()
  }

  @Test("A disk that fails ends the process, whichever thread meets it")
  func failing() {
    let heard = messages(.io(code: 5, what: "a read"))
    #expect(heard.count == 2)
    for message in heard {
      guard case .storageFailed(let failure) = message else { return #expect(Bool(false), "\(message)") }
      #expect(failure.error == .io(code: 5, what: "a read"))
    }
  }

  @Test("Damage is told to the replica that it concerns")
  func damaged() {
    let heard = messages(.corrupt(what: "a row"))
    guard heard.count == 2, case .readDone(let done) = heard[0], case .logDamaged(let group, _) = heard[1] else {
      return #expect(Bool(false), "\(heard)")
    }
    #expect(done.id == 7 && done.result == .failed(.storage(.corrupt(what: "a row"))))
    #expect(group == self.group)
  }

  @Test("A read that comes before the states are open is to be tried again, and says nothing against the state")
  func tooEarly() {
    let pool = ReaderPool(threadCount: 1, mailbox: mailbox)
    pool.queue.put(.read(ReadJob(id: 7, group: group, work: .query(.outcome(.zero)))))
    pool.queue.close()
    pool.run(0, log: Broken(.missing))
    let heard = mailbox.takeAll()
    guard heard.count == 1, case .readDone(let done) = heard[0] else { return #expect(Bool(false), "\(heard)") }
    #expect(done.result == .failed(.storage(.locked(holder: nil))))
  }

  @Test("A query that waited too long is refused unread, and entries for a follower come before all of them")
  func overloaded() {
    let pool = ReaderPool(threadCount: 1, mailbox: mailbox)
    pool.replace(group, [Broken(.corrupt(what: "a row"))])
    let old = Clock.now() - .seconds(1)
    for id in UInt64(1)...3 {
      pool.queue.put(.read(ReadJob(id: id, group: group, work: .query(.outcome(.zero))), since: old))
    }
    pool.queue.put(.load(group, LogLoad(peer: ReplicaID(1), from: LogIndex(2), through: LogIndex(3), bytesMax: 1)), isUrgent: true)
    pool.queue.close()
    pool.run(0, log: Broken(.compacted(first: LogIndex(5))))
    let heard = mailbox.takeAll()
    guard case .loaded = heard.first else { return #expect(Bool(false), "\(heard)") }
    let results = heard.compactMap { if case .readDone(let done) = $0 { done.result } else { nil } }
    #expect(results == Array(repeating: .failed(.storage(.locked(holder: nil))), count: 3))
  }

  @Test("A short read or a log read waits for at most one slice of a long range")
  func betweenParts() {
    let pool = ReaderPool(threadCount: 1, mailbox: mailbox)
    pool.replace(group, [Broken(.corrupt(what: "a row"))])
    let range = ReadRequest.Query.range(RangeQuery(range: .all))
    for (id, query) in [range, range, .outcome(.zero)].enumerated() {
      pool.queue.put(.read(ReadJob(id: UInt64(id), group: group, work: .query(query))))
    }
    pool.queue.put(.load(group, LogLoad(peer: ReplicaID(1), from: LogIndex(2), through: LogIndex(3), bytesMax: 1)))
    pool.queue.close()
    pool.run(0, log: Broken(.compacted(first: LogIndex(5))))
    let heard = mailbox.takeAll()
    let read: [UInt64] = heard.compactMap { if case .readDone(let done) = $0 { done.id } else { nil } }
    #expect(read == [0, 2, 1])
    guard heard.count == 4, case .loaded = heard[2] else { return #expect(Bool(false), "\(heard)") }
  }

  @Test("A state that did not open is read by nobody")
  func unopened() {
    let heard = messages(.corrupt(what: "a row"), hasState: false)
    guard case .readDone(let done) = heard.first, case .failed(.storage(.corrupt)) = done.result else {
      return #expect(Bool(false), "\(heard)")
    }
  }
}
