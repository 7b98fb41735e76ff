import QuartetEncounters
import QuartetJSON
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

/// One test request, and the patient fields that its response may reveal.
struct RouteProbe: Hashable {
  typealias Fields = Set<MarkedPatient.Field>

  var path: String
  var method = "GET"
  var body: JSONValue?
  /// True if the route needs no credentials.
  var isPublic = false
  var isStream = false
  var ofOrdinary = Fields(MarkedPatient.Field.allCases)
  /// The restricted patient's fields that roles other than `auditor` may see without a break-glass reason.
  var ofRestricted: Fields = [.scene, .danger]
  /// True if the access log records the request under its queue instead of its patients.
  var isQueue = false

  /// The request without its resource ids.
  var route: String { "\(method) \(path.replacing(/\be-[\w-]+(,\w+\/e-[\w-]+)*/, with: "ID")) \(body?.text() ?? "")" }

  static func empty(_ path: String, isPublic: Bool) -> RouteProbe {
    RouteProbe(path: path, isPublic: isPublic, ofOrdinary: [], ofRestricted: [])
  }
}

/// Lists who may see which patient data on each route of `quartet serve`. A route, search or operation that is missing
/// here fails the build or the test.
struct RouteExpectations {
  let patients: [MarkedPatient]
  /// The resources that answers have named so far, as `Type/id`.
  var names: Set<String> = []

  private static let base = "/fhir/R4/"
  private static let reportStart = Instant.now.adding(seconds: -3_600)
  /// The operations whose responses contain only ids and warnings.
  private static let operations = """
    takeCall openEncounter amendEncounter recordTriage setDisposition moveEncounter transferCare closeEncounter
    cancelEncounter markEnteredInError reopenEncounter linkPatient finishLink requestAmbulance requestCallback
    issuePrescription registerPatient amendPatient correctNumber mergePatients recordAllergy endAllergy upgradePriority
    downgradePriority claimTask releaseTask allocateUnit updateUnitStatus rejectTask standDown mutualAid moveCallback
    withdrawUnitStatus
    claimCallback putBackCallback completeCallback cancelCallback publishSlots withdrawSlot bookAppointment
    rebookAppointment cancelAppointment markAttendance recordDispense cancelItem cancelPrescription claimMessage
    putBackMessage acknowledgeMessage giveUpMessage voidDispense correctEncounter recordSupply
    """.split(whereSeparator: \.isWhitespace)

  static func fields(readableBy role: String) throws -> RouteProbe.Fields {
    let all = RouteProbe.Fields(MarkedPatient.Field.allCases)
    let ofPatientsAndCalls: RouteProbe.Fields = [.name, .home, .phone, .note, .complaint, .danger, .assault]
    let table = [
      "administrator": all, "records": all, "serve": all, "auditor": all,
      "call-handling": all.subtracting([.drug]), "dispatch": all.subtracting([.drug]), "booking": ofPatientsAndCalls,
      "prescribing": ofPatientsAndCalls.union([.finding, .allergy, .drug]), "safety-reader": [.drug],
    ]
    return try #require(table[role], "the role \(role) has no expectation")
  }

  private func names(_ types: String...) -> [String] {
    names.filter { name in types.contains { name.hasPrefix($0 + "/") } }.sorted()
  }

  func probes(of route: ServeRoute) throws -> [RouteProbe] {
    let onBoard: RouteProbe.Fields = [.scene, .danger, .complaint]
    return switch route {
    case .liveness: [.empty("/livez", isPublic: true)]
    case .readiness: [.empty("/readyz", isPublic: true)]
    case .metrics: [.empty("/metrics", isPublic: true)]
    case .redirect: [.empty("/", isPublic: true)]
    case .unknown: [.empty("/other", isPublic: true)]
    case .boardFile: [.empty("/board", isPublic: true), .empty("/cluster", isPublic: true)]
    case .boardServers: [.empty("/board/servers", isPublic: true)]
    case .boardCluster: [.empty("/board/cluster", isPublic: false)]
    case .boardQueues: [.empty("/board/queues", isPublic: false)]
    case .boardReport:
      [
        .empty(
          "/board/report?service=england/RX6&since=\(Self.reportStart)&before=2099-01-01T00:00:00Z",
          isPublic: false)
      ]
    case .boardSession: [RouteProbe(path: "/board/session", method: "POST", ofOrdinary: [], ofRestricted: [])]
    case .boardCall:
      names("Task").map {
        RouteProbe(path: "/board/call?task=\($0.dropFirst(5))", ofRestricted: onBoard.union([.allergy]))
      }
    case .boardEvents:
      [RouteProbe(path: "/board/events?service=england/RX6", isStream: true, ofRestricted: onBoard, isQueue: true)]
    case .feed:
      [RouteProbe(path: Self.base + "Task/$feed?dispatch-queue=england/RX6&_include=*", isStream: true, isQueue: true)]
    case .fhir: try FHIRRoute.allCases.flatMap(probes) + [.empty(Self.base + "metadata", isPublic: true)]
    }
  }

