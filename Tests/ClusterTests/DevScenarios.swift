import QuartetBase
import Glibc
import QuartetNetwork
import QuartetClient
import QuartetTestSupport
import Testing
import QuartetWire

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("quartet dev", .serialized)
  struct Dev {
    @Test("A killed node is reported, restarted from another shell and serves; cluster.json stays true; Ctrl-C leaves no process")
    func killRestartInterrupt() async throws {
      let dev = try await DevProcess.start("--encounters", "20")
      defer { dev.destroy() }
      #expect(dev.nodes.count == 5)
      let victim = dev.nodes[3]
      kill(victim.pid, SIGKILL)
      _ = try await eventually("cluster.json knows") { try await dev.current(victim.name).pid == 0 ? true : nil }
      #expect(dev.output.contains("node \(victim.name) was killed by signal 9"))
      let restarted = try await dev.run("dev", "restart", victim.name)
      #expect(restarted.code == 0, "\(restarted.errors)")
      let now = try await dev.current(victim.name)
      #expect(now.pid != 0 && now.pid != victim.pid)
      #expect(kill(now.pid, 0) == 0)
      let client = try QuartetClient(nodes: dev.nodes.map(\.client))
      defer { client.close() }
      _ = try await eventually("it serves") { () -> Bool? in
        guard let status = try? await client.status(of: victim.name, timeout: .seconds(1)) else { return nil }
        return status.notServing.isEmpty && status.pid == UInt32(now.pid) ? true : nil
      }
      // A node that runs is stopped gracefully and started again as well.
      let again = try await dev.run("dev", "restart", victim.name)
      #expect(again.code == 0, "\(again.errors)")
      let unknown = try await dev.run("dev", "restart", "atlantis-1")
      #expect(unknown.code != 0)

      let last = try DevProcess.read(dev.clusterFile)
      #expect(last.allSatisfy { $0.pid != 0 })
      dev.process.signal(SIGINT)
      let code = try await dev.process.end()
      #expect(code == 0, "\(dev.output.suffix(1_000))")
      for node in last { #expect(kill(node.pid, 0) != 0, "\(node.name) still runs") }
      #expect(try DevProcess.read(dev.clusterFile).allSatisfy { $0.pid == 0 })
    }

    @Test("A node that lost its data while all stood still does not keep the others from serving")
    func oneWithoutItsData() async throws {
      let dev = try await DevProcess.start("--encounters", "0")
      defer { dev.destroy() }
      let put = try await dev.run("kv", "put", "k", "v", "--keyspace", "scotland")
      #expect(put.code == 0, "\(put.errors)")
      dev.process.signal(SIGINT)
      _ = try await dev.process.end()
      try LabFiles.remove("\(dev.directory)/data/wales-1")
      let again = try await dev.startAgain("--encounters", "0")
      defer { again.destroy() }
      #expect(again.output.contains("wales-1 belongs to no cluster"))
      let got = try await again.run("kv", "get", "k", "--keyspace", "scotland")
      #expect(got.code == 0 && got.output == Array("v".utf8), "\(got.errors)")
    }

    @Test("A topology's goals and labels take effect, and a goal that is not met gets a warning")
    func goals() async throws {
      let place = try TemporaryDirectory()
      let tables = zip(LabCluster.threeNodes, ["leeds", "leeds", "hull"]).map { node, site in
        "[[node]]\nname = \"\(node.name)\"\nnation = \"\(node.nation)\"\nsupplier = \"\(node.supplier)\"\n"
          + "labels = \"site=\(site), rack=\(node.name)\"\n"
      }
      let path = place.path + "/sites.topology"
      try LabFiles.write("base-port = 7400\nsurvives = \"rack, site\"\n" + tables.joined(), to: path)
      let dev = try await DevProcess.start("--encounters", "0", "--topology", path)
      defer { dev.destroy() }
      #expect(dev.output.contains("do not meet the goal 'site'") && !dev.output.contains("goal 'rack'"))
      _ = try await eventually("status shows the goals") {
        try await dev.run("cluster", "status").text.contains("rack is met, site is NOT met now") ? true : nil
      }
    }

    @Test("When quartet dev itself is killed, its nodes end too")
    func killedItself() async throws {
      let dev = try await DevProcess.start("--encounters", "0")
      defer { dev.destroy() }
      dev.process.signal(SIGKILL)
      _ = try await dev.process.end()
      for node in dev.nodes {
        _ = try await eventually("\(node.name) ends") { () -> Bool? in
          // Nobody reaps an orphan here at once: one that has ended and only stands in the table has no command line.
          LabFiles.bytes(of: "/proc/\(node.pid)/cmdline").isEmpty ? true : nil
        }
      }
    }
  }
}
