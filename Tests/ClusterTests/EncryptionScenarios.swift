import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  @Suite("A supplier keeps the data, but cannot read it", .serialized)
  struct Encryption {
    @Test("No file of a node and no opened backup has a name, a number or a place", arguments: [true, false])
    func stolenDisks(encrypts: Bool) async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      let dev = try await DevProcess.start(
        "--encounters", "12", "--backup", "\(place)/backups", encrypts ? "--encrypt" : "--fresh")
      defer { dev.destroy() }
      let lines = try await dev.run("fhir", "export", "--type", "Patient").output.split(separator: 0x0A)
      let secrets = try lines.map { try JSONValue(parsing: Array($0)) }.flatMap { patient in
        [patient["name"]?[0]?["family"], patient["identifier"]?[0]?["value"], patient["address"]?[0]?["line"]?[0]]
          .compactMap { $0?.string }
      }
      try #require(secrets.count >= 24)
      #expect(try await dev.run("backup", "create").code == 0)
      let key = "\(dev.directory)/data/backup.key"
      #expect(try await dev.run("restore", "\(place)/backups", "--key", key, "--into", "\(place)/opened").code == 0)
      #expect(try await dev.run("kv", "get", "meta/index-keys").code == (encrypts ? 65 : 0))
      for folder in dev.nodes.map({ "\(dev.directory)/data/\($0.name)" }) + ["\(place)/opened"] {
        try LabFiles.write(secrets.joined(separator: "\n"), to: "\(place)/secrets")
        let isFound = (try? LabFiles.run("grep", "-rqaFf", "\(place)/secrets", folder)) != nil
        #expect(isFound != encrypts, "\(folder)")
      }
    }

    /// Writes a key file. Each data key is given as one hex digit, which is repeated to make the key.
    private func keyFile(_ data: String..., in place: String) throws -> (path: String, keys: IndexKeys) {
      func key(_ digit: String) -> JSONValue { .string(digit == "clear" ? digit : String(repeating: digit, count: 64)) }
      let names = Nation.allCases.map(\.description) + ["demographics"]
      let members =
        zip(names, "12345").map { JSONMember($0, key(String($1))) } + [JSONMember("data", .array(data.map(key)))]
      let (path, bytes) = ("\(place)/\(data.joined()).json", JSONValue.object(members).serialized())
      // Editors on Windows begin a file with a byte order mark.
      try LabFiles.write([0xEF, 0xBB, 0xBF] + bytes, to: path)
      return (path, try IndexKeys(file: bytes))
    }

    @Test("A store is switched and rotated under load while the command and a leader are killed, and then restored")
    func rotation() async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      try await LabCluster.with(LabCluster.Options.backingUp(to: place).onThreeNodes) { lab in
        let every = try keyFile("clear", "a", "b", in: place)
        let store = EncounterStore(lab.client, secrets: every.keys)
        let calls = Collected<ResourceID>()
        let desk = BackgroundLoad(pause: .milliseconds(10)) { _ in
          calls.add(try await store.openCall(at: EncounterLab.services[0]))
        }
        desk.grant(100)
        defer { desk.cancel() }
        _ = try await eventually("calls are opened") { calls.all.count >= 100 ? true : nil }
        desk.grant(30)
        try await lab.does("encounters", "encrypt", "--index-keys", keyFile("clear", "a", in: place).path)

        let both = try keyFile("a", "b", in: place)
        desk.grant(30)
        let command = try LabProcess(
          [try #require(Lab.binary), "encounters", "encrypt", "--index-keys", both.path], output: "\(place)/out",
          errors: "\(place)/out", environment: ["QUARTET_CLUSTER": lab.clusterFile])
        _ = try await eventually("the rotation has begun", every: .milliseconds(1)) {
          try await lab.client.keyspace("england").get("meta/index-keys").value?.value?.keyID
            == both.keys.data.newestKeyID ? true : nil
        }
        let leader = try await lab.someLeader(of: "england").node
        command.destroy()
        try await lab.kill(leader)
        try await lab.untilWriting()
        desk.grant(30)
        try await lab.does("encounters", "encrypt", "--index-keys", both.path)
        await desk.stop()
        try lab.start(leader)
        let newest = try keyFile("b", in: place)
        try await lab.does("encounters", "check", "--index-keys", newest.path)
        try await lab.does("kv", "put", "r/Patient/forged", "a ransom note", "--including-reserved")
        let forged = try await lab.quartet(words: ["kv", "get", "r/Patient/forged", "--index-keys", newest.path])
        #expect(forged.errors.contains("may be forged"))
        for words in [["range"], ["range", "--base64"], ["range", "--hex"], ["history"], ["get", "--json"]] {
          let shown = try await lab.quartet(words: ["kv"] + words + ["r/Patient/forged", "--index-keys", newest.path])
          let mark = words.contains("--json") ? "is_accepted" : "(not encrypted)"
          #expect(shown.text.ranges(of: mark).count == 1, "\(words)")
        }
        try await lab.does("kv", "delete", "r/Patient/forged", "--including-reserved")
        let opened = try await lab.does("kv", "range", "--index-keys", keyFile("clear", "a", in: place).path).split(
          separator: "\n")
        #expect(opened.count > 1_000 && opened.allSatisfy { $0.hasSuffix("\t(encrypted)") })
        try await restore(lab, store, for: calls.all[0], keys: every.path, in: place)
      }
    }

    private func restore(
      _ lab: LabCluster, _ store: EncounterStore<Keyspace>, for call: ResourceID, keys: String, in place: String
    ) async throws {
      let priority = try #require(Priority(.england, "C1"))
      let asking = RequestAmbulance(for: call, from: EncounterLab.ambulance, priority, at: R4.Location("by the weir"))
      let request = EncounterLab.request()
      let point = try await lab.client.keyspace("england").get("meta/index-keys").revision
      _ = try await store.settle(asking, as: request)
      try await lab.untilCaughtUp()
      try await lab.does("backup", "create")
      let words = ["restore", "\(place)/backups", "--key", "\(place)/backup.key", "--at", "england:\(point)", "--into"]
      #expect(try await lab.quartet(words: words + ["\(place)/none"]).errors.contains("give --index-keys"))
      let lacking = try await lab.quartet(
        words: words + ["\(place)/part", "--index-keys", keyFile("a", in: place).path])
      #expect(lacking.code == 75 && LabFiles.text(of: "\(place)/part/undone.csv").contains(request.id.hex))
      #expect(try await lab.quartet(words: words + ["\(place)/whole", "--index-keys", keys]).code == 0)
      #expect(lacking.text.contains("lacks the data key"))
      let verify = ["backup", "verify", "\(place)/backups", "--key", "\(place)/backup.key", "--index-keys"]
      let outdated = try await lab.quartet(words: verify + [keyFile("a", in: place).path])
      #expect(outdated.code == 1 && outdated.text.contains("lacks the data key"))
      let fitting = try await lab.quartet(words: verify + [keys, "--max-age", "1h"])
      #expect(fitting.code == 0 && fitting.text.contains("with every write before"), "\(fitting.text)")
      #expect(try await lab.quartet(words: verify + [keys, "--max-age", "1ms"]).code == 1)
      #expect(LabFiles.text(of: "\(place)/whole/undone.csv").contains("by the weir"))
      // Byte 63 is the state file's format version. Older releases refuse version 6.
      #expect(LabFiles.bytes(of: "\(place)/whole/restored-england.db")[63] == 7)

      let client = try await lab.refound(on: "\(place)/whole", holders: 3)
      defer { client.close() }
      let restored = EncounterStore(client, secrets: try keyFile("b", in: place).keys)
      #expect(
        await #expect(throws: EncounterError.self) { try await restored.settle(asking, as: request) }?.code == .undone)

      for nation in Nation.allCases {
        try await lab.does("kv", "compact", "newest", "--keyspace", "\(nation)")
        #expect(try await client.keyspace("\(nation)").history("meta/index-keys").value.items.count == 1)
      }
      try await lab.refuses(
        "encounters", "encrypt", "--index-keys", keyFile("b", "a", in: place).path, saying: "already retired")

      // The repository now holds two clusters. The new one needs the key b only for its earlier recovery points.
      try await lab.does("encounters", "encrypt", "--index-keys", keyFile("b", "c", in: place).path)
      try await lab.does("backup", "create")
      let rotated = try await lab.quartet(words: verify + [keyFile("c", in: place).path, "--max-age", "1h"]).text
      #expect(rotated.contains("lacks the retired data key") && rotated.contains("the former cluster"), "\(rotated)")
      #expect(try await lab.quartet(words: verify + [keyFile("a", "b", "c", in: place).path]).code == 0)
      #expect(try await lab.quartet(words: verify + [keyFile("b", in: place).path]).code == 1)
    }
  }
}
