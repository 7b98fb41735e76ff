import Glibc
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

/// A fixture with one patient's ended call, on a cluster with TLS and backups. Its methods are the archiving test's
/// steps.
private struct ArchivedCall {
  private static let name = "Zqerasable"
  private static let otherName = "Zqremaining"

  let lab: LabCluster
  /// The directory for the backups, the archive and their keys.
  let place: String
  private var other = ""
  private var asArchivist = ""
  private var (patient, call, allergy, prescription) = ("", "", "", "")
  private var (export, history, accesses) = ("", "", [JSONValue]())
  private var beforeArchiving = Revision.zero

  private var bothCopies: String { "\(place)/a \(place)/b --key \(place)/archive.key" }
  private var oneCopy: String { "\(place)/b --key \(place)/archive.key" }

  init(_ lab: LabCluster, place: String) async throws {
    self.lab = lab
    self.place = place
    asArchivist = try certificate(of: "archivist")
    try await lab.untilCaughtUp()
    try await run("grant health/person/operator administrator a/service/desk records a/service/serve serve")
    // Adapt the manual's commands, because the test cluster's suppliers have different names.
    let role = try Self.manual("role set archivist").replacing("grant care/", with: "grant a/")
    try await shell("mkdir a b\n" + Self.manual("openssl genpkey") + role)
  }

  // MARK: Steps

  mutating func take() async throws {
    let desk = try certificate(of: "desk")
    for (number, name) in [("9434765870", Self.otherName), ("9434765919", Self.name)] {
      try LabFiles.write(Sample.patient(number, family: name).serialized(), to: "\(place)/patient.json")
      other = patient
      patient = try await id(json("patient register --nation england --patient-file \(place)/patient.json")["patient"])
    }
    call = try await id(json("encounter open --service england/X26 --patient \(patient) \(desk)")["encounter"])
    allergy = try await id(json("allergy record \(patient) --display bees --encounter \(call) \(desk)")["allergy"])
    let task = try await id(
      json("encounter dispatch \(call) --service england/RX6 --priority C3 --to bandstand \(desk)")["task"])
    let moved = try await id(json("dispatch mutual-aid \(task) --to-service wales/RT4 --reason nearer")["task"])
    try await run("encounter allocate \(moved) --unit A1")
    for status in ["on-scene", "clear"] { try await run("dispatch unit \(moved) --unit A1 --status \(status)") }
    let soon = try #require(Instant(milliseconds: (Int64(time(nil)) + 3_600) * 1_000))
    let slots = try await json(
      "appointment publish --nation england --dos-service 2000001 --name care --from \(soon) --slots 2")
    let booking = try await json("encounter book \(id(slots["slots"]?[0])) --encounter \(call) \(desk)")
    try await run("appointment arrived \(id(booking["appointment"]))")
    let issued = try await json(
      "encounter prescribe \(call) --medicine 39113611000001102 --dosage daily --pharmacy FH123 --organisation X26")
    prescription = try #require(issued["number"]?.string)
    try await run("prescription dispense \(id(issued["items"]?[0])) --pharmacy FH123")
    try await run("encounter close \(call) --outcome 19712007 --tell W97003 \(desk)")
    for waiting in try await json("outbox list --nation england")["messages"]?.array ?? [] {
      try await run("outbox claim \(id(waiting["message"]))")
      try await run("outbox acknowledge \(id(waiting["message"])) --lease 1")
    }
    (export, history, accesses) = try await record()
    #expect(export.contains("MedicationDispense"))
    #expect(Set(accesses.map { $0["certificate"]?.string }) == ["a/service/desk", "health/person/operator"])
  }

  mutating func age() async throws {
    try await lab.kill(lab.nodes.map(\.name))
    lab.setEnvironment(["QUARTET_CLOCK_AHEAD": "\(8 * 86_400)"])
    try lab.startAll()
    try await lab.untilServing()
    try await run("backup create")
    beforeArchiving = try await lab.client.keyspace("england").put("mark", "x").revision
  }

  func archive() async throws {
    try await compact()
    let report = try await json("archive run \(bothCopies) --after 7d --yes \(asArchivist)")
    try #require(report["calls"]?.int64 == 1, "\(report.text(.compact))")
    #expect(try await json("archive verify \(oneCopy) \(asArchivist)")["calls"]?.int64 == 1)
    try await run("encounters check")
    // Compact first, or the key history would still show who wrote the archived rows.
    try await compact()
    let left = try await record(exit: 75)
    #expect(!left.export.contains("MedicationDispense") && left.export.contains(allergy))
    #expect(left.history != history && !accesses.allSatisfy(left.accesses.contains))
  }

