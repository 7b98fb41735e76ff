import QuartetBase
import QuartetClient
import QuartetModel
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("Seven machines are restored", .serialized)
  struct SevenMachinesRestored {
    @Test("The runbooks bring the service back after four nodes are lost, and after all are")
    func runbooks() async throws {
      try await Machines.with { machines in
        try await machines.start()
        try await machines.manual("Set up backups", of: "BACKUP")
        try await machines.shell("quartet encounter open --service wales/7A1AU --index-keys index-keys.json")
        let survivors = ["england-1", "scotland-2", "wales-2"]
        let client = try await machines.client(on: "england-1")
        defer { client.close() }
        let written = Collected<(key: Key, revision: Revision)>()
        let desk = Task {
          for number in 0... {
            let key = Key("probe/\(number)")
            let revision = try await client.keyspace("england").put(key, "x").revision
            written.add((key, revision))
          }
        }
        _ = try await eventually("writes") { written.all.count > 100 ? true : nil }
        try await lose(machines.names.filter { !survivors.contains($0) }, machines)
        desk.cancel()
        _ = await desk.result
        _ = try await eventually("status names the runbook") {
          try await machines.shell("quartet cluster status || true").firstRange(of: "'Quorum loss' in")
        }
        let report = try await machines.manual("Restore from surviving nodes", of: "BACKUP")
        let certain = try #require(
          report.firstMatch(of: /england: certain through revision (\d+)/).flatMap { UInt64($0.1) })
        try await machines.manual("Verify backups", of: "BACKUP")
        #expect(try await machines.manual("Read a backup without Quartet", of: "BACKUP").contains("|probe/"))
        try await machines.manual("Bootstrap the new cluster", of: "BACKUP")
        let acknowledged = written.all
        let kept = try await keys(machines)
        #expect(acknowledged.allSatisfy { kept.contains($0.key) || $0.revision.rawValue > certain } && kept.count > 50)
        try await machines.shell("rm -r restored")
        try await machines.manual("Restore from backups", of: "BACKUP")
        guard Lab.isLong else { return }
        try await lose(machines.names, machines)
        try await machines.manual("Bootstrap the new cluster", of: "BACKUP")
        #expect(try await keys(machines).isSuperset(of: acknowledged.prefix(100).map(\.key)))
      }
    }

    private func keys(_ machines: Machines) async throws -> Set<Key> {
      let client = try await machines.client(on: "england-1")
      defer { client.close() }
      return Set(
        try await client.keyspace("england").range(RangeQuery(range: KeyRange(prefix: "probe/"))).value.items.map(\.key)
      )
    }

    private func lose(_ names: [String], _ machines: Machines) async throws {
      try await machines.shell(
        "for node in \(names.joined(separator: " ")); do ssh $node systemctl kill quartet & done; wait")
      for name in names {
        try await machines.shell("rm -r \(name)")
        try await machines.manual("Prepare a machine", node: name)
      }
    }
  }
}
