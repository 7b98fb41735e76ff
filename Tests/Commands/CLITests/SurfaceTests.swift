import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetCLI

/// Runs commands, and retries each with the same request id against modified copies of its stored request record.
private final class CommandWalk {
  let shift = Shift()
  private(set) var operations: Set<String> = []

  /// Returns the command's JSON.
  @discardableResult
  func run(_ line: String, file: String? = nil) async throws -> JSONValue {
    let id = Identifier.random()
    let words = line.split(separator: " ").map(String.init) + [file].compactMap(\.self) + ["--request-id", id.hex]
    let first = try await shift.json(words: words)
    let key = Key("rq/\(id.hex)")
    let keyspace = try #require(shift.nations.first { $0.rows.contains { $0.key == key } })
    let record = try #require(keyspace.rows.first { $0.key == key }?.value).bytes
    operations.insert(try #require(try JSONValue(parsing: record)["operation"]?.string))
    func answer(from bytes: [UInt8], _ flags: String...) async throws -> Recorder {
      keyspace.damage([.put(key: key, value: Value(bytes), wantsPrevious: false)])
      defer { keyspace.damage([.put(key: key, value: Value(record), wantsPrevious: false)]) }
      let recorder = Recorder()
      #expect(try await shift.run(words + flags, recorder) == .ok, "\(line)")
      return recorder
    }
    let warned = try RecordVariants.withWarning(record)
    #expect(try await answer(from: warned).errors.contains("warning: a planted text (Basic/planted)"), "\(line)")
    #expect(try await answer(from: warned, "--json").output.contains("\"\(RecordVariants.warning)\""), "\(line)")
    let plain = try await answer(from: record, "--json").output
    let canMerge = line.hasPrefix("encounter dispatch") || line.hasPrefix("callback request")
    for (path, variant) in try RecordVariants.withOtherResults(record) where canMerge || path != "result.merged" {
      #expect(try await answer(from: variant, "--json").output != plain, "\(line) drops \(path)")
    }
    return first
  }

  func made(_ member: String, _ line: String, file: String? = nil) async throws -> String {
    let answer = try await run(line, file: file)
    return try #require(answer[member]?[0] ?? answer[member]).id()
  }
}

@Suite("Commands tell all that the library tells")
struct SurfaceTests {
  private let walk = CommandWalk()

  @Test("Each result and warning of every operation reaches the command line and its JSON")
  func everyOperation() async throws {
    let folder = try TemporaryDirectory.make(prefix: "quartet")
    defer { try? LocalFiles.remove(folder) }
    try LocalFiles.replace("\(folder)/patient", with: R4.Patient(unknown: nil).json.serialized())
    try LocalFiles.replace("\(folder)/answers", with: R4.QuestionnaireResponse([("Awake?", "yes")]).json.serialized())
    let patient = try await walk.made("patient", "patient register --nation england --number 9434765919")
    let twin = try await walk.made(
      "patient", "patient register --nation england --patient-file", file: "\(folder)/patient")
    try await walk.run("patient amend \(twin) --expect-version 1 --patient-file", file: "\(folder)/patient")
    try await walk.run("patient merge \(twin) \(patient)")
    try await walk.run("patient correct-number \(patient) 9434765870")
    let call = try await walk.made("encounter", "encounter open --service england/X26")
    try await walk.run("patient link \(patient) --encounter \(call)")
    try await walk.run("encounters finish-links --encounter \(call)")
    try await walk.run("encounter take --service england/X26 --number 12 --birth-date soon")
    try await walk.run("encounter amend \(call) --to pier --danger ice --note slipped")
    #expect(try await walk.shift.text("encounter", "show", call, "--details").contains("unsafe: ice"))
    try await walk.run("encounter triage \(call) --answers", file: "\(folder)/answers")
    let allergy = try await walk.made("allergy", "allergy record \(patient) --display nuts --encounter \(call)")
    #expect(try await walk.shift.text("allergy", "list", patient).contains("nuts"))
    try await walk.run("allergy end \(allergy) --as refuted --reason tested")
    try await dispatch(for: call)
    try await callbacks(for: call)
    try await orders(for: call)
    try await ends(of: call)
    var declared: Set<String> = []
    try collectOperations(under: ProjectFiles.root + "/Sources/Health/Encounters", into: &declared)
    // Every operation must have been run except the import's, which has its own output format. Mutual aid is recorded
    // under the names of its steps.
    #expect(declared.count > 40 && declared.subtracting(walk.operations) == [StoreResources.name, MutualAid.name])
  }

