import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServerSupport

@Suite("The routes of the FHIR server", .serialized, .hangLimit)
struct ServeRoutes {
  @Test("A resource is created, revised by its version, and read with its history")
  func versions() async throws {
    try await FHIRCaller.withServer { caller, _ in
      let patient = try await caller.create(Sample.patient("9434765919"))
      let quantity = try JSONValue(parsing: #"{"value":1.00}"#)
      let name = try await caller.create(
        Sample.observation(of: patient).with("valueQuantity", quantity).with("id", "mine"))
      let first = try await caller.send("GET", name)
      #expect(first.text.contains("1.00") && first.headers["etag"] == #"W/"1""# && name != "Observation/mine")
      #expect(try await caller.send("GET", name, nil, "if-none-match: 1").status == 304)
      let amended = try #require(first.json).with("status", "amended")
      #expect(try await caller.send("PUT", name, amended.with("meta", nil)).verdict == "428 no-version")
      #expect(try await caller.send("PUT", name, amended).json?["meta"]?["versionId"] == "2")
      #expect(try await caller.send("PUT", name, amended).verdict == "412 conflict")
      let other = try await caller.create(Sample.patient("9434765870", family: "Price"))
      let moved = amended.with("subject", ["reference": .string(other)])
      #expect(try await caller.send("PUT", name, moved, #"if-match: W/"2""#).verdict == "409 anothers-record")
      #expect(try await caller.get("\(name)/_history/1")["status"] == "final")
      #expect(try await caller.send("GET", "\(name)/_history/3").status == 404)
      let page = try await caller.get("\(name)/_history?_count=1")
      #expect(page["total"] == 2 && page["entry"]?[0]?["resource"]?["status"] == "amended")
      #expect(try await caller.get(#require(page.nextLink))["entry"]?[0]?["resource"]?["status"] == "final")
      let stored = try await caller.get(patient)
      let stranger = try Sample.patient("9434765919", family: "Rees", born: "2001-09-09").with(
        "name", [["family": "Rees", "given": ["Huw"]]])
      #expect(
        try await caller.send("PUT", patient, stranger.with("id", stored["id"]), "if-match: 1").verdict
          == "409 anothers-record")
      #expect(try await caller.send("PUT", patient, stored.with("active", false)).status == 422)
      let call = try await caller.open()
      for _ in 0..<2 { #expect(try await caller.send("DELETE", call).status == 200) }
      #expect(try await caller.send("GET", call).status == 410)
      #expect(try await caller.find("\(call)/_history").count == 2)
    }
  }

  @Test("A conditional create finds its patient, and a transaction stores all or nothing")
  func creating() async throws {
    try await FHIRCaller.withServer { caller, _ in
      let (ada, query) = (try Sample.patient("9434765919"), "identifier=\(Sample.nhs)|9434765919")
      let made = try await caller.send("POST", "Patient?\(query)", ada)
      let found = try await caller.send("POST", "Patient", ada, "if-none-exist: \(query)")
      #expect(made.status == 201 && found.status == 200 && made.json?.name == found.json?.name)
      #expect(try await caller.send("POST", "Patient", ada).verdict == "409 duplicate")
      #expect(try await caller.send("POST", "Patient?\(query)", ada.with("birthDate", "1990-12-24")).status == 409)
      #expect(try await caller.send("POST", "Patient?name=Okafor", ada).verdict == "400 not-served")
      func transaction(_ resources: JSONValue...) async throws -> RawHTTP.Answer {
        let entries = resources.enumerated().map { place, resource -> JSONValue in
          [
            "fullUrl": .string("urn:uuid:\(place)"), "resource": resource,
            "request": ["method": "POST", "url": resource["resourceType"] ?? ""],
          ]
        }
        return try await caller.send(
          "POST", "", ["resourceType": "Bundle", "type": "transaction", "entry": .array(entries)])
      }
      let (price, search) = (
        try Sample.patient("9434765870", family: "Price"), "Patient?identifier=\(Sample.nhs)|9434765870"
      )
      let call = Sample.encounter.with("status", "arrived").with("subject", ["reference": "urn:uuid:0"])
      #expect(
        try await transaction(price, call, Sample.observation(of: "urn:uuid:0", in: "Encounter/none")).status >= 400)
      let misfiled = Sample.observation(of: try #require(made.json?.name), in: "urn:uuid:1")
      #expect(try await transaction(price, call, misfiled).status == 422)
      #expect(try await caller.find(search).isEmpty)
      let link: JSONValue = [["url": "https://example.org/seen-in", "valueUri": "urn:uuid:1"]]
      let finding = Sample.observation(of: "urn:uuid:0", in: "urn:uuid:1").with("extension", link)
        .with("note", [["text": "urn:uuid:1"]]).with(
          "identifier", [["system": "https://example.org/id", "value": "urn:uuid:1"]])
      let done = try await transaction(price, call, finding)
      let names = (done.json?["entry"]?.array ?? []).compactMap {
        $0["response"]?["location"]?.string?.replacing("/_history/1", with: "")
      }
      try #require(names.count == 3, "\(done.text)")
      #expect(try await Set(caller.find("\(names[1])/$everything")) == Set(names))
      let stored = try #require(try await caller.send("GET", names[2]).json)
      #expect(stored["extension"]?[0]?["valueUri"]?.string == names[1])
      #expect(stored["note"] == finding["note"] && stored["identifier"] == finding["identifier"])
    }
  }

  @Test("Pages lose and repeat nothing while the list changes, and end by name when their moment is compacted")
  func paging() async throws {
    try await FHIRCaller.withServer { caller, store in
      var tasks: [String] = []
      for _ in 0..<5 { tasks.append(try await caller.requestAmbulance("C3")) }
      let query = "Task?dispatch-queue=england/RX6"
      var page = try await caller.get(query + "&_count=2")
      #expect(page["total"] == nil)
      var (seen, last) = (page.entries, "")
      try await caller.does("\(tasks[4])/$standDown", ["reason": "walked in"])
      while let next = page.nextLink {
        _ = try await caller.requestAmbulance("C1")
        (page, last) = (try await caller.get(next), next)
        seen += page.entries
      }
      #expect(seen.sorted() == tasks.sorted() && page["total"] == 5)
      let count = try await caller.get(query + "&_summary=count")
      #expect(count["total"] == 6 && count["entry"] == nil)
      let england = store.keyspace("england")
      try await england.compact(england.get("k").revision)
      #expect(
        try await caller.send("GET", String(last.trimmingPrefix("http://\(caller.address)"))).verdict
          == "410 compacted")
    }
  }

