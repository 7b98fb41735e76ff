import Glibc
import QuartetBase
import QuartetOperating
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("The tour of quartet dev", .serialized)
  struct Tour {
    @Test("It works as it is printed, and the encounters go on loading meanwhile")
    func tour() async throws {
      let dev = try await DevProcess.start()
      defer { dev.destroy() }
      #expect(dev.output.contains("of 1000 encounters; the rest is being loaded"))
      let printed = dev.output.split(separator: "\n").drop { !$0.hasPrefix("Try next") }.dropFirst()
      // `cluster status` fails during an election, so the script retries it.
      let script = printed.prefix { $0.hasPrefix("  ") }.map { line in
        line.hasSuffix("cluster status") ? "until \(line); do sleep 0.1; done" : String(line)
      }
      let log = dev.directory + "/tour.out"
      let shell = try LabProcess(["sh", "-ec", script.joined(separator: "\n")], output: log, errors: log)
      defer { shell.destroy() }
      let code = try await shell.end()
      var rest = LabFiles.text(of: log)[...]
      try #require(code == 0, "\(rest)")
      for expected in [
        "requested", "node england-1 was killed", "node england-2 was killed", "A1 is allocated", "-000X26-",
        "accepted", "All 5 keyspaces take writes", "england-2 is unreachable", "node england-2 runs", "A1 clear",
        "aGVsbG8=",
      ] {
        rest = rest[try #require(rest.firstRange(of: expected), "'\(expected)' is missing in: \(rest)").upperBound...]
      }
      let lastSteps = LabFiles.text(of: log).split(separator: "node england-2 runs").last ?? ""
      #expect(!lastSteps.contains("warning"))
      _ = try await eventually("all are loaded", every: .milliseconds(200)) {
        dev.output.contains("1000 of 1000 encounters loaded") ? true : nil
      }
      // A supplier's servers are lost with its nodes, and come back with them.
      func serverOfA() throws -> Int32? {
        try ClusterFile(parsing: LabFiles.bytes(of: dev.directory + "/data/cluster.json")).node("england-1")?.servePID
      }
      let server = try #require(try serverOfA())
      #expect(try await dev.run("dev", "kill", "--supplier", "A").code == 0)
      #expect(LabFiles.text(of: "/proc/\(server)/cmdline").isEmpty)
      #expect(try await dev.run("dev", "restart", "--supplier", "A").code == 0)
      #expect(LabFiles.text(of: "/proc/\(try #require(try serverOfA()))/cmdline").contains("serve"))
      #expect(try await dev.run("dev", "kill", "--supplier", "Z").errors.contains("there are A, B, C"))
      #expect(try await dev.run("dev", "kill").code == 64)
      #expect(try await dev.run("dev", "kill", "wales-1", "--json").text.contains("\"wales-1\""))
      #expect(try await dev.run("dev", "kill", "wales-1").text == "node wales-1 is not running\n")
      // The second node of the supplier cannot start without its settings.
      try LabFiles.remove(dev.directory + "/data/wales-1.conf")
      let partly = try await dev.run("dev", "restart", "--supplier", "b")
      #expect(partly.code == 75 && partly.errors.contains("restarted so far: scotland-1"), "\(partly.errors)")
    }
  }
}