  /// Reverts an archiving run after the patient's next call has changed the repeat caller index. The old call must come
  /// back without its file, and the cluster must still know that it has an archive.
  func revertAfterNextCall() async throws {
    try await compact()
    try await run("archive run \(bothCopies) --after 7d --yes \(asArchivist)")
    try await run("encounter open --service england/X26 --patient \(patient)")
    let revert = try await attempt("kv revert --by a/service/archivist --since 1h --operations all --yes")
    #expect(revert.code == 1 && revert.text.contains("changed since"), "\(revert.text)")
    #expect(try await attempt("fhir export").errors.contains("archived"))
    #expect(try await attempt("patient erase \(other) --plan").errors.contains("the cluster has an archive"))
    #expect(try await json("archive run \(bothCopies) --after 7d \(asArchivist)")["inventory"]?["adopted"]?.int64 == 0)
    #expect(try await Set(record().export.split(separator: "\n")).isSuperset(of: export.split(separator: "\n")))
    try await run("encounters check")
  }

  func expectLimitsOfRole() async throws {
    for line in [
      "kv delete r/Patient/\(patient) --including-reserved",
      "kv delete r/AllergyIntolerance/\(allergy) --including-reserved", "kv compact newest",
      "patient erase \(patient) \(bothCopies) --reason review --yes",
      "archive acknowledge-loss \(bothCopies) --file 2027-01-01/\(Identifier.zero.hex) --reason lost --yes",
    ] {
      let result = try await attempt("\(line) \(asArchivist) --json")
      #expect(result.code != 0 && result.errors.contains("unauthorised"), "\(line): \(result.errors)")
    }
  }

  func expectBackupKeyRefused() async throws {
    let copies = "\(place)/a \(place)/b --key \(place)/backup.key,\(place)/archive.key"
    for line in ["archive run \(copies) --after 7d \(asArchivist)", "patient erase \(patient) \(copies) --plan"] {
      let result = try await attempt(line)
      #expect(result.code == 65 && result.errors.contains("is the backup key of"), "\(line): \(result.errors)")
    }
  }

  func expectWarnings(_ isArchived: Bool) async throws {
    for line in [
      "encounter show \(call)", "encounter show \(call) --history", "patient accesses \(patient)",
      "patient list \(patient) medicines", "prescription list FH123", "prescription status \(prescription)",
      "fhir export --patient \(patient)", "fhir export --encounter \(call)", "fhir export",
    ] {
      let (plain, json) = try await (attempt(line), attempt(line + " --json"))
      #expect(plain.errors.contains("archived") == isArchived, "\(line): \(plain.errors)")
      #expect((plain.code != 0) == isArchived && json.code == plain.code, "\(line)")
      #expect((json.text + json.errors).contains(#""archived""#) == isArchived, "\(line): \(json.errors)")
    }
    let token = try await run("token create web-\(isArchived) --role records --supplier A --expires 30d")
    let auditor = try await run("token create audit-\(isArchived) --role auditor --supplier A --expires 30d")
    try await lab.untilCaughtUp()
    let server = try await LabServer(lab, certificate(of: "serve").split(separator: " ").map(String.init))
    defer { server.process.destroy() }
    _ = try await eventually("the server knows its callers") {
      let caller = FHIRCaller(address: server.address, token: String(token.dropLast()))
      return try await caller.send("GET", "Patient/\(patient)").status == 200 ? true : nil
    }
    for path in [
      "MedicationRequest?patient=\(patient)", "Task?encounter=\(call)", "Patient/\(patient)/$everything",
      "Encounter/\(call)/$everything", "Encounter/\(call)/_history", "MedicationRequest?pharmacy=FH123",
      "MedicationRequest?group-identifier=\(Vocabulary.prescriptionNumber)|\(prescription.replacing("+", with: "%2B"))",
      "AuditEvent?patient=\(patient)",
    ] {
      let secret = String((path.hasPrefix("AuditEvent") ? auditor : token).dropLast())
      let answer = try await FHIRCaller(address: server.address, token: secret).send("GET", path)
      #expect(answer.text.contains(#""archived""#) == isArchived, "\(path): \(answer.text)")
    }
    _ = try await eventually("the alert's gauge exists only with an archive") {
      let metrics = try await FHIRCaller(address: server.address).send("GET", "/metrics").text
      return metrics.contains(/\nquartet_archive_last_run_timestamp_seconds \d{10}\n/) == isArchived ? true : nil
    }
  }

