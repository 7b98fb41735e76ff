import QuartetBase
import QuartetRaft
import QuartetRig
import QuartetStorage
import Testing
import QuartetWire

@testable import QuartetReplica

@Suite("Snapshots and what goes on beside them")
struct SnapshotInstallTests {
  /// What is still being done to the first file would pass for progress of the second try, and the first one's removal for
  /// nothing (core, seed 7000821).
  @Test("A transfer that came to nothing is refused under its number, and another is taken")
  func notTakenUpAgain() throws {
    let bench = try Bench()
    let description = try bench.snapshot(of: bench.entries(through: 20)).description
    bench.receive(from: 2, transfer: 7, .offer(description))
    try #require(bench.replicas.groups[0].receiving?.transfer == 7)
    bench.receive(from: 2, transfer: 7, .failed)
    bench.forgetFrames()
    bench.receive(from: 2, transfer: 7, .offer(description))
    #expect(bench.snapshotFrames.map(\.body) == [.failed])
    bench.receive(from: 2, transfer: 8, .offer(description))
    #expect(bench.replicas.groups[0].receiving?.transfer == 8)
  }

  @Test("A snapshot that the log has overtaken is not installed: entries behind it were acknowledged and stay on disk")
  func overtakenByTheLog() throws {
    let bench = try Bench()
    let entries = bench.entries(through: 30)
    let (description, bytes) = try bench.snapshot(of: Array(entries[..<19]))
    bench.receive(from: 2, transfer: 7, .offer(description))
    // Meanwhile another leader feeds the log past the snapshot, of which little is known to be committed.
    bench.receive(from: 3, term: 3, bench.append(entries, commit: 5))
    let acknowledged = bench.messages.compactMap { message -> LogIndex? in
      guard case .appendReply(let reply) = message.body, case .matched(let index) = reply.result else { return nil }
      return index
    }
    #expect(acknowledged.last == LogIndex(30))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: bytes))

    #expect(try bench.storedIndexes(from: 2, through: 30) == Array(2...30))
    #expect(bench.snapshotFrames.last?.body == .installed(LogIndex(20)))
    try bench.restart()
    #expect(bench.replicas.groups[0].raft.lastIndex == LogIndex(30))
    #expect(bench.replicas.groups[0].outOfService == "")
  }

