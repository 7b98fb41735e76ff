import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Input beyond a limit is refused by name")
struct InputLimitTests {
  private let caller: FHIRCaller

  init() throws { caller = try .with(role: "call-handling", on: EncounterStore { MemoryKeyspace("\($0)") }.context) }

  @Test("Each field of a bundle's entry has a limit", arguments: ["batch", "transaction"])
  func entries(type: String) async throws {
    let limits: [String: Int] = [
      "fullUrl": 512, "method": 32, "url": 8_192, "ifNoneExist": 8_192, "ifMatch": 512, "ifNoneMatch": 512,
    ]
    for (field, limit) in limits {
      for length in [limit, limit + 1] {
        let text: JSONValue = .string(String(repeating: "x", count: length))
        let request: JSONValue = ["method": "GET", "url": "Patient/a"]
        let entry: JSONValue =
          field == "fullUrl" ? ["fullUrl": text, "request": request] : ["request": request.with(field, text)]
        let bundle: JSONValue = ["resourceType": "Bundle", "type": .string(type), "entry": [entry]]
        let answer = try await caller.send("POST", "", bundle)
        let isRefused: Bool = answer.verdict == "422 too-much" && answer.text.contains(field)
        #expect(isRefused == (length > limit), "\(field)")
      }
    }
  }

  @Test("Searches, conditions and references have limits")
  func queries() async throws {
    let search: String = "Observation?patient=a" + String(repeating: "&date=2026", count: 31)
    #expect(try await caller.send("GET", search + "&_page=0.0.0.0.0").status == 200)
    #expect(try await caller.send("GET", search + "&date=2026").verdict == "422 too-much")
    let ids: String = String(repeating: "a,", count: 201)
    #expect(try await caller.send("GET", "Patient?_id=\(ids)").text.contains("200 values"))
    let condition: String = "identifier=urn:x|" + String(repeating: "x", count: 8_192)
    let pulse: JSONValue = Sample.observation(of: "Patient/a")
    #expect(
      try await caller.send("POST", "Observation", pulse, "if-none-exist: \(condition)").verdict == "422 too-much")
    let referring: JSONValue = Sample.observation(of: "Patient?\(condition)")
    #expect(try await caller.send("POST", "Observation", referring).verdict == "422 too-much")
  }
}
