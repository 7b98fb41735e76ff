import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetJSON
import QuartetNetwork

/// Builds the FHIR CapabilityStatement and OperationDefinitions. They are generated from the tables of searches and
/// operations that the server itself uses, so they list only what it supports.
enum CapabilityStatementBuilder {
  static let types: Set<String> = Set(ResourceValidator.resourceTypes).subtracting(["Parameters"])

  /// Serves `metadata`, `openapi.json` and the built-in OperationDefinitions, which need no authentication. Returns nil
  /// for any other request.
  static func answer(_ path: [String], to request: HTTPRequest, base: String, settings: FHIRServer.Settings)
    throws(Problem) -> HTTPResponse?
  {
    func ignoringQuery(_ response: HTTPResponse, besides used: [QueryItem] = []) -> HTTPResponse {
      let known: Set<String> = ResponseFormat.parameters.union(used.map(\.name))
      return response.warning(ofIgnored: request.queryItems?.filter { !known.contains($0.name) } ?? [])
    }
    if path == ["metadata"] { return ignoringQuery(.fhir(.ok, statement(base: base, settings: settings))) }
    if path == ["openapi.json"] { return ignoringQuery(.json(OpenAPI.document(base: base))) }
    guard path.first == "OperationDefinition" else { return nil }
    if path.count == 2 {
      return definitions(base: base).first { $0["id"]?.string == path[1] }.map { ignoringQuery(.fhir(.ok, $0)) }
    }
    let page = try PagingParameters(try request.decodedQuery(), at: path[0])
    let members = ["_id": "id", "code": "code", "name": "name", "url": "url"]
    guard path.count == 1, page.criteria.allSatisfy({ members[$0.name] != nil }) else { return nil }
    let found = definitions(base: base).filter { definition in
      page.criteria.allSatisfy { item in
        item.value.lowercased().split(separator: ",").contains(
          definition[members[item.name] ?? ""]?.string?.lowercased()[...] ?? "")
      }
    }
    // Leave an unknown id to the ordinary search, because it may belong to an imported OperationDefinition.
    if found.isEmpty, page.criteria.map(\.name) == ["_id"] { return nil }
    let entries = found.map {
      JSONValue.object(present: ["fullUrl": $0["url"], "resource": $0, "search": ["mode": "match"]])
    }
    let bundle: JSONValue = .object(present: [
      "resourceType": "Bundle", "type": "searchset", "total": .integer(found.count), "entry": .list(entries),
    ])
    return ignoringQuery(.fhir(.ok, bundle), besides: page.criteria)
  }

  /// Describes how this server authenticates its callers.
  private static func security(of settings: FHIRServer.Settings) -> JSONValue {
    var ways: [(code: String?, text: String)] = []
    if settings.name != nil {
      ways.append((nil, "A token from 'quartet token create', in 'Authorization: Bearer'"))
      if settings.https != nil { ways.append(("Certificates", "A client certificate of the cluster")) }
      if settings.openID != nil { ways.append(("OAuth", "An OpenID Connect provider's token, without SMART scopes")) }
    }
    let system: JSONValue = "http://terminology.hl7.org/CodeSystem/restful-security-service"
    let services: [JSONValue] = ways.map { code, text in
      .object(present: ["coding": code.map { [["system": system, "code": .string($0)]] }, "text": .string(text)])
    }
    var description: String =
      ways.isEmpty
      ? "The cluster has no TLS, so this server authenticates nobody and serves only loopback."
      : "The caller's roles decide each read and write."
    description += " A restricted record needs a reason in 'X-Break-Glass'."
    // Only the board's own pages get CORS headers, so other applications must not expect them.
    return .object(present: ["cors": false, "service": .list(services), "description": .string(description)])
  }

