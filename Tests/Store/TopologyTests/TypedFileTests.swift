import QuartetBase
import QuartetTopology
import Testing

@Suite("Settings as people type and save them") struct TypedFileTests {
  private static let own = "name = \"wales-1\"\nnation = \"wales\"\nsupplier = \"A\"\n"
  private static let plain = "# Café\n\(own)data = \"/srv/tŷ\"\n\n[storage]\nreserve = 1MiB\n"

  private static func table(_ name: String, host: String) -> String {
    "[[node]]\nname = '\(name)'\nnation = 'wales'\nsupplier = 'A'\n"
      + "client = '\(host):1'\npeer = '\(host):2'\nhttp = '\(host):3'\n"
  }

  private func problems(_ bytes: [UInt8]) -> String {
    #expect(throws: SettingsError.self) { try NodeConfiguration(parsing: bytes) }?.description ?? ""
  }

  private func problems(_ text: String) -> String { problems(Array(text.utf8)) }

  @Test("A topology's lists of names take any separator, and no name that ssh could take for an option")
  func deployment() throws {
    let node = Self.table("wales-1", host: "127.0.0.1") + "backups = '/mnt/b'\n"
    let file = try TopologyFile(
      parsing: "administrators = ' On-Call ;deputy, '\nservers = 'a.example b.example'\n" + node)
    #expect(file.deployment.administrators == ["on-call", "deputy"] && file.deployment.servers.count == 2)
    #expect(Array(file.deployment.backups.values) == ["/mnt/b"] && file.deployment.monitor == nil)
    for line in ["servers = '-oProxy'", "servers = 'a, a'", "monitor = 'a, b'", "administrators = '../x'"] {
      #expect(throws: SettingsError.self) { try TopologyFile(parsing: line + "\n" + node) }
    }
  }

  @Test("Every setting takes a nation as people type it", arguments: ["Northern Ireland", "NORTHERN_IRELAND"])
  func nations(name: String) throws {
    let node = Self.table("a", host: "127.0.0.1").replacing("wales", with: name)
    let topology = try TopologyFile(parsing: "etcd-keyspace = '\(name)'\nruled-at-home = '\(name)'\n\(node)")
    #expect(topology.etcdKeyspace == .northernIreland && topology.homeRules == [HomeRule(.northernIreland)])
    func configuration(_ nation: String) throws -> NodeConfiguration {
      try NodeConfiguration(
        parsing: "name = 'a'\nnation = '\(nation)'\nsupplier = 'A'\ndata = '/srv'\n"
          + "[raft]\nsystem-leader = '\(nation)'\n[service]\netcd-keyspace = '\(nation)'\n")
    }
    #expect(try configuration(name) == configuration("northern-ireland"))
    #expect(throws: SettingsError.self) { try configuration("Ireland") }
  }

  @Test(
    "UTF-8 is read and other encodings are refused, with and without a byte order mark", arguments: ["", "\u{FEFF}"])
  func encodings(mark: String) throws {
    func both<Unit: FixedWidthInteger>(_ units: [Unit]) -> [[UInt8]] {
      [units.map(\.littleEndian), units.map(\.bigEndian)].map { $0.withUnsafeBytes { Array($0) } }
    }
    let text = mark + Self.plain
    #expect(try NodeConfiguration(parsing: Array(text.utf8)) == NodeConfiguration(parsing: Self.plain))
    for bytes in both(Array(text.utf16)) + both(text.unicodeScalars.map(\.value)) {
      #expect(problems(bytes).contains("save the file as UTF-8"))
    }
  }

