import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetImport
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

/// A text to be imported.
struct TextInput: ImportInput {
  var name: String
  var bytes: [UInt8]
  /// The number of bytes that each read returns.
  var partBytes = 1_000

  init(_ name: String, _ text: String) { self.init(name, Array(text.utf8)) }

  init(_ name: String, _ bytes: [UInt8]) {
    self.name = name
    self.bytes = bytes
  }

  var isOfLines: Bool { name.hasSuffix(".ndjson") }

  func open() throws(ImportError) -> any ImportStream { Parts(bytes, partBytes) }

  private final class Parts: ImportStream {
    private var rest: ArraySlice<UInt8>
    private let size: Int

    init(_ bytes: [UInt8], _ size: Int) {
      rest = bytes[...]
      self.size = size
    }

    func next() throws(ImportError) -> [UInt8]? {
      guard !rest.isEmpty else { return nil }
      defer { rest = rest.dropFirst(size) }
      return Array(rest.prefix(size))
    }
  }
}

/// An in-memory cluster for import tests: the four nations' keyspaces and `system`.
struct Shelf {
  let nations = Nation.allCases.map { MemoryKeyspace("\($0)") }
  let system = MemoryKeyspace("system")
  let store: EncounterStore<MemoryKeyspace>

  init() {
    let nations = nations
    store = EncounterStore { nations[Int($0.rawValue) - 1] }
  }

  private static let now: Instant = {
    guard let now = Instant("2026-01-20T09:00:00Z") else { preconditionFailure("no such time") }
    return now
  }()

  @discardableResult
  func take(_ inputs: [TextInput], _ options: ImportOptions = ImportOptions()) async throws -> ImportReport {
    var importer = Importer(
      encounters: store.context, system: system, options: options,
      agent: Agent(user: "tests", role: "import", organisation: "", software: "tests 1"), clock: { Self.now })
    try await importer.run(inputs)
    return importer.report
  }

  @discardableResult
  func take(_ inputs: TextInput..., from sources: [String] = [], replaces: Bool = false) async throws -> ImportReport {
    var options = ImportOptions()
    options.sources = sources
    options.replaces = replaces
    return try await take(inputs, options)
  }

  /// Returns the current version of every resource, or of those of one type, ordered by nation and key.
  func resources(_ type: String? = nil) throws -> [(nation: Nation, json: JSONValue)] {
    var found: [(nation: Nation, json: JSONValue)] = []
    for (nation, keyspace) in zip(Nation.allCases, nations) {
      for row in keyspace.rows where row.key.bytes.starts(with: Array("r/\(type.map { "\($0)/" } ?? "")".utf8)) {
        found.append((nation, try JSONValue(parsing: try #require(row.value?.bytes))))
      }
    }
    return found
  }

  /// Returns the texts of the stored notes, keyed by their patient's national number, or by `nobody` if they belong to
  /// no stored patient.
  func notes() throws -> [String: [String]] {
    var numbers: [String: String] = [:]
    for (_, patient) in try resources("Patient") {
      numbers["Patient/\(patient["id"]?.string ?? "")"] = patient["identifier"]?[0]?["value"]?.string ?? "none"
    }
    var notes: [String: [String]] = [:]
    for (_, one) in try resources("AllergyIntolerance") {
      let patient = one["patient"]?["reference"]?.string.flatMap { numbers[$0] } ?? "nobody"
      notes[patient, default: []].append(one["code"]?["text"]?.string ?? "")
    }
    return notes.mapValues { $0.sorted() }
  }

  /// Returns the faults that the invariant checker finds, without its informational notes.
  func faults() async throws -> [CheckFault] { try await store.check().faults.filter { !$0.isNote } }
}

extension ImportReport {
  /// Where and why something was refused, in the order of the inputs' names: `a.ndjson:2 referred`.
  var reasons: [String] {
    refusals.sorted { ($0.place.source, $0.place.line) < ($1.place.source, $1.place.line) }
      .map { "\($0.place.source):\($0.place.line) \($0.issues[0].code)" }
  }
}

// MARK: Resources

/// A test patient, whose national number is from a test range.
struct Person {
  var number: String
  var birthDate: String
  var family: String

  static let ada = Person(number: "9990010005", birthDate: "1950-01-01", family: "Mockley")
  static let ben = Person(number: "9990010013", birthDate: "2015-05-05", family: "Fakeham")
  static let ceri = Person(number: "9990010021", birthDate: "1944-04-04", family: "Twicefold")
  /// A Scottish patient, with a CHI number.
  static let isla = Person(number: "2902201230", birthDate: "1920-02-29", family: "McMockton")

  private var system: String {
    number.hasPrefix("9") ? "https://fhir.nhs.uk/Id/nhs-number" : "https://fhir.nhs.uk/Id/chi-number"
  }

  func patient(_ id: String?) -> String {
    let id = id.map { #""id":"\#($0)","# } ?? ""
    return #"{"resourceType":"Patient",\#(id)"identifier":[{"system":"\#(system)","value":"\#(number)"}],"#
      + #""name":[{"family":"\#(family)","given":["Alex"]}],"birthDate":"\#(birthDate)"}"#
  }
}

func allergy(_ id: String?, _ text: String, of patient: String) -> String {
  let id = id.map { #""id":"\#($0)","# } ?? ""
  return
    #"{"resourceType":"AllergyIntolerance",\#(id)"patient":{"reference":"\#(patient)"},"code":{"text":"\#(text)"}}"#
}

func encounter(_ id: String, of patient: String) -> String {
  #"{"resourceType":"Encounter","id":"\#(id)","status":"finished","class":{"code":"AMB"},"#
    + #""period":{"start":"2026-01-10T08:00:00Z"},"subject":{"reference":"\#(patient)"}}"#
}

func lines(_ name: String, _ lines: String...) -> TextInput {
  TextInput("\(name).ndjson", lines.joined(separator: "\n"))
}

/// Returns a Bundle as JSON. Each entry gets its `fullUrl`, and a POST request if `creates` is set.
func bundle(_ type: String, _ entries: (url: String?, resource: String)..., creates: Bool = false) -> String {
  let parts = entries.map { entry in
    let url = entry.url.map { #""fullUrl":"\#($0)","# } ?? ""
    let request = creates ? #","request":{"method":"POST","url":"x"}"# : ""
    return #"{\#(url)"resource":\#(entry.resource)\#(request)}"#
  }
  return #"{"resourceType":"Bundle","type":"\#(type)","entry":[\#(parts.joined(separator: ","))]}"#
}
