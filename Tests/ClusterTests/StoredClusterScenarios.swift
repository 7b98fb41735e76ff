import QuartetBase
import QuartetJSON
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  /// Each folder of `Stored` holds what five nodes of one release wrote, and the rows that this release read there.
  @Suite("The clusters that releases stored", .serialized)
  struct StoredClusters {
    private static let releases = LabFiles.names(in: StoredBeforeTests.folder).sorted()

    private static func releases(with fixture: String) -> [String] {
      releases.filter { LabFiles.names(in: "\(StoredBeforeTests.folder)/\($0)").contains("\(fixture).tar.xz") }
    }

    @Test("The version before this one is among them")
    func complete() throws {
      let minor = try #require(Int(Versions.program.split(separator: ".")[1]))
      for (fixture, first) in [("killed", 1), ("backups", 3), ("archived", 5)] {
        #expect(Set(Self.releases(with: fixture)).isSuperset(of: (first..<minor).map { "0.\($0).0" }), "\(fixture)")
      }
    }

    @Test("A killed cluster has all its rows, and raises itself to today's level", arguments: releases(with: "killed"))
    func killed(release: String) async throws {
      try await open("killed", of: release) { dev in
        try await expectRows(of: "killed", in: dev)
        _ = try await eventually("every keyspace is in an era") { () -> Bool? in
          let keyspaces = try JSONValue(parsing: try await dev.run("cluster", "status", "--json").output)["keyspaces"]
          let terms = (keyspaces?.array ?? []).compactMap { $0["term"]?.uint64 }
          return terms.count == 5 && terms.allSatisfy { $0 >> 32 > 0 } ? true : nil
        }
        #expect(try await json(dev, "cluster", "upgrade")["feature_level"] == .integer(Versions.featureLevel))
        #expect(try await dev.run("kv", "put", "now", "here", "--keyspace", "wales").code == 0)
        #expect(try await time(of: "now", in: dev) != nil)
        // An entry keeps the rules of its own level, whichever program applies it. At level 1, rows have no time.
        if release == "0.8.0-level-1" { #expect(try await time(of: "later/19", in: dev) == nil) }
        try await expectSuccess(dev, "cluster", "verify")
      }
    }

    @Test("A stopped cluster of the first release has all its rows")
    func stopped() async throws {
      try await open("stopped", of: "0.1.0") { try await expectRows(of: "stopped", in: $0) }
    }

    @Test("Backups restore all their rows", arguments: releases(with: "backups"))
    func backups(release: String) async throws {
      try await open("backups", of: release) { try await expectRows(of: "backups", in: $0) }
    }

    @Test("Archived calls come back as they were", arguments: releases(with: "archived"))
    func archived(release: String) async throws {
      try await open("archived", of: release) { dev in
        let expected = try JSONValue(parsing: LabFiles.bytes(of: "\(dev.directory)/expected.json"))
        let key = "\(dev.directory)/archive.key"
        try await expectSuccess(dev, "archive", "verify", "\(dev.directory)/a", "--key", key)
        for call in try #require(expected["calls"]?.array).compactMap(\.string) {
          try await expectSuccess(dev, "archive", "recall", "\(dev.directory)/b", "--encounter", call, "--key", key)
        }
        let exported = try await dev.run("fhir", "export").text.split(separator: "\n").map(String.init)
        let before = try #require(expected["exported"]?.array).compactMap(\.string)
        let now = try exported.map { try JSONValue(parsing: $0) }
        #expect(now.count == before.count && !before.isEmpty)
        for resource in try before.map({ try JSONValue(parsing: $0) }) {
          #expect(now.contains { $0.includes(resource) }, "\(resource["id"]?.string ?? "")")
        }
      }
    }

    private func open(_ fixture: String, of release: String, _ body: (DevProcess) async throws -> Void) async throws {
      let directory = try LabFiles.temporaryDirectory()
      for name in [fixture, "expected"] {
        try LabFiles.run("tar", "-xJf", "\(StoredBeforeTests.folder)/\(release)/\(name).tar.xz", "-C", directory)
      }
      var words = ["--encounters", "0"]
      if fixture == "backups" {
        let binary = try #require(Lab.binary)
        try LabFiles.run("sh", "-c", "cd \(directory) && \(binary) restore backups --key backup.key --into restored")
        words += ["--restored", "\(directory)/restored"]
      }
      let dev = try await DevProcess.start(words, in: directory, port: LabCluster.storedBasePort)
      defer { dev.destroy() }
      try await body(dev)
      // The next cluster needs the same ports, so wait until every process of this one has ended.
      try await expectSuccess(dev, "dev", "stop")
      _ = try await dev.process.end()
    }

    /// `ranges.json` lists, for each fixture, a keyspace, a prefix and the file with the rows under that prefix.
    private func expectRows(of fixture: String, in dev: DevProcess) async throws {
      let ranges = try JSONValue(parsing: LabFiles.bytes(of: "\(dev.directory)/ranges.json"))[fixture]?.array ?? []
      try #require(!ranges.isEmpty)
      for range in ranges {
        let words = try #require(range.array).compactMap(\.string)
        let expected = try JSONValue(parsing: LabFiles.bytes(of: "\(dev.directory)/expected/\(words[2])"))
        let found = try await json(dev, "kv", "range", words[1], "--prefix", "--keyspace", words[0])
        let isSame = found["rows"] != nil && found["rows"] == expected["rows"]
        #expect(isSame, "\(words)")
      }
    }

    private func time(of key: String, in dev: DevProcess) async throws -> String? {
      let rows = try await json(dev, "kv", "history", key, "--keyspace", "wales")["rows"]?.array
      return try #require(rows?.first)["time"]?.string
    }

    private func json(_ dev: DevProcess, _ words: String...) async throws -> JSONValue {
      let result = try await dev.run(words: words + ["--json", "--timeout", "3m"])
      try #require(result.code == 0, "\(words): \(result.errors)")
      return try JSONValue(parsing: result.output)
    }

    private func expectSuccess(_ dev: DevProcess, _ words: String...) async throws {
      let result = try await dev.run(words: words)
      #expect(result.code == 0, "\(words): \(result.text) \(result.errors)")
    }
  }
}

extension JSONValue {
  /// True if this value has every field and element of `other`. It may have more.
  fileprivate func includes(_ other: JSONValue) -> Bool {
    if let members = other.members { return members.allSatisfy { self[$0.name]?.includes($0.value) == true } }
    guard let elements = other.array, let own = array else { return self == other }
    return elements.allSatisfy { element in own.contains { $0.includes(element) } }
  }
}
