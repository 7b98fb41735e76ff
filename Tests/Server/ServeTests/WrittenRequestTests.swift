import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Requests as clients, proxies and people write them")
struct WrittenRequestTests {
  @Test("The general parameters and Prefer shape an answer, and a subset cannot be stored")
  func presentation() async throws {
    try await FHIRCaller.withServer { caller, _ in
      let patient = try await caller.create(Sample.patient("9434765919").with("deceasedBoolean", true))
      #expect(try await caller.send("GET", "\(patient)?_pretty=true&_summary=false&_=17").text.contains("\n  \"id\""))
      #expect(
        try await caller.send("GET", "\(patient)?_format=json", nil, "accept: application/fhir+xml").status == 200)
      let plain = try await caller.send("GET", patient, nil, "accept: Application/JSON", "x-correlation-id: call 7")
      #expect(plain.headers["content-type"]?.hasPrefix("application/json") == true)
      #expect(plain.headers["x-correlation-id"] == "call 7" && plain.headers["last-modified"]?.hasSuffix("GMT") == true)
      let subset = try await caller.get("\(patient)?_elements=name")
      #expect(subset["name"] != nil && subset["birthDate"] == nil && subset["deceasedBoolean"] == true)
      #expect(try await caller.send("PUT", patient, subset).verdict == "422 invalid")
      let search = "Patient?_id=\(patient.dropFirst(8)),none&gender=&_elements=birthDate&_sort=name"
      #expect(try await caller.send("GET", search).text.contains("handling=lenient"))
      let lenient = try #require(try await caller.send("GET", search, nil, "prefer: handling=lenient").json)
      #expect(lenient.entries == [patient] && lenient["entry"]?[0]?["resource"]?["name"] == nil)
      #expect(
        lenient["link"]?.text().contains("_sort") == false && lenient["entry"]?[1]?.text().contains("_sort") == true)
      let pulse = Sample.observation(of: patient)
      let minimal = try await caller.send("POST", "Observation?_pretty=true", pulse, "prefer: return=minimal")
      #expect(minimal.status == 201 && minimal.body.isEmpty && minimal.headers["location"] != nil)
      let outcome = try await caller.send("POST", "Observation", pulse, "prefer: return=OperationOutcome")
      #expect(outcome.json?["resourceType"] == "OperationOutcome")
      #expect(try await caller.find("OperationDefinition?_id=claimTask") == ["OperationDefinition/claimTask"])
      #expect(try await caller.send("GET", "/board/").headers["location"] == "../board")
      #expect(try await caller.send("GET", "/cluster/").headers["location"] == "../cluster")
      let long = try await caller.send("GET", "Slot?service=england/\(String(repeating: "1", count: 3_000))")
      #expect((400..<500).contains(long.status))
    }
  }

  @Test("A body is read in the encodings that clients send, and one that unpacks too far is refused")
  func encodings() async throws {
    let text = #"{"resourceType":"Patient","name":[{"family":"Siân"}]}"#
    func gzipped(_ command: String) throws -> [UInt8] {
      let folder = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(folder) }
      try LabFiles.run("sh", "-c", "\(command) | gzip | od -An -v -tu1 > \(folder)/bytes")
      return LabFiles.text(of: "\(folder)/bytes").split(whereSeparator: \.isWhitespace).compactMap { UInt8($0) }
    }
    let bodies: [(bytes: [UInt8], header: String)] = [
      (Array(text.utf8), #"content-type: Application/JSON+FHIR; charset="UTF-8"; fhirVersion=4.0"#),
      (text.unicodeScalars.map { UInt8($0.value) }, "content-type: application/json;charset=ISO-8859-1"),
      ([0xEF, 0xBB, 0xBF] + text.utf8, "content-type: application/json"),
      (try gzipped("printf %s '\(text)'"), "content-encoding: gzip"),
    ]
    let bomb = try gzipped("head -c 3000000 /dev/zero")
    try await FHIRCaller.withServer { caller, _ in
      for (bytes, header) in bodies {
        let answer = try await caller.send("POST", "Patient", bytes: bytes, [header])
        #expect(answer.json?["name"]?[0]?["family"] == "Siân", "\(header): \(answer.text)")
      }
      #expect(try await caller.send("POST", "Patient", bytes: bomb, ["content-encoding: gzip"]).status == 413)
      let utf16: [UInt8] = [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0), 0] }
      for bytes in [utf16, text.unicodeScalars.map { UInt8($0.value) }] {
        let answer = try await caller.send("POST", "Patient", bytes: bytes, ["content-type: application/json"])
        #expect(answer.status == 400 && answer.text.contains("as UTF-8"), "\(answer.text)")
      }
      let quoted: [UInt8] = text.unicodeScalars.map { $0 == "â" ? 0x92 : UInt8($0.value) }
      for bytes in [quoted, [0xEF, 0xBB, 0xBF] + text.utf8] {
        #expect(try await caller.send("POST", "Patient", bytes: bytes, [bodies[1].header]).status == 415)
      }
      for header in ["content-encoding: br", "content-type: application/json; charset=iso-8859-2"] {
        #expect(try await caller.send("POST", "Patient", bytes: Array(text.utf8), [header]).status == 415)
      }
    }
  }

  @Test("Entity tags follow RFC 9110")
  func entityTags() async throws {
    try await FHIRCaller.withServer { caller, _ in
      let patient = try await caller.create(Sample.patient("9434765919"))
      for name in [patient, try await caller.create(Sample.observation(of: patient))] {
        let read = try await caller.get(name)
        let bare = read.with("meta", nil).with("language", "cy")
        #expect(try await caller.send("PUT", name, read, "if-none-match: *").status == 412)
        #expect(try await caller.send("PUT", name, bare, "if-match: *").headers["etag"] == #"W/"2""#)
        #expect(try await caller.send("PUT", name, read, "if-match: *").status == 412)
        #expect(try await caller.send("PUT", name, bare, #"if-match: "7", "8""#).status == 412)
        #expect(
          try await caller.send("PUT", name, bare.with("language", "en"), #"if-match: W/"1", W/"2-gzip""#).status == 200
        )
        for (tags, status) in [("*", 304), (#""1", W/"3""#, 304), (#""2""#, 200)] {
          #expect(try await caller.send("GET", name, nil, "if-none-match: \(tags)").status == status)
        }
      }
    }
  }

  @Test(
    "A date covers its whole precision, in British time unless it has a zone",
    arguments: [
      ("2026-07-01", "2026-06-30T23:00:00Z", "2026-07-01T23:00:00Z"),
      ("eq2026-03-29", "2026-03-29T00:00:00Z", "2026-03-29T23:00:00Z"),
      ("2026-12", "2026-12-01T00:00:00Z", "2027-01-01T00:00:00Z"), ("gt2028", "2029-01-01T00:00:00Z", nil),
      ("ge2026-07-01T10:00:00 02:00", "2026-07-01T08:00:00Z", nil), ("le2026-07-01T10:00", nil, "2026-07-01T09:01:00Z"),
      ("lt2026-07-01T10:00:00.250Z", nil, "2026-07-01T10:00:00.250Z"),
    ] as [(String, String?, String?)])
  func dates(text: String, from: String?, before: String?) throws {
    let date = try #require(SearchDate(text))
    #expect(date.from?.description == from && date.before?.description == before)
  }

  @Test(
    "What is no date is refused",
    arguments: [
      "2026-02-30", "ne2026", "01/07/2026", "2026-07-01T25:00", "ge", "", "2026-7", "2026-07T10:00", "2026-07-01T",
      "2026-07-01T10", "2026-07-01T10:00+1", "2026-07-01T10:00Z0100", "2026-07-01T10:00:00.", "+026",
    ])
  func wrongDates(text: String) { #expect(SearchDate(text) == nil) }

  @Test("A server behind a proxy knows its own address, and no other")
  func proxies() throws {
    var settings = FHIRServer.Settings(address: .loopback(port: 7403))
    settings.url = "https://api.example.org/quartet"
    func isWelcome(_ host: String, from origin: String) -> Bool {
      (try? settings.address(seenBy: HTTPRequest(method: .get, path: "/", headers: ["host": host, "origin": origin])))
        == settings.url
    }
    for host in ["api.example.org", "API.example.org:443", "127.0.0.1:7403"] {
      #expect(isWelcome(host, from: "https://api.example.org"))
    }
    for host in ["api.example.org:8443", "other.example", "api.example.org/x"] {
      #expect(!isWelcome(host, from: "https://api.example.org"))
    }
    for origin in ["https://api.example.org:8443", "https://other.example", "null"] {
      #expect(!isWelcome("api.example.org", from: origin))
    }
  }

  @Test("The OpenAPI document has every operation, and each example has the parameters that are needed")
  func openAPI() throws {
    let paths = try #require(OpenAPI.document(base: "")["paths"])
    for operation in FHIROperation.all {
      let route = paths["/" + operation.route.replacing("/ID/", with: "/{id}/")]?["post"]
      let example = try #require(route?["requestBody"]?["content"]?["application/fhir+json"]?["example"])
      #expect(throws: Never.self, "\(operation.name)") { try OperationArguments(example, for: operation.inputs) }
    }
  }
}