  /// The entries that the file has to meet would be gone by the time it is put in force.
  @Test("A snapshot waits until the log has been cut")
  func waitsForCut() throws {
    let bench = try Bench()
    let entries = bench.entries(through: 1_000)
    bench.replicas.configuration.retainedEntries = 100
    bench.replicas.configuration.lowSpaceBytes = 1_000
    bench.receive(from: 3, term: 3, bench.append(entries, commit: 1_000))
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: 999)))
    bench.call { $0.foundDamage(0, "a test", at: $1, into: &$2) }
    let (description, bytes) = try bench.snapshot(of: Array(entries[..<849]))
    bench.tellsLog = false
    bench.wait(.milliseconds(150))
    try #require(bench.replicas.groups[0].isCutting)
    bench.replicas.configuration.lowSpaceBytes = 0
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: 1 << 30)))
    bench.receive(from: 3, transfer: 7, .offer(description))
    bench.receive(from: 3, transfer: 7, .chunk(offset: 0, bytes: bytes))
    #expect(bench.replicas.groups[0].receiving?.phase == .waiting)
    bench.tellsLog = true
    bench.tellLog()
    bench.wait(.milliseconds(150))
    // It is older than what was kept, and would mend nothing.
    #expect(bench.snapshotFrames.last?.body == .failed)
    #expect(bench.replicas.groups[0].raft.firstIndex == LogIndex(901))
  }

  @Test("A snapshot that the log already holds is not even fetched")
  func heldBefore() throws {
    let bench = try Bench()
    let entries = bench.entries(through: 30)
    bench.receive(from: 3, term: 3, bench.append(entries, commit: 5))
    bench.receive(from: 2, transfer: 7, .offer(try bench.snapshot(of: Array(entries[..<19])).description))
    #expect(bench.snapshotFrames.map(\.body) == [.installed(LogIndex(20))])
    #expect(bench.replicas.groups[0].receiving == nil)
  }

  @Test("A snapshot that brings something new is installed and survives a loss of power")
  func installed() throws {
    let bench = try Bench()
    let (description, bytes) = try bench.snapshot(of: bench.entries(through: 20))
    bench.receive(from: 2, transfer: 7, .offer(description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: bytes))
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    #expect(bench.snapshotFrames.last?.body == .installed(LogIndex(20)))
    try bench.restart()
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
    #expect(bench.replicas.groups[0].outOfService == "")
  }

  @Test("While a snapshot is being put in force a full disk that has room again does not let the replica campaign")
  func fullDiskWhileInstalling() throws {
    let bench = try Bench()
    let (description, bytes) = try bench.snapshot(of: bench.entries(through: 20))
    bench.tellsLog = false
    bench.receive(from: 2, transfer: 7, .offer(description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: bytes))
    try #require(bench.replicas.groups[0].isInstalling)
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: true)))
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false)))
    bench.wait(.seconds(5))
    #expect(!bench.hasCampaigned)
    bench.tellLog()
    bench.wait(.seconds(5))
    #expect(bench.hasCampaigned)
  }

  @Test("A replica that leaves service while it installs a snapshot is cured by it, if that is what cures it", arguments: [true, false])
  func outOfServiceWhileInstalling(isCurable: Bool) throws {
    let bench = try Bench()
    let (description, bytes) = try bench.snapshot(of: bench.entries(through: 20))
    bench.tellsLog = false
    bench.receive(from: 2, transfer: 7, .offer(description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: bytes))
    try #require(bench.replicas.groups[0].isInstalling)
    bench.call { replicas, now, effects in
      replicas.leaveService(0, "a test", isCurable ? .snapshot(floor: .zero) : .none, at: now, into: &effects)
    }
    bench.tellLog()
    bench.wait(.seconds(5))
    #expect(!bench.replicas.groups[0].isInstalling)
    #expect(bench.hasCampaigned == isCurable)
    #expect((bench.replicas.groups[0].causes.quarantine == nil) == isCurable)
    try bench.restart()
    #expect((bench.replicas.groups[0].causes.quarantine == nil) == isCurable)
  }

  @Test("A snapshot that finds no more space is given up: its sender hears of it, and what came of it makes room")
  func fullDiskWhileReceiving() throws {
    let bench = try Bench()
    let (description, bytes) = try bench.snapshot(of: bench.entries(through: 20))
    bench.receive(from: 2, transfer: 7, .offer(description))
    let name = try #require(bench.replicas.groups[0].receiving?.name)
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: Array(bytes[..<9])))
    #expect(try bench.store.readChunk(name, offset: 0, count: 99).count == 9)
    bench.store.stateFaults.isFull = true
    bench.receive(from: 2, transfer: 7, .chunk(offset: 9, bytes: Array(bytes[9...])))
    #expect(bench.snapshotFrames.last?.body == .failed)
    #expect(bench.replicas.groups[0].receiving == nil)
    #expect(throws: StorageError.missing) { try bench.store.readChunk(name, offset: 0, count: 99) }
  }

  @Test("A snapshot that the disk has no room for is not fetched until it has")
  func offeredTooMuch() throws {
    let bench = try Bench()
    let description = try bench.snapshot(of: bench.entries(through: 20)).description
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: description.bytes - 1)))
    bench.receive(from: 2, transfer: 7, .offer(description))
    #expect(bench.snapshotFrames == [])
    bench.feed(.disk(DiskReport(fsyncAge: .zero, isFull: false, free: description.bytes)))
    bench.receive(from: 2, transfer: 8, .offer(description))
    #expect(bench.snapshotFrames.map(\.body) == [.received(offset: 0)])
  }

  @Test("A snapshot whose writing took longer than a peer's patience is still sent")
  func slowExport() throws {
    let bench = try Bench()
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    bench.wait(.seconds(60))
    for _ in 0..<1_000 where bench.replicas.groups[0].sending?.description == nil { bench.housekeep() }
    bench.wait(.seconds(1))
    #expect(bench.replicas.groups[0].sending?.peers.count == 1)
  }

  @Test("A snapshot of which a broken link took a piece goes on where it was")
  func resumed() throws {
    let bench = try Bench()
    bench.elect()
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(2), at: now, into: &effects) }
    for _ in 0..<1_000 where bench.snapshotFrames.isEmpty { bench.housekeep() }
    let offer = try #require(bench.snapshotFrames.last)
    func sent() -> [SnapshotFrame.Body] {
      defer { bench.forgetFrames() }
      return bench.snapshotFrames.map(\.body)
    }
    _ = sent()
    bench.receive(from: 2, transfer: offer.transfer, .received(offset: 0))
    let chunks = sent()
    #expect(!chunks.isEmpty)
    // Neither the chunks nor a word of them came through.
    let quarter = bench.replicas.configuration.snapshotPatience / 4
    for pause in [quarter / 2, quarter, quarter + quarter / 2] {
      bench.call { replicas, now, effects in replicas.pressSnapshots(0, at: now + pause, into: &effects) }
    }
    #expect(sent() == [offer.body])
    bench.receive(from: 2, transfer: offer.transfer, .received(offset: 0))
    #expect(sent() == chunks)
  }

  @Test("Offered a snapshot again of which a part is here, a replica says how much, and takes the rest")
  func offeredAgain() throws {
    let bench = try Bench()
    let (description, bytes) = try bench.snapshot(of: bench.entries(through: 20))
    bench.receive(from: 2, transfer: 7, .offer(description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: Array(bytes[..<9])))
    bench.forgetFrames()
    bench.receive(from: 2, transfer: 7, .offer(description))
    #expect(bench.snapshotFrames.map(\.body) == [.received(offset: 9)])
    bench.receive(from: 2, transfer: 7, .chunk(offset: 9, bytes: Array(bytes[9...])))
    #expect(bench.replicas.groups[0].applied == LogIndex(20))
  }

  @Test("A snapshot that was being written goes with the state that another one replaced")
  func exportOfReplacedState() throws {
    let bench = try Bench()
    let (description, bytes) = try bench.snapshot(of: bench.entries(through: 20))
    bench.call { replicas, now, effects in replicas.snapshotNeeded(0, ReplicaID(3), at: now, into: &effects) }
    bench.receive(from: 2, transfer: 7, .offer(description))
    bench.receive(from: 2, transfer: 7, .chunk(offset: 0, bytes: bytes))
    try #require(bench.replicas.groups[0].applied == LogIndex(20))
    #expect(bench.replicas.groups[0].sending == nil)
  }
}