  func readWithoutQuartet() async throws {
    guard (try? LabFiles.run("sqlite3", "-version")) != nil else {
      throw Missing("the shell sqlite3", remedy: "apt-get install sqlite3")
    }
    let preamble = try "archive=a reader=desk since=2020-01-01\n" + Self.manual("openssl cms")
    try await shell(preamble + Self.manual("archive.ndjson"))
    func resources(_ text: String) throws -> [String] {
      try text.split(separator: "\n").map { try JSONValue(parsing: String($0)).withoutExportMeta.text() }
    }
    let lines = try resources(LabFiles.text(of: "\(place)/archive.ndjson"))
    let archived = try resources(export).filter { !$0.contains(#""resourceType":"AllergyIntolerance""#) }
    #expect(Set(lines).isSuperset(of: archived) && Set(lines).count == lines.count)

    try await shell(preamble + Self.manual("archived.ndjson", page: "PRIVACY"))
    let found = LabFiles.text(of: "\(place)/recent.json") + LabFiles.text(of: "\(place)/archived.ndjson")
    for access in accesses {
      let request = try #require(Identifier(access["request"]?.string ?? ""))
      let isFound = found.contains(request.hex) || found.contains("\(request)")
      #expect(isFound == (access["certificate"] == "a/service/desk"), "\(access.text(.compact))")
    }
  }

  func answerSubjectAccessRequest() async throws {
    try await shell("archive=a patient=\(patient) case=request-4\n" + Self.manual("archive recall", page: "PRIVACY"))
    #expect(LabFiles.text(of: "\(place)/\(patient).ndjson") == export)
    let log = try JSONValue(parsing: Array(LabFiles.text(of: "\(place)/\(patient).accesses.json").utf8))
    #expect(log.elements("accesses").filter(accesses.contains) == accesses)
    #expect(log.text(.compact).contains("archive recall of Encounter/\(call)"))
  }

  func recall() async throws {
    try await run("archive recall \(oneCopy) --patient \(patient) \(asArchivist)")
    let recalled = try await record()
    #expect(recalled.export == export && recalled.history == history)
    // Filter the access log, because it also has the reads made since `accesses` was captured.
    #expect(recalled.accesses.filter(accesses.contains) == accesses)
    try await run("encounters check")
  }

  func erase() async throws {
    try await run("patient hold \(patient) --reason inquest")
    #expect(try await json("patient holds")["holds"]?[0]?["user"] == "health/person/operator")
    #expect(
      try await attempt("patient erase \(patient) \(bothCopies) --reason review --yes").errors.contains("legal-hold"))
    try await run("patient hold \(patient) --reason inquest --release")
    let beforeHold = try await lab.client.keyspace("system").get("none").revision
    try await run("patient hold \(other) --reason inquest")
    let erasure = try await json("patient erase \(patient) \(bothCopies) --reason review --yes")
    #expect(erasure["files"]?.int64 == 3)
    let undo = try await attempt(try #require(erasure["undo"]?[0]?.string).trimmingPrefix("quartet ") + " --plan").text
    #expect(undo.contains("beginErasure") && undo.contains("erasePatient"), "\(undo)")
    let report = try await restore("--at england:\(beforeArchiving.rawValue),system:\(beforeHold.rawValue)")
    #expect(report.contains("the later hold on Patient/\(other) is kept"))
    #expect(report.contains("the erasure of Patient/\(patient) is undone"))
    let undone = LabFiles.text(of: "\(place)/restored/undone.csv")
    #expect(undone.contains("erasePatient") && !undone.contains("archive") && !undone.contains(call))
  }

  func expectNoTrace() async throws {
    try #require(try await !files(holding: Self.name).isEmpty)
    try await compact()
    // Later writes push the record out of the Raft log.
    for _ in 0..<40 where try await !files(holding: Self.name).isEmpty {
      for keyspace in ["england", "wales"] { try await lab.put(700, in: keyspace) { _ in ("filler", [1]) } }
    }
    #expect(try await files(holding: Self.name) == [])
    #expect(try await files(holding: Self.otherName).count >= lab.nodes.count)
  }

  @discardableResult
  func restore(_ point: String = "") async throws -> String {
    try await run("backup create")
    return try await run("restore \(place)/backups --key \(place)/backup.key --into \(place)/restored \(point)")
  }

  // MARK: Commands and files

  private func record(exit: Int32 = 0) async throws -> (export: String, history: String, accesses: [JSONValue]) {
    let accesses = try await run("patient accesses \(patient) --all --json", exit: exit)
    return try await (
      run("fhir export --patient \(patient)", exit: exit), run("encounter show \(call) --history --json", exit: exit),
      JSONValue(parsing: Array(accesses.utf8)).elements("accesses")
    )
  }

  private func compact() async throws {
    for keyspace in ["england", "wales"] { try await run("kv compact newest --keyspace \(keyspace)") }
  }

  private func files(holding text: String) async throws -> [Substring] {
    let paths = lab.nodes.map { "\(lab.data($0.name)){,.log}" }.joined(separator: " ")
    return try await shell("grep -rlsF \(text) \(paths) || true").split(separator: "\n")
  }

  private func certificate(of service: String) throws -> String {
    "--tls-certificate \(try #require(lab.certificates).issue("a", "service/\(service)").certificate)"
  }

  private func attempt(_ line: String) async throws -> LabCluster.CommandResult {
    try await lab.quartet(words: line.split(separator: " ").map(String.init))
  }

  @discardableResult
  private func run(_ line: String, exit: Int32 = 0) async throws -> String {
    let result = try await attempt(line)
    guard result.code == exit else { throw LabFailure("\(line): \(result.text)\(result.errors)") }
    return result.text
  }

  private func json(_ line: String) async throws -> JSONValue {
    try await JSONValue(parsing: Array(run(line + " --json").utf8))
  }

  private func id(_ json: JSONValue?) throws -> String {
    String(try #require((json?["reference"] ?? json)?.string?.split(separator: "/").last))
  }

  /// Returns the shell block of a page that contains `text`.
  private static func manual(_ text: String, page: String = "ARCHIVE") throws -> String {
    let blocks = LabFiles.text(of: Lab.package + "/cluster/\(page).md").split(separator: "```")
    return String(try #require(blocks.first { $0.hasPrefix("sh\n") && $0.contains(text) }).dropFirst(3))
  }

  @discardableResult
  private func shell(_ script: String) async throws -> String {
    let log = "\(place)/\(Identifier.random()).log"
    let process = try LabProcess(
      ["bash", "-ec", "quartet() { \"$0\" \"$@\"; }; cd \(place)\n\(script)", #require(Lab.binary)], output: log,
      errors: log, environment: ["QUARTET_CLUSTER": lab.clusterFile])
    defer { process.destroy() }
    guard try await process.end() == 0 else { throw LabFailure(LabFiles.text(of: log)) }
    return LabFiles.text(of: log)
  }
}

extension ClusterScenarios {
  @Suite("Calls are archived and patients erased", .serialized)
  struct Archiving {
    private func withOldCall(_ body: (ArchivedCall) async throws -> Void) async throws {
      let place = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(place) }
      var options = try LabCluster.Options.backingUp(to: place)
      options.settings.merge(["log.retention-entries": "1000", "storage.checkpoint-pages": "100"]) { $1 }
      options.usesTLS = true
      options.program = try #require(Lab.binary) + "-drill"
      options.nodes = LabCluster.threeNodes
      try await LabCluster.with(options) { lab in
        var call = try await ArchivedCall(lab, place: place)
        try await call.take()
        try await call.age()
        try await body(call)
      }
    }

    // The steps share a cluster, because its start takes longer than they do.
    @Test("The manual's role archives and recalls a call, answers say what they lack, and an erasure leaves no name")
    func lifeOfCall() async throws {
      try await withOldCall { call in
        if Lab.isLong { try await call.expectWarnings(false) }
        try await call.archive()
        try await call.expectLimitsOfRole()
        try await call.expectBackupKeyRefused()
        try await call.expectWarnings(true)
        try await call.recall()
        try await call.archive()
        try await call.readWithoutQuartet()
        try await call.answerSubjectAccessRequest()
        try await call.archive()
        try await call.erase()
        if Lab.isLong { try await call.expectNoTrace() }
      }
    }

    @Test("A revert brings an archived call back although its patient has called again, and keeps the inventory")
    func partialRevert() async throws { try await withOldCall { try await $0.revertAfterNextCall() } }

    @Test("A restored cluster recalls a call as it was", .long("clusters"))
    func recallAfterRestore() async throws {
      try await withOldCall { call in
        try await call.archive()
        try await call.restore()
        try await call.lab.refound(on: "\(call.place)/restored", holders: 3).close()
        try await call.recall()
      }
    }
  }
}
