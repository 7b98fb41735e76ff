import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A revoked machine that goes on running", .serialized)
  struct RevokedNode {
    private static let victim = "northern-ireland-1"

    // The steps share a cluster, because its start takes longer than they do.
    @Test("Status names it, another machine takes its name, and mistakes on the way are refused with their cause")
    func replaced() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        try await lab.does("cert", "revoke", pki.files("c").certificate, "--reason", "a drill")
        try await untilStatus(lab) { $0.contains("supplier C is revoked") && $0.contains("any 1 node") }
        try await lab.refuses("cluster", "replace", Self.victim, saying: "is still the revoked")

        let revoked = try await startBlank(lab, "northern-ireland-2", supplier: "C")
        try await lab.refuses("cluster", "add", revoked.client, saying: "is revoked")
        try await lab.refuses(
          "cluster", "init", "--nodes", revoked.client, "--tls-certificate", pki.person.certificate,
          saying: "belongs to a cluster already")

        let new = try await startBlank(lab, Self.victim, supplier: "B")
        let wrong = try await lab.quartet("cluster", "add", new.peer, "--timeout", "1s")
        #expect(wrong.errors.contains("is the peer port of \(Self.victim): give its client address, \(new.client)"))
        let done = try await lab.does("cluster", "replace", Self.victim, "--by", new.client)
        #expect(done.contains("any 2 nodes") && !done.contains("still to be replaced"), "\(done)")
        // The cluster file still names the revoked machine.
        try await untilStatus(lab) { $0.contains("any 2 nodes") && !$0.contains("revoked") }
        try await applyAsks(lab, nodes: lab.nodes.filter { $0.name != Self.victim })
      }
    }

    private func untilStatus(_ lab: LabCluster, _ isRight: (String) -> Bool) async throws {
      var text = ""
      let found = try? await eventually("the status", every: .milliseconds(200)) { () -> Bool? in
        text = try await lab.quartet("cluster", "status").text
        return isRight(text) ? true : nil
      }
      try #require(found != nil, "\(text)")
    }

    /// Runs `cluster apply` on a terminal, with a topology that omits a member, to test the confirmation prompt.
    private func applyAsks(_ lab: LabCluster, nodes: [LabCluster.Node]) async throws {
      let file = "\(lab.directory)/nodes.topology"
      try LabFiles.write(nodes.map(\.table).joined(), to: file)
      func apply(answering answer: String, _ options: String = "") async throws -> String {
        let command =
          "\(Lab.binary ?? "") cluster apply \(file) --cluster \(lab.clusterFile) --no-wait \(options) "
          + "--accept-loss-of 'supplier A, supplier B, nation england'"
        let output = "\(lab.directory)/\(Identifier.random()).out"
        let line = "echo \(answer) | script -qec \"\(command)\" /dev/null"
        _ = try await LabProcess(["sh", "-c", line], output: output, errors: output).end()
        return LabFiles.text(of: output)
      }
      let declined = try await apply(answering: "n")
      #expect(declined.contains("This removes \(Self.victim)") && declined.contains("notConfirmed"), "\(declined)")
      let forced = try await apply(answering: "n", "--yes")
      #expect(forced.contains("Plan: remove") && forced.contains("Recorded"), "\(forced)")
    }

    /// Starts a blank node whose settings list only one member of the cluster.
    private func startBlank(_ lab: LabCluster, _ name: String, supplier: String) async throws -> LabCluster.Node {
      let port = try LabCluster.freeBasePort(nodes: 1)
      let node = LabCluster.Node(
        name: name, nation: "northern-ireland", supplier: supplier, client: "127.0.0.1:\(port)",
        peer: "127.0.0.1:\(port + 1)", http: "127.0.0.1:\(port + 2)")
      let key = "blank-\(port)"
      let files = try #require(try lab.certificates?.issue(supplier, "node/\(node.nation)/\(name)", file: key))
      let settings =
        node.identityLines + "data = \"\(lab.data(key))\"\n[storage]\nreserve = 1MiB\n[listen]\n"
        + node.addressLines + LabCertificates.settings(files) + node.table + lab.nodes[0].table
      try LabFiles.write(settings, to: lab.settings(key))
      _ = try lab.startStranger(settings: lab.settings(key), log: "\(lab.directory)/\(key).log")
      _ = try await lab.client.status(at: node.client, timeout: .hangLimit)
      return node
    }
  }
}
