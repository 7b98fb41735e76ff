import QuartetBase
import QuartetJSON
import QuartetTestSupport
import Testing

/// Real FHIR files where they are at hand, and always a bundle built here.
private struct Samples {
  var texts: [(name: String, bytes: [UInt8])] = [("built here", Samples.bundle(entries: 400))]

  init() {
    for name in FHIRSamples.names { texts.append((name, (try? FHIRSamples.bytes(name)) ?? [])) }
  }

  static func bundle(entries: Int) -> [UInt8] {
    let observation = JSONValue.object(present: [
      "resourceType": "Observation", "status": "final",
      "code": ["coding": [["system": "http://snomed.info/sct", "code": "271594007", "display": "Syncope (disorder)"]]],
      "valueQuantity": ["value": .number(JSONNumber("36.60")!), "unit": "°C", "code": "Cel"],
      "note": [["text": "first line\nsecond \"line\""]],
      "subject": ["reference": "urn:uuid:9589fb37-87a2-48d8-968f-b371429208a8"],
      "effectiveDateTime": "2026-01-10T15:00:00+00:00",
    ])
    let list = JSONValue.array(Array(repeating: ["resource": observation], count: entries))
    return (["resourceType": "Bundle", "type": "collection", "entry": list] as JSONValue).serialized(.pretty)
  }
}

@Suite struct FHIRSampleTests {
  @Test("Every FHIR file parses, and its compact text is a fixed point with each number's text kept")
  func fixedPoint() throws {
    for (name, bytes) in Samples().texts {
      let value = try JSONValue(parsing: bytes)
      let compact = value.serialized()
      let again = try JSONValue(parsing: compact)
      #expect(again == value, "\(name)")
      #expect(again.serialized() == compact, "\(name)")
      #expect(compact.count <= bytes.count + 64, "\(name)")
    }
  }

  @Test("A bundle of 10 MB parses, which a quadratic parser would not finish", .hangLimit)
  func large() throws {
    let bytes = Samples.bundle(entries: 15_000)
    #expect(bytes.count > 10_000_000)
    #expect(try JSONValue(parsing: bytes)["entry"]?.array?.count == 15_000)
  }
}