  private func probes(of route: FHIRRoute) throws -> [RouteProbe] {
    func get(_ path: String) -> RouteProbe { RouteProbe(path: Self.base + path) }
    func post(_ path: String, _ body: JSONValue?) -> RouteProbe {
      RouteProbe(path: Self.base + path, method: "POST", body: body)
    }
    switch route {
    case .base:
      return try patients.flatMap { patient in
        let read: JSONValue = ["request": ["method": "GET", "url": .string("\(patient.records[1])/$everything")]]
        let find: JSONValue = [
          "resource": try patient.details,
          "request": ["method": "POST", "url": .string("Patient?identifier=\(patient.number)")],
        ]
        return [("batch", read), ("transaction", find)].map {
          post("", ["resourceType": "Bundle", "type": .string($0), "entry": [$1]])
        }
      }
    case .type:
      return try CapabilityStatementBuilder.types.flatMap(SearchDefinition.all).flatMap(probes)
        + patients.map { post("Patient?identifier=\($0.number)", try $0.details) }
    case .searchByForm: return patients.map { post("Patient/_search?identifier=\($0.number)", nil) }
    case .match:
      return try patients.map {
        post(
          "Patient/$match",
          ["resourceType": "Parameters", "parameter": [["name": "resource", "resource": try $0.details]]])
      }
    case .resource: return names.map(get)
    case .everything: return names("Patient", "Encounter").map { get("\($0)/$everything") }
    case .safety:
      return names("Encounter", "MedicationRequest").map {
        RouteProbe(path: Self.base + "\($0)/$safetySummary", ofRestricted: [.allergy, .danger])
      }
    case .compartment: return names("Patient", "Encounter").map { get("\($0)/Observation") }
    case .history: return names.map { get("\($0)/_history") }
    case .version: return names.map { get("\($0)/_history/1") }
    case .unknown: return [.empty(Self.base + "Patient/a/b/c", isPublic: false)]
    // Operations change the records, so they are tested last: see `writes`.
    case .operation: return []
    }
  }

  private func probes(of search: SearchDefinition) throws -> [RouteProbe] {
    let name = search.parameters[0].name
    let (people, calls) = (names("Patient"), names("Encounter"))
    // One code path serves all types by patient, so skip the rarer types of which nothing is stored.
    let isRare = SearchDefinition.typesInRecord.contains(search.type) && !SaveResources.types.contains(search.type)
    if isRare, ["patient", "subject"].contains(name), names(search.type).isEmpty { return [] }
    let identifiers =
      patients.map { "urn:ward%7C\($0.serial)" } + (search.type == "Patient" ? patients.map(\.number) : [])
    let table: [String: [String]] = [
      "_id": [names(search.type).joined(separator: ",")].filter { !$0.isEmpty }, "identifier": identifiers,
      "patient": people, "subject": people, "encounter": calls, "context": calls, "for-encounter": calls,
      "part-of": calls, "holds-slot": patients.map(\.slot), "open-at": ["england/X26", "england/X26&_sort=date"],
      "service-provider": ["england/X26&_lastUpdated=ge2020"],
      "dispatch-queue": ["england/RX6"], "callback-queue": ["england/RX6"], "unit": ["england/RX6/A1"],
      "service": ["england/2000099999"], "pharmacy": ["FH542", "FH542&status=active"], "outbox": ["england/eps"],
      "group-identifier": try patients.map {
        "\(Vocabulary.prescriptionNumber)%7C\(try Sample.prescriptionNumber($0.serial))"
      },
    ]
    return try #require(table[name], "the search \(search.type)?\(name) has no expectation").map { value in
      var probe = RouteProbe(path: Self.base + "\(search.type)?\(name)=\(value)&_include=*")
      probe.isQueue = name.hasSuffix("-queue") || name == "outbox"
      if name == "pharmacy" { probe.ofRestricted = [.drug, .allergy] }
      return search.type == AuditEventEndpoint.type ? .empty(probe.path + "&_count=5", isPublic: false) : probe
    }
  }

  /// Every operation, PUT and DELETE on one of the given resources of its type.
  func writes(on targets: [String]) -> [RouteProbe] {
    func target(_ type: String) -> String { targets.first { $0.hasPrefix(type + "/") } ?? "\(type)/none" }
    var probes = FHIROperation.all.map { operation in
      #expect(Self.operations.contains(operation.name[...]), "\(operation.name) has no expectation")
      return RouteProbe(
        path: Self.base + (operation.takesID ? target(operation.type) : operation.type) + "/$\(operation.name)",
        method: "POST", body: OperationExamples.example(of: operation), ofOrdinary: [.allergy], ofRestricted: [.allergy]
      )
    }
    probes += FHIRWriter.updatedTypes.map { type in
      let blind = OperationExamples.resources[type]?.with("id", .string(String(target(type).dropFirst(type.count + 1))))
      return RouteProbe(
        path: Self.base + target(type), method: "PUT", body: blind?.with("meta", ["versionId": "1"]), ofRestricted: [])
    }
    probes.append(RouteProbe(path: Self.base + target("Encounter"), method: "DELETE", ofRestricted: []))
    // Issue the prescription first, while the call is still open, because its warning mentions the allergy.
    return probes.filter { $0.path.hasSuffix("$issuePrescription") } + probes
  }
}