  private func dispatch(for call: String) async throws {
    let task = try await walk.made("task", "encounter dispatch \(call) --service england/RX6 --priority C4 --to pier")
    try await walk.run("encounter triage \(call) --disposition Dx012 --priority C3")
    try await walk.run("encounter move \(call) attend")
    try await walk.run("encounter transfer \(call) --to-service england/RX6 --reason nearer")
    try await walk.run("dispatch upgrade \(task) --priority C1 --reason worse")
    try await walk.run("dispatch downgrade \(task) --priority C2 --reason better")
    try await walk.run("dispatch claim \(task)")
    try await walk.run("dispatch release \(task) --lease 1")
    try await walk.run("encounter allocate \(task) --unit A1")
    try await walk.run("dispatch unit \(task) --unit A1 --status mobile")
    try await walk.run("dispatch unit \(task) --unit A1 --status on-scene")
    try await walk.run("dispatch withdraw \(task) --unit A1 --status on-scene")
    try await walk.run("dispatch reject \(task) --unit A1 --reason puncture")
    try await walk.run("dispatch move \(task) --to-service england/RYA --reason nearer")
    try await walk.run("dispatch stand-down \(task) --reason recovered")
  }

  private func callbacks(for call: String) async throws {
    let request = "callback request \(call) --service england/Y01 --priority callback-1h"
    let callback = try await walk.made("callback", request)
    try await walk.run("callback move \(callback) --to-service england/Y02 --reason busy")
    try await walk.run("callback claim \(callback)")
    try await walk.run("callback put-back \(callback) --lease 1 --due \(FHIRCommands.now()) --reason engaged")
    try await walk.run("callback claim \(callback)")
    try await walk.run("callback complete \(callback) --lease 2 --outcome advised")
    try await walk.run("callback cancel \(walk.made("callback", request)) --reason seen")
  }

  private func orders(for call: String) async throws {
    let published = try await walk.run(
      "appointment publish --nation england --dos-service 2000777 --name Clinic --from 2090-07-01T09:00:00Z --slots 3")
    let slots = try (published["slots"]?.array ?? []).map { try $0.id() }
    try await walk.run("appointment withdraw \(slots[2]) --reason closed")
    let first = try await walk.made("appointment", "encounter book \(slots[0]) --encounter \(call)")
    let second = try await walk.made("appointment", "appointment rebook \(first) --to-slot \(slots[1]) --reason later")
    try await walk.run("appointment cancel \(second) --reason better")
    try await walk.run(
      "appointment arrived \(walk.made("appointment", "encounter book \(slots[0]) --encounter \(call)"))")
    let prescribing =
      "encounter prescribe \(call) --medicine 322236009 --dosage daily --pharmacy FQ111 --organisation X26"
    let dispense = try await walk.made(
      "dispense", "prescription dispense \(walk.made("items", prescribing)) --pharmacy FQ111")
    try await walk.run("prescription void \(dispense) --reason mistake")
    try await walk.run("prescription supply --encounter \(call) --pharmacy FQ111 --display Salbutamol")
    try await walk.run("encounter correct \(call) --clinician doctor --reason misheard")
    try await walk.run("prescription cancel \(walk.made("items", prescribing)) --reason dose")
    try await walk.run("prescription cancel-item \(walk.made("items", prescribing)) --reason dose")
  }

  private func ends(of call: String) async throws {
    let message = try await walk.made("message", "encounter close \(call) --outcome 19712007 --tell W97003")
    try await walk.run("outbox claim \(message)")
    try await walk.run("outbox put-back \(message) --lease 1 --due 2020-01-01T00:00:00Z")
    try await walk.run("outbox claim \(message)")
    try await walk.run("outbox acknowledge \(message) --lease 2")
    let next = try await walk.made("encounter", "encounter reopen \(call)")
    let other = try await walk.made("message", "encounter close \(next) --outcome 19712007 --tell W97003")
    try await walk.run("outbox give-up \(other) --reason telephoned")
    try await walk.run("encounter cancel \(walk.shift.call()) --reason silence")
    try await walk.run("encounter entered-in-error \(next) --reason test")
  }

  private func collectOperations(under path: String, into names: inout Set<String>) throws {
    if LocalFiles.isDirectory(path) {
      for name in try LocalFiles.names(in: path) { try collectOperations(under: "\(path)/\(name)", into: &names) }
    } else if path.hasSuffix(".swift") {
      let lines = try LocalFiles.text(of: path).split(separator: "\n").filter {
        $0.contains("  public static let name")
      }
      names.formUnion(lines.map { String($0.split(separator: "\"")[1]) })
    }
  }

  @Test("A patient's list names a silent nation and an unknown patient, and a failed look at the indexes is said")
  func patientLists() async throws {
    let shift = walk.shift
    let opened = try await shift.json("encounter", "open", "--service", "england/X26")
    let (call, patient) = (try #require(opened["encounter"]).id(), try #require(opened["patient"]).id())
    let item = try await shift.item(for: call)
    #expect(try await shift.text("patient", "list", patient, "medicines").contains(item))
    #expect(try await shift.failure("allergy", "list", "e" + call.dropFirst()).code == "not-found")
    shift.nations[2].intercept { _ in .refused }
    #expect(try await shift.result("allergy", "list", patient).exit == .partly)
    for keyspace in shift.nations {
      keyspace.intercept { call in
        guard case .read(.rows(let keys, _)) = call, keys.contains(Key("quartet/indexed")) else { return .normal }
        return .refused
      }
    }
    #expect(
      try await shift.result("encounter", "list", "--patient", patient).errors.contains(
        "whether the indexes are complete"))
  }
}