  @Test("The commands of the page take a call")
  func page() async throws {
    let page = LabFiles.text(of: Lab.package + "/Sources/Server/Serve/README.md")
    let script = try #require(page.split(separator: "```").first { $0.hasPrefix("sh\n") }).dropFirst(3)
    try await FHIRCaller.withServer { caller, _ in
      try await onThread {
        try LabFiles.run("sh", "-ec", "exec >/dev/null\n" + script.replacing("localhost:7403", with: caller.address))
      }
      #expect(try await caller.find("Task?dispatch-queue=england/Z17K2").count == 1)
    }
  }

  @Test("A request that stalls gets 408, and one that is cut off stores nothing")
  func unfinished() async throws {
    try await FHIRCaller.withServer { caller, store in
      let head = "POST /fhir/R4/Patient HTTP/1.1\r\nhost: \(caller.address)\r\ncontent-type: application/json\r\n"
      let bytes = Array((head + "content-length: 99\r\n\r\n" + #"{"resourceType":"Patient"}"#).utf8)
      _ = try await RawConnection(to: caller.address, as: nil, sending: bytes, hangsUp: true).end()
      let stalled = try await RawConnection(to: caller.address, as: nil, sending: bytes).end().text
      #expect(stalled.hasPrefix("HTTP/1.1 408") && stalled.contains("OperationOutcome"))
      #expect(
        try await store.keyspace("england").range(RangeQuery(range: KeyRange(prefix: "r/"))).value.items.isEmpty)
    }
  }

  @Test("What is malformed, huge or not served is refused by name, and no answer repeats a patient's number")
  func refusals() async throws {
    try await FHIRCaller.withServer { caller, _ in
      let (task, number) = (try await caller.requestAmbulance(), "9434765919")
      let id = "x-request-id: \(Identifier.random())"
      let holder = #"{"resourceType":"Parameters","parameter":[{"name":"holder","valueString":"a"}]}"#
      let cases: [(method: String, path: String, body: String, header: String, verdict: String)] = [
        ("GET", "Patient?name=\(number)", "", "prefer: handling=lenient", "400 not-served"),
        ("GET", "Patient?\(number)", "", "", "400 not-served"), ("GET", "Patient", "", "", "400 not-served"),
        ("GET", "Patient?identifier=urn:other|\(number),urn:other|2", "", "", "400 bad-request"),
        ("GET", "Encounter?patient=a,b", "", "", "400 bad-request"),
        ("GET", "Patient?_id=a&_sort=name", "", "", "400 not-served"),
        ("GET", "Patient?_id=a&_page=1.2", "", "", "400 bad-request"),
        ("GET", "Patient/_history", "", "", "400 not-served"),
        ("GET", "Slot?service=england/1&start=%3E%3D2099&start=lt2099", "", "", "400 bad-request"),
        ("GET", "\(task)?_sort=id", "", "", "400 not-served"),
        ("GET", "\(task)?_format=xml", "", "", "406 not-served"),
        ("GET", task, "", "accept: application/fhir+xml", "406 not-served"),
        ("GET", "Patient/none", "", "", "404 not-found"),
        ("GET", "Patients/1", "", "", "404 not-found"), ("GET", "Patient/%ff", "", "", "400 bad-request"),
        ("GET", task, "", "origin: https://other.example", "403 foreign-origin"),
        ("PATCH", task, "[]", "", "405 not-served"),
        ("GET", "\(task)/$claimTask", "", "", "405 not-served"),
        ("POST", "Patient/$validate", "", "", "404 not-served"),
        ("POST", "\(task)/$claimTask", holder, "", "400 bad-request"),
        ("POST", "\(task)/$claimTask", "", id, "400 bad-request"),
        ("POST", "\(task)/$claimTask", holder, "x-request-id: \(Identifier.zero)", "400 bad-request"),
        ("POST", "\(task)/$claimTask", holder.replacing("valueString", with: "valueCode"), id, "400 bad-request"),
        ("POST", "\(task)/$releaseTask", holder, id, "400 bad-request"),
        ("POST", "", #"{"resourceType":"Bundle","type":"collection"}"#, "", "400 not-served"),
        ("POST", "Patient", #"{"resourceType":"Patient","id":"\#(number)"#, "", "400 bad-request"),
        ("POST", "Patient", #"{"resourceType":"Patient","birthDate":"\#(number)"}"#, "", "422 invalid"),
        ("POST", "Patient", #"{"resourceType":"Patient"}"#, "content-type: text/plain", "415 not-served"),
        ("POST", "Patient", String(repeating: "[", count: 100_000), "", "400 bad-request"),
        ("POST", "Patient", String(repeating: " ", count: (1 << 20) + 1), "", "413 bad-http"),
      ]
      for one in cases {
        let answer = try await caller.send(
          one.method, one.path, bytes: Array(one.body.utf8), one.header.isEmpty ? [] : [one.header])
        #expect(
          answer.verdict == one.verdict && !answer.text.contains(number), "\(one.method) \(one.path): \(answer.text)")
      }
      #expect(try await caller.send("PUT", task, [:]).text.contains("$allocateUnit"))
      let rebound = "GET /fhir/R4/\(task) HTTP/1.1\r\nhost: other.example\r\nconnection: close\r\n\r\n"
      #expect(
        try await RawConnection(to: caller.address, as: nil, sending: Array(rebound.utf8)).end().text.hasPrefix(
          "HTTP/1.1 421"))
      let request = Identifier.random()
      #expect(
        try await caller.call("\(task)/$claimTask", ["holder": "a"], as: .random(), ["if-match: 9"]).verdict
          == "412 conflict")
      #expect(try await caller.call("\(task)/$claimTask", ["holder": "a"], as: request).status == 200)
      #expect(
        try await caller.call("\(task)/$claimTask", ["holder": "b"], as: request).verdict == "409 request-reused")
    }
  }
}
