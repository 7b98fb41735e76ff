import Glibc
import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Synchronization
import QuartetSynthetic
import Testing

@testable import QuartetCLI
@testable import QuartetImport

/// Resources of some encounters, one a line, and the same as a set, as a patient who calls twice stands there twice.
private func generated(_ count: Int, seed: UInt64 = 5) -> (lines: [String], once: [String]) {
  var source = SyntheticEncounters(seed: seed)
  let lines = (0..<count).flatMap { _ in source.next().resources.map { String(decoding: $0.body, as: UTF8.self) } }
  return (lines, Set(lines.map(plain)).sorted())
}

/// A line without the `meta` that an export sets.
private func plain(_ line: String) -> String { (try? JSONValue(parsing: line))?.withoutExportMeta.text() ?? line }

@Suite struct ImportTests {
  @Test("Generated tasks that wait are in their services' queues, in order, and nothing is wrong with them")
  func queues() async throws {
    let directory = try TemporaryDirectory()
    let shelf = Shelf()
    try await shelf.take(try directory.file("day.ndjson", generated(200).lines.joined(separator: "\n")))
    var waiting = 0
    for nation in Nation.allCases {
      let queue = try await shelf.store.dispatchQueue(of: #require(Service(nation, "Z\(nation.rawValue)7K2")))
      #expect(queue.map(\.rank) == queue.map(\.rank).sorted())
      waiting += queue.count
    }
    #expect(waiting > 10)
    #expect(try await shelf.store.check().faults.isEmpty)
  }

  @Test("What is imported comes out byte for byte but for its meta, and imported again it changes nothing")
  func roundTrip() async throws {
    let directory = try TemporaryDirectory()
    let (lines, once) = generated(80)
    let path = try directory.file("day.ndjson", lines.joined(separator: "\n") + "\n")
    let shelf = Shelf()
    let report = try await shelf.take(path)
    #expect(report.stored == lines.count)
    #expect(report.refused == 0)
    #expect(try await shelf.exported() == once)
    let rows = shelf.rows
    #expect(rows.allSatisfy { !$0.isEmpty })

    let again = try await shelf.take(path)
    #expect(again.stored == lines.count)
    // Under other names too: the content tells that it is there.
    try await shelf.take(try directory.file("copy.ndjson", "\n" + lines.reversed().joined(separator: "\n\n")))
    #expect(try await shelf.exported() == once)
    let resources = { (rows: [[KeyValue]]) in
      rows.map { $0.filter { $0.key.bytes.starts(with: Array("r/".utf8)) || $0.key.bytes.starts(with: Array("h/".utf8)) } }
    }
    #expect(resources(shelf.rows) == resources(rows))
    #expect(shelf.system.rows.isEmpty)
    #expect(try await shelf.store.check().faults.filter { !$0.isNote } == [])
  }

  @Test("A repeated import of recent calls gives the same warnings, and makes no new requests")
  func repeatedWarnings() async throws {
    let directory = try TemporaryDirectory()
    let lines = try generated(120).lines.map { line in
      guard try JSONValue(parsing: line)["resourceType"] == "Encounter" else { return line }
      let members = try #require(JSONValue(parsing: line).members)
      let open = [JSONMember("status", "in-progress"), JSONMember("period", ["start": "2026-01-20T08:00:00Z"])]
      return JSONValue.object(members.filter { !["serviceProvider", "status", "period"].contains($0.name) } + open).text()
    }
    let path = try directory.file("day.ndjson", lines.joined(separator: "\n"))
    let shelf = Shelf()
    let first = try await shelf.take(path)
    let rows = shelf.rows.map(\.count)
    let again = try await shelf.take(path)
    #expect(first.warnings >= 120 && again.warnings == first.warnings)
    #expect(shelf.rows.map(\.count) == rows)
  }

  @Test("What is wrong is named by line, path and reason, and everything else goes in")
  func badInput() async throws {
    let directory = try TemporaryDirectory()
    let good = generated(3).lines
    let text = [
      good[0], "{\"resourceType\":\"Patient\",", #"{"resourceType":"Encounter","id":"secret","class":{"code":"VR"}}"#, good[1],
      #"{"resourceType":"Patient","id":"secret2","birthDate":"31/12/1999"}"#, "", "[1]",
      #"{"resourceType":"Observation","id":"o1","status":"final","code":{"text":"secret"}}"#, good[2],
    ]
    let path = try directory.file("mixed.ndjson", text.joined(separator: "\n"))
    let shelf = Shelf()
    let report = try await shelf.take(path)
    #expect(report.stored == 4)
    #expect(report.refused == 4)
    let found = report.refusals.map { refusal in "\(refusal.place.line) \(refusal.issues[0].path)" }
    #expect(found == ["2 ", "3 Encounter.status", "5 Patient.birthDate", "7 "])
    #expect(report.refusals.flatMap(\.lines).allSatisfy { (line: String) in !line.contains("secret") && !line.contains("31/12") })
    #expect(try await shelf.exported() == (good[..<3] + [text[7]]).map(plain).sorted())
  }

  @Test("A byte order mark before the text does no harm", arguments: ["day.ndjson", "day", "one.json"])
  func byteOrderMark(name: String) async throws {
    let directory = try TemporaryDirectory()
    let (lines, once) = generated(2, seed: 15)
    let text = name == "one.json" ? lines[0] : lines.joined(separator: "\n")
    let shelf = Shelf()
    #expect(try await shelf.take(try directory.file(name, "\u{FEFF}" + text)).refused == 0)
    #expect(try await shelf.exported() == (name == "one.json" ? [plain(lines[0])] : once))
  }

  @Test("An import that was broken off goes on where it was, without a loss and without a duplicate", arguments: [3, 20, 90])
  func brokenOff(writes: Int) async throws {
    let directory = try TemporaryDirectory()
    let (lines, once) = generated(400, seed: 8)
    let path = try directory.file("day.ndjson", lines.joined(separator: "\n"))
    let shelf = Shelf()
    let count = Mutex(0)
    for nation in shelf.nations {
      nation.intercept { call in
        guard case .write = call else { return .normal }
        let number = count.withLock { count in
          count += 1
          return count
        }
        // The last one that has an effect is not heard of.
        return number < writes ? .normal : number == writes ? .answerLost : .refused
      }
    }
    var options = ImportOptions()
    options.inFlightMax = 4
    options.markInterval = .zero
    options.patience = .zero
    options.timeout = .seconds(3_600)
    await #expect(throws: ImportError.self) { try await shelf.take(path, options: options) }

    for nation in shelf.nations { nation.intercept(nil) }
    let rest = try await shelf.take(path)
    #expect(rest.stored + rest.storedBefore == lines.count)
    if writes > 80 { #expect(rest.storedBefore > 0) }
    #expect(try await shelf.exported() == once)
    #expect(try await shelf.store.check().faults.filter { !$0.isNote } == [])
    #expect(shelf.system.rows.isEmpty)
  }

  @Test("A file that was changed after its import was broken off is taken from its beginning")
  func changedMeanwhile() async throws {
    let directory = try TemporaryDirectory()
    // The first 64 KB, which name the source, stay.
    let (lines, _) = generated(400, seed: 9)
    let path = try directory.file("day.ndjson", lines.joined(separator: "\n"))
    let shelf = Shelf()
    let count = Mutex(0)
    shelf.nations[0].intercept { call in
      guard case .write = call else { return .normal }
      return count.withLock { count in
        count += 1
        return count <= 60 ? .normal : .refused
      }
    }
    var options = ImportOptions()
    options.inFlightMax = 1
    options.markInterval = .zero
    options.patience = .zero
    options.timeout = .seconds(3_600)
    await #expect(throws: ImportError.self) { try await shelf.take(path, options: options) }
    #expect(!shelf.system.rows.isEmpty)
    shelf.nations[0].intercept(nil)
    var changed = lines
    changed.swapAt(120, 121)
    _ = try directory.file("day.ndjson", changed.joined(separator: "\n"))
    let report = try await shelf.take(path)
    #expect(report.storedBefore == 0)
    #expect(report.stored == lines.count)
  }

  @Test("A broken-off import with --replace goes on without undoing what others have written meanwhile")
  func replacingBrokenOff() async throws {
    let directory = try TemporaryDirectory()
    let (lines, _) = generated(400, seed: 12)
    let path = try directory.file("day.ndjson", lines.joined(separator: "\n"))
    let shelf = Shelf()
    let count = Mutex(0)
    shelf.nations[0].intercept { call in
      guard case .write = call else { return .normal }
      return count.withLock { count in
        count += 1
        return count <= 58 ? .normal : .refused
      }
    }
    var options = ImportOptions()
    options.replaces = true
    options.inFlightMax = 1
    options.markInterval = .zero
    options.patience = .zero
    options.timeout = .seconds(3_600)
    await #expect(throws: ImportError.self) { try await shelf.take(path, options: options) }
    shelf.nations[0].intercept(nil)
    // The last resource that went in is behind the mark; somebody makes something newer of it.
    let isBody = { (row: KeyValue) in row.key.bytes.starts(with: Array("r/".utf8)) }
    let last = try #require(shelf.nations[0].rows.filter(isBody).max { $0.modRevision < $1.modRevision })
    var newer = try JSONValue(parsing: try #require(last.value?.bytes))
    newer.setMember("language", to: "cy")
    _ = try await shelf.store.perform(
      StoreResources(at: .england, [newer], replaces: true),
      as: Request(
        by: Agent(user: "another", role: "", organisation: "", software: "tests 1"),
        at: try #require(Instant("2026-01-10T12:00:00Z")), deadline: .seconds(3_600)))

    let rest = try await shelf.take(path, options: options)
    #expect(rest.storedBefore > 0)
    #expect(rest.stored + rest.storedBefore == lines.count)
    #expect(try await shelf.exported().contains(newer.withoutExportMeta.text()))
  }

  @Test("Of two that differ under one name the first that is read is stored, whichever batch is the faster")
  func oneNameTwice() async throws {
    let directory = try TemporaryDirectory()
    func observation(_ text: String) -> String {
      #"{"resourceType":"Observation","id":"o","status":"final","code":{"text":"\#(text)"}}"#
    }
    let (lines, once) = generated(30, seed: 13)
    let path = try directory.file(
      "twice.ndjson", ([observation("first")] + lines + [observation("second")] + lines).joined(separator: "\n"))
    let shelf = Shelf()
    let writes = Mutex(0)
    // The first write is the slowest by far.
    shelf.nations[0].intercept { call in
      guard case .write = call else { return .normal }
      let number = writes.withLock { writes in
        writes += 1
        return writes
      }
      if number == 1 { for _ in 0..<200_000 where writes.withLock({ $0 < 14 }) { await Swift.Task.yield() } }
      return .normal
    }
    var options = ImportOptions()
    options.nation = .england
    options.timeout = .seconds(3_600)
    let report = try await shelf.take(path, options: options)
    #expect(report.refusals.map(\.place.line) == [lines.count + 2])
    #expect(try await shelf.exported() == ([observation("first")] + once).sorted())
  }

  @Test(
    "Input is told apart by how it begins, and one bad line is refused alone",
    arguments: [
      ("{\"resourceType\":\"Patient\",\n", 1), ("{\"resourceType\":\"Patient\",\"contained\":[{}\n", 1),
      ("{\"a\":\"no end\n", 1), ("}\n", 1), ("\n\n", 0), ("nonsense\n", 1),
    ])
  func firstLine(text: String, refused: Int) async throws {
    let directory = try TemporaryDirectory()
    let (lines, once) = generated(2, seed: 14)
    let path = try directory.file("input", text + lines.joined(separator: "\n"))
    let shelf = Shelf()
    let report = try await shelf.take(path)
    #expect(report.refused == refused)
    #expect(try await shelf.exported() == once)
  }

  @Test("A resource over several lines is one, however its members are laid out")
  func layouts() async throws {
    let directory = try TemporaryDirectory()
    let texts = [
      "{\n\"resourceType\":\"Basic\",\"id\":\"b1\",\"code\":{\"text\":\"x\"}}\n",
      "{\"resourceType\":\"Basic\",\"id\":\"b2\",\"contained\":[\n{\"resourceType\":\"Basic\",\"id\":\"c\",\"code\":{\"text\":\"x\"}}\n],"
        + "\"code\":{\"text\":\"x\"}}",
      "{\"resourceType\":\"Basic\",\"id\":\"b3\",\"code\":\n{\"text\":\"x\"}}",
    ]
    let shelf = Shelf()
    var options = ImportOptions()
    options.nation = .england
    for text in texts {
      let report = try await shelf.take(try directory.file("input", text), options: options)
      #expect(report.stored == 1)
      #expect(report.refused == 0)
    }
  }

  @Test("Entries before a fault of a bundle go in, and the fault is named")
  func brokenBundle() async throws {
    let directory = try TemporaryDirectory()
    func entry(_ id: String) -> String {
      #"{"resource":{"resourceType":"Basic","id":"\#(id)","code":{"text":"x"}}}"#
    }
    let text = """
      {"resourceType":"Bundle","type":"collection","entry":[
      \(entry("b1")),
      \(entry("b2")),
      5,
      \(entry("b3"))]}
      """
    let shelf = Shelf()
    var options = ImportOptions()
    options.nation = .england
    let report = try await shelf.take(try directory.file("bundle.json", text), options: options)
    #expect(report.stored == 2)
    #expect(report.refusals.map { "\($0.place.line) \($0.issues[0].reason)" } == ["4 an entry is not a JSON object"])
  }

  @Test("A file to be written keeps what it held until the new content is whole")
  func outputFile() throws {
    let directory = try TemporaryDirectory()
    let path = try directory.file("out", "before")
    func content() throws -> String { String(decoding: try LocalFiles.contents(of: path), as: UTF8.self) }
    do {
      let broken = try OutputFile(path)
      try broken.write([UInt8](repeating: 0x61, count: 1 << 20))
      #expect(try content() == "before")
    }
    #expect(try content() == "before")
    #expect(try LocalFiles.names(in: directory.path) == ["out"])
    let whole = try OutputFile(path)
    try whole.write(Array("after".utf8))
    try whole.finish()
    #expect(try content() == "after")
    #expect(try LocalFiles.names(in: directory.path) == ["out"])
  }

  @Test("A resource with another content is refused, and with --replace becomes the next version")
  func replacing() async throws {
    let directory = try TemporaryDirectory()
    func patient(_ city: String) -> String {
      #"{"resourceType":"Patient","id":"p1","active":true,"address":[{"city":"\#(city)"}],"multipleBirthInteger":2}"#
    }
    let shelf = Shelf()
    var options = ImportOptions()
    options.nation = .scotland
    try await shelf.take(try directory.file("a.json", patient("Ayr")), options: options)
    let other = try directory.file("b.json", patient("Perth"))
    let refused = try await shelf.take(other, options: options)
    #expect(refused.refusals.map { $0.issues[0].code } == ["duplicate"])
    #expect(try await shelf.exported() == [patient("Ayr")])
    options.replaces = true
    #expect(try await shelf.take(other, options: options).stored == 1)
    #expect(try await shelf.exported() == [patient("Perth")])
    let id = try #require(ResourceID("p1"))
    #expect(try await shelf.store.history("Patient", id).map(\.version) == [2, 1])
  }

  @Test("A document's entries go in like those of any bundle")
  func documentBundle() async throws {
    let directory = try TemporaryDirectory()
    let text = #"""
      {"resourceType":"Bundle","type":"document","timestamp":"2026-01-10T09:00:00Z","entry":[
      {"resource":{"resourceType":"Basic","id":"b1","code":{"text":"x"}}},
      {"resource":{"resourceType":"Basic","id":"b2","code":{"text":"x"}}}]}
      """#
    let shelf = Shelf()
    let report = try await shelf.take(try directory.file("document.json", text))
    #expect((report.stored, report.refused) == (2, 0))
  }

  @Test("Entries of a bundle that name each other by urn:uuid: are linked where they are stored")
  func bundle() async throws {
    let directory = try TemporaryDirectory()
    let urn = "urn:uuid:0a6ff3b1-55f8-4a2c-9c57-3a4dd4b7e3f0"
    let text = #"""
      {"resourceType": "Bundle", "type": "transaction", "entry": [
       {"fullUrl": "\#(urn)", "resource": {"resourceType": "Patient", "active": true,
         "identifier": [{"system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765919"}]},
        "request": {"method": "POST", "url": "Patient"}},
       {"resource": {"resourceType": "Observation", "status": "final", "code": {"text": "x"}, "valueQuantity": {"value": 1.50},
         "subject": {"reference": "\#(urn)"}}, "request": {"method": "POST", "url": "Observation"}},
       {"request": {"method": "DELETE", "url": "Patient/1"}, "resource": {"resourceType": "Patient"}}
      ]}
      """#
    let path = try directory.file("bundle.json", text)
    let shelf = Shelf()
    let report = try await shelf.take(path)
    #expect(report.stored == 2)
    #expect(report.refusals.map { "\($0.place.line) \($0.place.entry)" } == ["7 entry[2]"])
    let lines = try await shelf.exported()
    #expect(lines.count == 2)
    let observation = try #require(lines.first { $0.contains("Observation") })
    #expect(observation.contains(#""reference":"Patient/0a6ff3b1-55f8-4a2c-9c57-3a4dd4b7e3f0""#))
    #expect(observation.contains("1.50"))
    try await shelf.take(path)
    #expect(try await shelf.exported() == lines)
  }

  @Test("An export keeps each resource's nation, and replaces neither a later version nor, without its times, a dated one")
  func datedExport() async throws {
    let (directory, shelf, other) = (try TemporaryDirectory(), Shelf(), Shelf())
    func file(_ gender: String, _ meta: String = "") throws -> String {
      try directory.file("\(gender).json", #"{"resourceType":"Patient","id":"w-17",\#(meta)"gender":"\#(gender)"}"#)
    }
    func codes(_ path: String, into target: Shelf) async throws -> [String] {
      var options = ImportOptions()
      options.replaces = true
      let report = try await target.take(path, options: options)
      return (report.refusals + report.warned).flatMap(\.issues).map(\.code)
    }
    var welsh = ImportOptions()
    welsh.nation = .wales
    try await shelf.take(file("male", #""meta":{"lastUpdated":"2025-01-01T00:00:00Z"},"#), options: welsh)
    let older = try directory.file("all.ndjson", await shelf.export().joined(separator: "\n"))
    #expect(try await codes(older, into: other) == [])
    let copy = try await other.export()
    #expect(try await shelf.export() == copy && copy[0].contains(#""code":"wales""#))
    #expect(try await codes(file("other"), into: shelf) == ["duplicate"])
    #expect(try await codes(file("female", #""meta":{"lastUpdated":"2025-02-01T00:00:00Z"},"#), into: shelf) == [])
    #expect(try await codes(older, into: shelf) == ["older-version"])
  }

  @Test("Bundles of generated encounters hold what the lines hold")
  func generatedBundles() async throws {
    let directory = try TemporaryDirectory()
    let lines = "\(directory.path)/lines.ndjson"
    let bundles = "\(directory.path)/bundles.ndjson"
    #expect(try await run("generate", "--encounters", "30", "--seed", "3", "--out", lines).exit == .ok)
    #expect(
      try await run("generate", "--encounters", "30", "--seed", "3", "--format", "bundles", "--out", bundles).exit == .ok)
    let (one, other) = (Shelf(), Shelf())
    try await one.take(lines)
    try await other.take(bundles)
    let parsed = { (texts: [String]) in try texts.map { try JSONValue(parsing: Array($0.utf8)) } }
    #expect(try await parsed(one.exported()).count == 180)
    #expect(
      try await Set(parsed(one.exported()).map { $0["id"]?.string })
        == Set(parsed(other.exported()).map { $0["id"]?.string }))
  }

  @Test(
    "Files as suppliers send them: what is valid comes out with nothing lost, what is not is refused", .enabled(if: FHIRSamples.areHere, "there is no folder of FHIR samples"),
    arguments: FHIRSamples.names)
  func samples(name: String) async throws {
    let shelf = Shelf()
    let path = try #require(FHIRSamples.folder) + "/" + name
    let report = try await shelf.take(path)
    let json = try JSONValue(parsing: LocalFiles.contents(of: path))
    guard FHIRSamples.isValid(name) else {
      #expect(report.refused > 0)
      return
    }
    #expect(report.refused == 0)
    let resources = json["resourceType"] == "Bundle"
      ? (json["entry"]?.array ?? []).compactMap { $0["resource"] } : [json]
    let stored = try await shelf.exported().map { try JSONValue(parsing: Array($0.utf8)) }
    // Of what stands there twice alike one is stored.
    #expect(stored.count == Set(resources.map { $0.text() }).count)
    // References to entries of the bundle are changed; with these written alike, everything is as it was.
    let before = Set(resources.map { FHIRSamples.withoutLinks($0.withoutExportMeta).text() })
    #expect(Set(stored.map { FHIRSamples.withoutLinks(FHIRSamples.withoutService($0)).text() }) == before)
  }
}

extension FHIRSamples {
  /// What the collection's own list says.
  static func isValid(_ name: String) -> Bool {
    let broken = [
      "bars-appointment-patch", "bars-capabilitystatement", "bars-healthcareservice-searchset",
      "bars-message-booking-response", "bars-servicerequest-patch", "bars-servicerequest-put", "bars-servicerequest-read",
    ]
    return !name.contains("stu3") && !broken.contains { name == $0 + ".json" }
  }

  /// The store adds to a slot the healthcare service that its schedule names.
  static func withoutService(_ resource: JSONValue) -> JSONValue {
    guard resource["resourceType"] == "Slot", let added = resource["extension"]?.array, added.count == 1,
      added[0]["valueIdentifier"]?["system"] == "https://quartet.example/Id/healthcare-service"
    else { return resource }
    return .object((resource.members ?? []).filter { $0.name != "extension" })
  }

  static func withoutLinks(_ value: JSONValue) -> JSONValue {
    switch value {
    case .array(let elements): .array(elements.map(withoutLinks))
    case .object(let members):
      .object(
        members.map { member in
          let isLink = ["reference", "url", "valueUri", "valueUrl", "valueCanonical"].contains(member.name)
          return JSONMember(member.name, isLink && member.value.string != nil ? "…" : withoutLinks(member.value))
        }.filter { $0.name != "id" })
    case .null, .bool, .number, .string: value
    }
  }
}