  static func statement(base: String, settings: FHIRServer.Settings) -> JSONValue {
    [
      "resourceType": "CapabilityStatement", "status": "active", "date": .string(UTCText.time(Clock.wall())),
      "kind": "instance", "software": ["name": "Quartet", "version": .string(Versions.program)],
      "implementation": ["description": "Urgent-care encounters of four nations", "url": .string(base)],
      "fhirVersion": "4.0.1", "format": ["json"],
      "rest": [
        [
          "mode": "server", "security": security(of: settings),
          "compartment": [
            "http://hl7.org/fhir/CompartmentDefinition/patient", "http://hl7.org/fhir/CompartmentDefinition/encounter",
          ],
          "resource": .array(types.sorted().map { capabilities(of: $0, base: base) }),
          "interaction": [
            [
              "code": "transaction",
              "documentation":
                "Takes POSTs and PUTs for one nation. To dispatch, prescribe or book, use the Encounter operations.",
            ],
            ["code": "batch"],
          ],
        ]
      ],
    ]
  }

  private static func capabilities(of type: String, base: String) -> JSONValue {
    var interactions = ["read", "vread", "history-instance", "search-type"]
    let isWritten = !PlainWriteRules.unwritableTypes.contains(type)
    if isWritten { interactions += ["create", "update"] }
    if type == R4.Encounter.type { interactions.append("delete") }
    let parameters = SearchDefinition.all(of: type).flatMap { search in
      search.parameters.map { parameter -> JSONValue in
        [
          "name": .string(parameter.name), "type": .string(parameter.kind),
          "documentation": .string("Supported only in this search: \(search.text)"),
        ]
      }
    }
    let filters = SearchRefinement.Filter.all(of: type).filter { filter in
      !parameters.contains { $0["name"]?.string == filter.name }
    }.map { filter -> JSONValue in
      [
        "name": .string(filter.name), "type": .string(filter.kind.rawValue),
        "documentation": "Filters the results of a search by another parameter.",
      ]
    }
    let reads = [R4.Patient.type: ["everything", "match"], R4.Encounter.type: ["everything"]][type] ?? []
    let own: [String] =
      FHIROperation.all.filter { $0.type == type }.map(\.name)
      + (SafetySummaryEndpoint.types.contains(type) ? [SafetySummaryEndpoint.name] : [])
    let operations =
      reads.map { ($0, "http://hl7.org/fhir/OperationDefinition/\(type)-\($0)") }
      + own.map { ($0, "\(base)/OperationDefinition/\($0)") }
    return .object(present: [
      "type": .string(type), "interaction": .array(interactions.map { ["code": .string($0)] }),
      "versioning": isWritten ? "versioned-update" : "versioned", "readHistory": true,
      "updateCreate": .bool(isWritten), "conditionalCreate": .bool(isWritten), "conditionalUpdate": .bool(isWritten),
      "conditionalRead": "not-match",
      "searchInclude": .list(SearchIncludes.values(of: type).map { .string($0) }),
      "searchParam": .array(parameters + filters),
      "operation": .list(operations.map { ["name": .string($0), "definition": .string($1)] }),
    ])
  }

  private static func definitions(base: String) -> [JSONValue] {
    var read: JSONValue = definition(
      SafetySummaryEndpoint.name, SafetySummaryEndpoint.summary, on: SafetySummaryEndpoint.types, inputs: [],
      outputs: SafetySummaryEndpoint.outputs, base: base)
    read.setMember("affectsState", to: false)
    return FHIROperation.all.map {
      definition(
        $0.name, $0.summary, on: [$0.type], takesID: $0.takesID, inputs: $0.inputs, outputs: $0.outputs, base: base)
    } + [read]
  }

  private static func definition(
    _ name: String, _ summary: String, on types: [String], takesID: Bool = true, inputs: [OperationParameter],
    outputs: [OperationParameter], base: String
  ) -> JSONValue {
    [
      "resourceType": "OperationDefinition", "id": .string(name), "url": .string("\(base)/OperationDefinition/\(name)"),
      "name": .string(name.prefix(1).uppercased() + name.dropFirst()), "status": "active",
      "kind": "operation", "description": .string(summary), "affectsState": true, "code": .string(name),
      "resource": .array(types.map { .string($0) }), "system": false, "type": .bool(!takesID),
      "instance": .bool(takesID),
      "parameter": .array(inputs.map { $0.definition(use: "in") } + outputs.map { $0.definition(use: "out") }),
    ]
  }
}