  @Test(
    "Other line ends, blanks and quotes give the same settings",
    arguments: [
      ("\n", "\r"), ("\n", "\r\n"), ("\n", "\u{2028}"), (" = ", "\u{A0}=\u{A0}"), ("\n", "\u{200B}\n\u{3000}"),
      ("\"", "'"), ("1MiB", "\"1MiB\""), ("1MiB", "1 MiB # or more"), ("[storage]", "[ storage ]"),
    ])
  func spellings(plain: String, other: String) throws {
    #expect(
      try NodeConfiguration(parsing: Self.plain.replacing(plain, with: other)) == NodeConfiguration(parsing: Self.plain)
    )
  }

  @Test(
    "What cannot be read is named with its line, whatever the line ends",
    arguments: [
      ("\"wales\"", "“wales”", "line 3: the value of 'nation' has a curly quote (U+201C)"),
      ("\"wales\"", "\"wales”", "line 3: the line has a curly quote (U+201D)"),
      ("wales-1", "wales–1", "line 2: the value of 'name' has a typographic dash (U+2013)"),
      ("\"A\"", "\"A\u{A0}\"", "line 4: the value of 'supplier' has a no-break space (U+00A0)"),
      ("\"wales\"", "wales", "put the value in double quotes, such as `nation = \"england\"`"),
      ("1MiB", "64MB", "did you mean 64MiB?"), ("1MiB", "\"2g\"", "did you mean 2GiB?"),
      ("1MiB", "1.5GiB", "a whole number with B, KiB"), ("1MiB", "99999999999999TiB", "line 8: 'reserve' takes a size"),
      ("1MiB", "1MiB\n[raft]\nelection-min = 300", "with ms, s, m, h, d, w, mo or y, such as `election-min = 300ms`"),
      ("1MiB", "1MiB\n[raft]\nelection-min = \"30ms\"", "line 10: election-min is under three heartbeats"),
      ("[storage]\n", "storage.", "write `reserve = …` below the line [storage]"),
      ("1MiB", "1MiB\n[listen]\npeer = '10.0.0.1:1'", "line 10: the peer address is not on loopback"),
      ("1MiB", "1MiB\n[listen]\npeer = 'a.test:0'", "line 10: the value of 'peer' is not allowed"),
    ])
  func causes(right: String, wrong: String, told: String) {
    for end in ["\n", "\r", "\r\n"] {
      #expect(problems(Self.plain.replacing(right, with: wrong).replacing("\n", with: end)).contains(told))
    }
  }

  @Test("A path in another encoding is refused, not changed")
  func latin1() {
    #expect(problems(Array("\(Self.own)data = \"/caf".utf8) + [0xE9, 0x22]).contains("not UTF-8"))
  }

  @Test(
    "A path that only a shell would understand is refused in every setting",
    arguments: ["~/q", "~quartet", "$STATE_DIRECTORY/q", "/srv/${USER}", "$(pwd)/q", "%S/q", " /srv", "/srv\u{A0}"])
  func paths(path: String) {
    let tls = "[tls]\nroot = '\(path)'\ncertificate = '\(path)'\nkey = '\(path)'\n"
    let told = problems("\(Self.own)data = '\(path)'\n\(tls)[storage]\nfault-file = '\(path)'")
    #expect(told.split(separator: "\n").map { $0.prefix { $0 != ":" } } == [4, 6, 7, 8, 10].map { "line \($0)" })
    #expect(throws: SettingsError.self) {
      try TopologyFile(parsing: "data = '\(path)'\n" + Self.table("a", host: "a.test"))
    }
  }

  @Test(
    "A fault in a [[node]] table is told with a line of that table",
    arguments: [
      ("b", "10.0.0.256", 16), ("b", "10.0.1", 16), ("b", "[1:2]", 16), ("b", "b..test", 16), ("b", "A.test", 12),
      ("a", "b.test", 12),
    ])
  func nodeTables(name: String, host: String, line: Int) {
    let tables = Self.table("a", host: "a.test") + Self.table(name, host: host)
    #expect(problems("\(Self.own)data = 'd'\n\(tables)").hasPrefix("line \(line): "))
    let error = #expect(throws: SettingsError.self) { try TopologyFile(parsing: "\n\n\n\n" + tables) }
    #expect(error?.problems.first?.line == line)
  }

  @Test("Others are told the host name of a node's own table, also if it listens at an IP address")
  func advertisedName() throws {
    let text = "\(Self.own)data = 'd'\n" + Self.table("wales-1", host: "wales-1.test")
    #expect(try NodeConfiguration(parsing: text).advertised.peerAddress == "wales-1.test:2")
  }
}
