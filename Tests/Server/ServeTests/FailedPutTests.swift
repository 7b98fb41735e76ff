import QuartetBase
import QuartetEncounters
import QuartetJSON
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("A failed PUT protects its id for the rest of the batch")
struct FailedPutTests {
  private let lab: SupplierLab

  init() throws { lab = try SupplierLab() }

  private static func entry(_ method: JSONValue, _ url: String, _ resource: JSONValue? = nil) -> JSONValue {
    .object(present: ["resource": resource, "request": ["method": method, "url": .string(url)]])
  }

  private static func parameters(_ parameters: JSONValue...) -> JSONValue {
    ["resourceType": "Parameters", "parameter": .array(parameters)]
  }

  private static let patient = Own.patient.with("id", "p1")
  private static let ambulance = parameters(
    ["name": "service", "valueString": "england/RX6"], ["name": "priority", "valueCode": "C2"],
    ["name": "location", "resource": ["resourceType": "Location", "description": "1 First Street"]])

  /// PUTs of Patient/p1 that fail, each for another reason.
  private static let failures: [JSONValue] = [
    Own.entry(patient, ["method": "PUT", "url": "Patient/p1", "ifNoneMatch": "*"]),
    Own.entry(patient, ["method": "PUT", "url": "/Patient/p%31/", "ifMatch": "W/\"99\""]),
    Own.entry(patient, ["method": "PUT", "url": "Patient/p1", "ifModifiedSince": "2026-01-01T00:00:00Z"]),
    Own.entry(patient.with("gender", "mistyped")),
    Own.entry(patient.with("name", [["family": "Bell"]]).with("birthDate", "1990-01-01")),
  ]

  /// Entries that name that patient, each in another way, and that succeed by themselves.
  private static let users: [JSONValue] = [
    entry("GET", "Patient/p1"), entry("GET", "Patient/p1/$everything"), entry("GET", "Patient?_id=p0,p1"),
    entry("GET", "Encounter?patient=p1"), entry("GET", "Encounter?subject=Patient%2Fp1"),
    entry("GET", "Patient?identifier=urn:ward|p1"),
    entry(
      "POST", "Patient/p1/$recordAllergy",
      parameters(["name": "allergy", "resource": ["resourceType": "AllergyIntolerance", "code": ["text": "latex"]]])),
    Own.entry(Own.allergy(id: "a1")),
    Own.entry(Own.allergy(id: "a2").with("patient", ["identifier": Own.identifier("p1")])),
    Own.entry(Own.allergy(id: "a3").with("patient", Own.link("Patient?identifier=urn:ward|p1"))),
    Own.entry(patient.with("id", nil), ["method": "POST", "url": "Patient", "ifNoneExist": "identifier=urn:ward|p1"]),
    Own.entry(patient),
  ]

  private func statuses(_ entries: [JSONValue]) async throws -> [Int] {
    let answer = try await lab.ward.send(
      "POST", "", Own.bundle(entries, type: "batch"), "x-request-id: \(Identifier.random())")
    return try #require(answer.json?.elements("entry")).map {
      Int($0["response"]?["status"]?.string?.prefix(3) ?? "") ?? 0
    }
  }

  @Test("Whatever the failure, every way of naming the id gets 409", arguments: failures.indices)
  func everyWay(failure: Int) async throws {
    #expect(try await lab.ward.put(Self.patient) == "201")
    for user in Self.users {
      let after = try await statuses([Self.failures[failure], user])
      #expect(after[0] >= 400 && after[1] == 409, "\(user.text())")
      #expect(try await statuses([user])[0] < 300, "\(user.text())")
    }
  }

  @Test("A refused visit protects its own id, so that no ambulance goes to an earlier call")
  func chain() async throws {
    for resource in [Self.patient, Own.visit] { _ = try await lab.ward.put(resource) }
    let request = Self.entry("POST", "Encounter/v1/$requestAmbulance", Self.ambulance)
    #expect(try await statuses([Self.failures[0], Own.entry(Own.visit), request]) == [412, 409, 409])
    #expect(try await statuses([request]) == [200])
  }

  @Test("The same id of another type, and entries before the failure, are not affected")
  func others() async throws {
    #expect(try await lab.ward.put(Self.patient) == "201")
    let doctor = Own.doctor.with("id", "p1").with("identifier", nil)
    let entries = [Self.users[0], Self.failures[0], Own.entry(doctor), Self.entry("GET", "Practitioner/p1")]
    #expect(try await statuses(entries) == [200, 412, 201, 200])
  }
}
