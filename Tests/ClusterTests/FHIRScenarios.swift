import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("FHIR resources, byte for byte", .serialized)
  struct FHIR {
    /// Where no operation looks for resources: these have neither versions nor indexes.
    private static let prefix = "bytes"

    private struct Resource: Sendable {
      var key: String
      var keyspace: String
      var body: [UInt8]
    }

    @Test("What is put over HTTP and by the command is read back from every node, byte for byte")
    func bundles() async throws {
      let resources = Self.resources()
      try #require(resources.count >= 10)
      try await LabCluster.shared { lab in
        try await put(resources, lab)
        try await lab.untilCaughtUp()
        let differing = try await withThrowingTaskGroup(of: [String].self) { group in
          for node in lab.nodes {
            group.addTask { try await Self.readBack(resources, lab, node) }
          }
          return try await group.reduce(into: [String]()) { $0 += $1 }
        }
        #expect(differing.isEmpty, "\(differing.count) of \(resources.count * lab.nodes.count): \(differing.prefix(5))")
        // The command, pinned to each node.
        let part = max(1, resources.count / (Lab.isLong ? 6 : 1))
        for (position, resource) in resources.enumerated() where position % part == 0 {
          for node in lab.nodes {
            let got = try await lab.quartet(
              "kv", "get", resource.key, "--keyspace", resource.keyspace, "--node", node.name)
            #expect(got.code == 0 && got.output == resource.body, "\(resource.key) at \(node.name): \(got.errors)")
          }
        }
        print("FHIR: \(resources.count) resources, read back from \(lab.nodes.count) nodes")
      }
    }

    @Test("An export of one patient asks whose is meant, where two sources have the same id")
    func sameID() async throws {
      try await LabCluster.shared { lab in
        let suppliers = [("supplier-w", "wales", "Bangor"), ("supplier-s", "scotland", "Perth")]
        for (source, nation, city) in suppliers {
          let patient = #"{"resourceType":"Patient","id":"same-id","active":true,"address":[{"city":"\#(city)"}]}"#
          let file = "\(lab.directory)/\(source).json"
          try LabFiles.write(patient, to: file)
          let imported = try await lab.quartet("fhir", "import", file, "--nation", nation, "--source", source)
          #expect(imported.code == 0, "\(imported.errors)")
        }
        for option in ["--patient", "--encounter"] {
          let missing = try await lab.quartet("fhir", "export", option, "mistyped")
          #expect(missing.code != 0 && missing.errors.contains("not-found"), "\(missing.errors)")
        }
        let both = try await lab.quartet("fhir", "export", "--patient", "same-id")
        #expect(both.code != 0 && both.output.isEmpty, "\(both.text)")
        #expect(suppliers.allSatisfy { both.errors.contains($0.0) }, "\(both.errors)")
        for (source, _, city) in suppliers {
          let one = try await lab.quartet("fhir", "export", "--patient", "\(source)/same-id")
          #expect(one.code == 0 && one.text.contains(city), "\(one.text)\(one.errors)")
        }
      }
    }

    @Test("The commands give a caller a source, and list an id that it already has")
    func adoption() async throws {
      try await LabCluster.shared { lab in
        let file = "\(lab.directory)/staff.ndjson"
        let staff = ["d1", "d2"].map { #"{"resourceType":"Practitioner","id":"\#($0)"}"# }
        try LabFiles.write(staff.joined(separator: "\n"), to: file)
        let table = "\(lab.directory)/ids.csv"
        #expect(try await lab.quartet("fhir", "import", "--id-table", file, file).code == 64)
        // The second run stores nothing, and must still list every resource.
        for _ in 1...2 { try await lab.does("fhir", "import", file, "--source", "staff", "--id-table", table) }
        let rows = LabFiles.text(of: table).split(separator: "\n").map { $0.split(separator: ",") }
        #expect(rows.map { $0[1] } == ["sent", "Practitioner/d1", "Practitioner/d2"])
        let exported = try await lab.quartet("fhir", "export", "--type", "Practitioner").text
        #expect(rows.dropFirst().allSatisfy { exported.contains($0[2].trimmingPrefix("Practitioner/")) })
        try LabFiles.write(staff[0], to: file)
        try await lab.does("fhir", "import", file, "--as", "anonymous")
        #expect(try await lab.quartet("fhir", "import", file, "--as", "b/service/feed").errors.contains("--as anonymous"))
        let adopted = try await lab.quartet("fhir", "adopt", "staff", "--as", "anonymous")
        #expect(adopted.code == 75 && adopted.text.contains("anonymous: 1. Unchanged: 0. Conflicts: 1."), "\(adopted.text)")
      }
    }

    /// Over HTTP to one node after the other, some by the command.
    private func put(_ resources: [Resource], _ lab: LabCluster) async throws {
      for (position, resource) in resources.enumerated() {
        if position % (Lab.isLong ? 5 : 20) == 4 {
          let file = "\(lab.directory)/resource.json"
          try LabFiles.write(resource.body, to: file)
          let put = try await lab.quartet("kv", "put", resource.key, "--file", file, "--keyspace", resource.keyspace)
          #expect(put.code == 0, "\(put.errors)")
        } else {
          let address = lab.nodes[position % lab.nodes.count].http
          _ = try await onThread {
            try RawHTTP(address).put(resource.keyspace, Array(resource.key.utf8), resource.body)
          }
        }
      }
    }

    private static func readBack(
      _ resources: [Resource], _ lab: LabCluster, _ node: LabCluster.Node
    ) async throws -> [String] {
      var differing = try await onThread { () -> [String] in
        let link = RawHTTP(node.http)
        return try resources.filter {
          try link.get($0.keyspace, Array($0.key.utf8)).value != $0.body
        }.map { "\($0.key) over HTTP of \(node.name)" }
      }
      for resource in resources {
        let reply = try await lab.client.keyspace(resource.keyspace)
          .get(Key(resource.key), options: ReadOptions(node: node.name))
        if reply.value?.value?.bytes != resource.body || reply.origin.node != node.name {
          differing.append("\(resource.key) natively of \(node.name)")
        }
      }
      return differing
    }

    /// The resources of the bundles at hand, spread over the nations; else some made here.
    private static func resources() -> [Resource] {
      let folder = FHIRSamples.folder ?? ""
      var found: [Resource] = []
      for name in ["synthea-r4-transaction-1.json", "eps-prescription-order-acute.json"] {
        guard let bundle = try? JSONValue(parsing: LabFiles.bytes(of: "\(folder)/\(name)")) else { continue }
        for (position, entry) in (bundle["entry"]?.array ?? []).enumerated() {
          guard let resource = entry["resource"], let type = resource["resourceType"]?.string else { continue }
          found.append(
            Resource(
              key: "\(prefix)/\(type)/\(resource["id"]?.string ?? "\(name)-\(position)")",
              keyspace: LabCluster.keyspaces[found.count % 4], body: resource.serialized()))
        }
      }
      guard found.isEmpty else { return found }
      print("FHIR: no samples in \(folder); some are made here")
      return (0..<40).map { number in
        let resource: JSONValue = [
          "resourceType": "Observation", "id": .string("made-\(number)"), "status": "final",
          "valueQuantity": ["value": .number(JSONNumber("1.00") ?? JSONNumber(1)), "unit": "µmol/L"],
          "note": .string(String(repeating: "Grüße, 好, \"quoted\" \\ and \n", count: number + 1)),
        ]
        return Resource(
          key: "\(prefix)/Observation/made-\(number)", keyspace: LabCluster.keyspaces[number % 4],
          body: resource.serialized())
      }
    }
  }
}
