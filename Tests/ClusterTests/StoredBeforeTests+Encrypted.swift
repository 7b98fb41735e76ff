import QuartetEncounters
import QuartetJSON
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension StoredBeforeTests {
  /// `Stored/make` wrote each fixture with its release, along with that release's answers to some commands.
  @Test(
    "A release's encrypted data gives the same answers: as it was killed, and restored from its files or its backups",
    .hangLimit, arguments: ["0.7.0", "0.8.0"], [nil, "--from-node killed", "backups --key backup.key"])
  func encrypted(release: String, restoredFrom sources: String?) async throws {
    let binary = try #require(Lab.binary)
    let directory = try TemporaryDirectory()
    func shell(_ script: String) async throws -> [UInt8] {
      let name = "\(directory.path)/\(UInt64.random(in: 0...UInt64.max))"
      let words = ["sh", "-ec", "cd \(directory.path); \(script)"]
      let process = try LabProcess(words, output: name + ".out", errors: name + ".err")
      defer { process.destroy() }
      try #require(try await process.end() == 0, "\(script): \(LabFiles.text(of: name + ".err"))")
      return LabFiles.bytes(of: name + ".out")
    }
    /// Leaves out the version, time and home, which those releases did not export.
    func resources(_ export: String) throws -> [String] {
      try export.split(separator: "\n").map { try JSONValue(parsing: String($0)).withoutExportMeta.text() }.sorted()
    }
    _ = try await shell("tar -xzf \(Self.folder)/\(release)/encrypted.tar.gz")
    _ = try await shell(sources.map { "\(binary) restore \($0) --into data" } ?? "mv killed data")
    let answers = try JSONValue(parsing: LabFiles.bytes(of: directory.path + "/answers.json")).array ?? []
    try #require(!answers.isEmpty)
    try await Self.run(in: directory.path, settings: "") { client, address in
      let quartet = "QUARTET_INDEX_KEYS=index-keys.json \(binary) --cluster \(address) --timeout 3m"
      for answer in answers {
        let command = try #require(answer["command"]?.string)
        let text = String(decoding: try await shell("\(quartet) \(command)"), as: UTF8.self)
        let stored = try #require(answer["output"]?.string)
        let isSame = command.hasPrefix("fhir export") ? try resources(text) == resources(stored) : text == stored
        #expect(isSame, "\(command)")
      }
      _ = try await shell("\(quartet) encounters check && \(quartet) encounter open --service wales/7A1AU")
    }
  }
}
