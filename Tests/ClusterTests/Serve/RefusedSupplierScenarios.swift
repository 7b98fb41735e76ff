import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A FHIR server follows the refused suppliers of its cluster file", .serialized)
  struct RefusedSuppliers {
    @Test("It leaves a supplier without a quorum, keeps the list if the file breaks, and returns")
    func reloading() async throws {
      try await LabCluster.with(LabCluster.Options(usesTLS: true)) { lab in
        let pki = try #require(lab.certificates)
        try await lab.untilCaughtUp()
        try await lab.does("grant", "health/person/operator", "administrator", "a/service/fhir", "serve")
        let files = try pki.issue("a", "service/fhir")
        let server = try await LabServer(lab, ["--tls-certificate", files.certificate])
        defer { server.process.destroy() }
        func untilLogged(_ text: String) async throws {
          _ = try await eventually("the server logs '\(text)'") {
            LabFiles.text(of: server.log).contains(text) ? true : nil
          }
        }
        let original = Array(LabFiles.text(of: lab.clusterFile).utf8)
        try await lab.kill(["england-1", "england-2", "northern-ireland-1"])

        var document = try JSONValue(parsing: original)
        document.setMember("refused", to: ["suppliers": ["B"]])
        try LabFiles.write(document.serialized(), to: lab.clusterFile)
        try await untilLogged("refused suppliers: b;")
        try await untilLogged("wales-1 (wales, supplier b) is revoked by this client's list")

        try LabFiles.write(Array("{\"nodes\": []}".utf8), to: lab.clusterFile)
        try await untilLogged("stays as it was: it has no \"nodes\"")
        #expect(!LabFiles.text(of: server.log).contains("refused suppliers: none"))

        try LabFiles.write(original, to: lab.clusterFile)
        try await untilLogged("regained contact with node wales-1")
      }
    }
  }
}
