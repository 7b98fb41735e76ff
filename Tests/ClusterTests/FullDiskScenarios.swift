import QuartetBase
import Glibc
import QuartetModel
import QuartetNetwork
import QuartetClient
import QuartetTestSupport
import Testing
import QuartetWire

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A full disk", .serialized)
  struct FullDisk {
    /// Mounts a small file system of its own.
    private static func mount(_ path: String, megabytes: Int = 48) throws {
      guard (try? LabFiles.run("mount", "-t", "tmpfs", "-o", "size=\(megabytes)m", "quartet-lab", path)) != nil else {
        throw Missing("the right to mount a tmpfs", remedy: "run the tests as root, in a container with CAP_SYS_ADMIN")
      }
    }

    @Test(
      "Before the disks of a majority are full, new data is refused by name; deletes and compaction go on, and so does everything when there is room again")
    func lowMajority() async throws {
      let volume = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(volume) }
      try Self.mount(volume, megabytes: 160)
      defer { try? LabFiles.run("umount", "-l", volume) }
      let crowded = ["england-1", "scotland-1", "wales-1"]
      let options = LabCluster.Options(
        settings: ["storage.reserve": "4MiB", "storage.low-space": "32MiB"],
        data: Dictionary(uniqueKeysWithValues: crowded.map { ($0, "\(volume)/\($0)") }))
      try await LabCluster.with(options) { lab in
        let england = lab.client.keyspace("england")
        let first = try await england.put(Key("a"), [1])
        let free = try await lab.awaitStatus(crowded[0]).diskFree
        try #require(free > 64 << 20, "\(free) bytes are free")
        let filler = volume + "/filler"
        try LabFiles.run("fallocate", "-l", "\(free - 16 << 20)", filler)
        _ = try await eventually("new data is refused") { () -> Bool? in
          do throws(QuartetError) {
            _ = try await england.put(Key("b"), [2])
            return nil
          } catch {
            #expect(error.outcome == .notApplied)
            return error.code == .noSpace ? true : nil
          }
        }
        #expect(try await england.get(Key("a")).value != nil)
        let status = try await lab.quartet("cluster", "status")
        #expect(status.text.contains("wales-1 is low on disk space"), "\(status.text)")
        let line = "No keyspace takes writes: england-1, scotland-1 and wales-1 are low on disk space"
        #expect(status.code == 4 && status.text.contains(line), "\(status.text)")
        let deleted = try await england.delete(KeyRange(only: Key("a")))
        #expect(deleted.revision > first.revision)
        _ = try await england.compact(first.revision)

        try LabFiles.remove(filler)
        _ = try await eventually("new data is accepted") { try? await england.put(Key("b"), [2]) }
      }
    }

    @Test("Disks that one writer has filled are emptied by a compaction, without a restart")
    func emptied() async throws {
      let volume = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(volume) }
      try Self.mount(volume, megabytes: 160)
      defer { try? LabFiles.run("umount", "-l", volume) }
      let crowded = ["england-1", "scotland-1", "wales-1"]
      let options = LabCluster.Options(
        settings: ["storage.reserve": "4MiB", "storage.low-space": "32MiB"],
        data: Dictionary(uniqueKeysWithValues: crowded.map { ($0, "\(volume)/\($0)") }))
      try await LabCluster.with(options) { lab in
        let england = lab.client.keyspace("england")
        let free = try await lab.awaitStatus(crowded[0]).diskFree
        try LabFiles.run("fallocate", "-l", "\(free - 80 << 20)", volume + "/filler")
        // Each of the three nodes keeps some megabytes of write-ahead log, so the junk must take far more than that.
        for _ in 0..<3 { _ = try await england.put(Key("junk"), [UInt8](repeating: 7, count: 1_000_000)) }
        var measured = free
        _ = try await eventually("new data is refused") { () -> Bool? in
          do throws(QuartetError) {
            // Nodes measure their disks once a second. Faster writes would fill the disk to its last byte.
            if let free = await lab.status(crowded[0])?.diskFree, free != measured {
              measured = free
              _ = try await england.put(Key("junk"), [UInt8](repeating: 7, count: 1_000_000))
            }
            _ = try await england.put(Key("a"), [1])
            return nil
          } catch {
            return error.code == .noSpace ? true : nil
          }
        }

        let deleted = try await england.delete(KeyRange(only: Key("junk")))
        _ = try await england.compact(deleted.revision)
        _ = try await eventually("new data is accepted") { try? await england.put(Key("a"), [2]) }
      }
    }

    @Test(
      "A node without space stops leading and acknowledging, goes on reading, and recovers when there is space")
    func oneNode() async throws {
      let volume = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(volume) }
      try Self.mount(volume)
      defer { try? LabFiles.run("umount", "-l", volume) }
      let victim = "england-1"
      let options = LabCluster.Options(
        settings: ["storage.reserve": "4MiB"], data: [victim: volume + "/data"])
      try await LabCluster.with(options) { lab in
        // It leads, so that leadership has to move.
        let keyspace = "england"
        _ = try await eventually("\(victim) leads") { () -> Bool? in
          if await lab.leader(of: keyspace)?.node == victim { return true }
          try? await lab.client.transferLeadership(of: keyspace, to: victim, timeout: .seconds(2))
          return nil
        }
        let clients = try HistoryClients(lab, native: 2, http: 1)
        _ = try await eventually("load") { clients.histories.count > 200 ? true : nil }
        // Somebody else's file takes what is left.
        let filler = volume + "/filler"
        _ = try? LabFiles.run("dd", "if=/dev/zero", "of=\(filler)", "bs=64k")
        let filled = Clock.now()
        _ = try await eventually("it says that it has no space") { () -> Bool? in
          await lab.status(victim)?.notServing.contains("space") == true ? true : nil
        }
        let moved = try await eventually("another leads") { () -> (node: String, term: UInt64)? in
          guard let leader = await lab.leader(of: keyspace), leader.node != victim else { return nil }
          return leader
        }
        print("measured: leadership moved \((Clock.now() - filled).milliseconds) ms after the disk was full, to \(moved.node)")
        let count = clients.histories.records.count { $0.isAcknowledgedWrite }
        _ = try await eventually("writes go on") {
          clients.histories.records.count { $0.isAcknowledgedWrite } > count + 200 ? true : nil
        }
        // Reads of the full node go on.
        let stale = try await eventually("the full node reads") {
          try? await lab.client.keyspace(keyspace).stale(maxAge: .seconds(600))
            .get(Histories.key(0), options: ReadOptions(timeout: .seconds(5), node: victim))
        }
        #expect(stale.origin.node == victim)

        try LabFiles.remove(filler)
        _ = try await eventually("it serves again") { () -> Bool? in
          await lab.status(victim)?.notServing == "" ? true : nil
        }
        let records = try await clients.stop()
        try await lab.untilCaughtUp()
        let judgement = try await HistoryJudgement.of(records, through: lab.client)
        #expect(judgement.isGood, "\(judgement.summary)")
        let verified = try await lab.quartet("cluster", "verify", "--deep")
        #expect(verified.code == 0, "\(verified.text)")
      }
    }
  }
}
