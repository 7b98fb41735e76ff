import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Generates the OpenAPI 3.0 document from the tables of searches and operations that the server itself uses.
enum OpenAPI {
  private static let mediaType: String = "application/fhir+json"
  static let text: JSONValue = ["type": "string"]

  static func document(base: String) -> JSONValue {
    let types = CapabilityStatementBuilder.types.sorted().filter { SearchDefinition.all(of: $0).count > 1 }
    let paths = FHIROperation.all.map(path) + types.flatMap(paths) + generalPaths
    return [
      "openapi": "3.0.3",
      "info": ["title": "Quartet", "version": .string(Versions.program), "description": .string(guide)],
      "servers": [["url": .string(base)]],
      "security": [["token": []], [:]],
      "paths": .object(paths),
      "components": [
        "securitySchemes": ["token": ["type": "http", "scheme": "bearer"]],
        "schemas": .object(prioritySchemas + failureSchemas),
        "parameters": sharedParameters, "headers": sharedResponseHeaders,
        "responses": .object(failures.map { JSONMember($0.name, $0.response) }),
      ],
    ]
  }

  // MARK: Paths

  private static func path(of operation: FHIROperation) -> JSONMember {
    let requestID = parameter(SharedHeader.requestID.name, in: "header", SharedHeader.requestID.description, true)
    let item = route(
      operation.name, operation.type, operation.summary, (operation.takesID ? [id, ifMatch] : []) + [requestID],
      access: .operation,
      takes: content(parameters(operation.inputs), example: OperationExamples.example(of: operation)),
      gives: content(parameters(operation.outputs)))
    return JSONMember("/" + operation.route.replacing("/ID/", with: "/{id}/"), ["post": item])
  }

  private static func paths(of type: String) -> [JSONMember] {
    let searches = SearchDefinition.all(of: type)
    var seen: Set<String> = []
    var criteria: [JSONValue] = []
    for one in searches.flatMap(\.parameters) where seen.insert(one.name).inserted {
      criteria.append(parameter(one.name, in: "query", one.form, schema: one.times.contains(2) ? list(of: text) : text))
    }
    let filters = SearchRefinement.Filter.all(of: type)
    for one in filters where seen.insert(one.name).inserted {
      criteria.append(parameter(one.name, in: "query", "Narrows a search: \(one.kind.form)", schema: list(of: text)))
    }
    let orders = filters.filter { $0.kind == .date }.flatMap { [$0.name, "-\($0.name)"] }
    if !orders.isEmpty { criteria.append(parameter("_sort", in: "query", "", schema: choice(orders))) }
    let includes = SearchIncludes.values(of: type)
    if !includes.isEmpty { criteria.append(parameter("_include", in: "query", "", schema: list(of: choice(includes)))) }
    let summary = "Searches in one of these ways: " + searches.map(\.text).joined(separator: "; ")
    let search: JSONValue =
      type == R4.Task.type
      ? route(
        "search\(type)", type, summary, criteria + paging + [ifQueueChanged], gives: bundle, headers: [.entityTag],
        or: notModified)
      : route("search\(type)", type, summary, criteria + paging, gives: bundle)
    let whole = content(resource(type))
    var onType: JSONValue = ["get": search]
    var onInstance: JSONValue = ["get": read("read\(type)", type, [id], whole)]
    if let example = OperationExamples.resources[type], SaveResources.types.contains(type) {
      let body = content(resource(type), example: example)
      onType.setMember("post", to: create("create\(type)", type, [], takes: body, gives: whole))
      onType.setMember("put", to: update("update\(type)ByIdentifier", type, [identifier], whole))
    }
    if FHIRWriter.updatedTypes.contains(type) {
      onInstance.setMember("put", to: update("update\(type)", type, [id], whole))
    }
    if type == R4.Encounter.type {
      onInstance.setMember(
        "delete",
        to: route(
          "delete\(type)", type, "Marks the encounter as entered in error.", [id], access: .write, gives: outcome))
    }
    var paths = [JSONMember("/\(type)", onType), JSONMember("/\(type)/{id}", onInstance)]
    if [R4.Patient.type, R4.Encounter.type].contains(type) {
      let everything = route(
        "everythingOf\(type)", type, "Reads the \(type)'s resources, and those that they refer to.", [id] + paging,
        gives: bundle,
        headers: [.withheld]
      )
      paths.append(JSONMember("/\(type)/{id}/$everything", ["get": everything]))
    }
    if SafetySummaryEndpoint.types.contains(type) {
      let summary = route(
        "\(SafetySummaryEndpoint.name)Of\(type)", type, SafetySummaryEndpoint.summary, [id],
        gives: content(parameters(SafetySummaryEndpoint.outputs)))
      paths.append(JSONMember("/\(type)/{id}/$\(SafetySummaryEndpoint.name)", ["get": summary]))
    }
    return paths
  }

  private static var generalPaths: [JSONMember] {
    let instance = [parameter("type", in: "path", "Any FHIR R4 resource type.", true), id]
    let writtenType = parameter(
      "type", in: "path",
      "A FHIR R4 resource type that `metadata` lists as writable. "
        + "If the resource must be written through an operation, the error names that operation.", true)
    let any = content(["type": "object", "additionalProperties": true])
    let question = OperationExamples.parameters(["resource": OperationExamples.patient], for: MatchParameters.inputs)
    let queues = ["dispatch-queue", "callback-queue"].map {
      parameter($0, in: "query", "The service, as NATION/ODS. Give either dispatch-queue or callback-queue.")
    }
    let feed =
      queues + [
        parameter("_include", in: "query", "", schema: list(of: choice(SearchIncludes.values(of: R4.Task.type)))),
        parameter("Last-Event-ID", in: "header", "The id of the last event that was received."),
      ]
    let version = parameter("version", in: "path", "", true)
    let all: [(path: String, method: String, route: JSONValue)] = [
      (
        "/Patient/$match", "post",
        route(
          "match", "Patient", "Finds a person's records.", [],
          takes: content(parameters(MatchParameters.inputs), example: question), gives: bundle)
      ),
      (
        "/Task/$feed", "get",
        route("feed", "Task", feedSummary, feed, access: .feed, gives: ["text/event-stream": ["schema": text]])
      ),
      (
        "/", "post",
        route(
          "transaction", "General", "Runs a transaction for one patient, or a batch.", [], access: .batch,
          takes: bundle, gives: bundle)
      ),
      (
        "/metadata", "get",
        route("metadata", "General", "Lists the server's capabilities.", [], access: .metadata, gives: any)
      ),
      ("/{type}", "post", create("create", "General", [writtenType], takes: any, gives: any)),
      ("/{type}", "put", update("updateByIdentifier", "General", [writtenType, identifier], any)),
      ("/{type}/{id}", "get", read("read", "General", instance, any)),
      ("/{type}/{id}", "put", update("update", "General", [writtenType, id], any)),
      (
        "/{type}/{id}/_history", "get",
        route("history", "General", "Lists a resource's versions.", instance, gives: bundle)
      ),
      (
        "/{type}/{id}/_history/{version}", "get",
        route("version", "General", "Reads one version of a resource.", instance + [version], gives: any)
      ),
    ]
    var paths: JSONValue = [:]
    for (path, method, route) in all {
      paths.setMember(path, to: .object((paths[path]?.members ?? []) + [JSONMember(method, route)]))
    }
    return paths.members ?? []
  }

  private static let feedSummary: String = """
    Streams a queue's changes as the server-sent events `queue`, `change`, `heartbeat`, `behind` and `end`. After \
    five seconds without an event, or on a `behind` event, reconnect to the next server with Last-Event-ID.
    """

  private static func read(_ name: String, _ tag: String, _ parameters: [JSONValue], _ body: JSONValue) -> JSONValue {
    let condition = parameter("If-None-Match", in: "header", "The ETag of your copy.")
    return route(
      name, tag, "Reads a resource.", parameters + [condition], gives: body, headers: [.entityTag], or: notModified)
  }

  private static func create(
    _ name: String, _ tag: String, _ parameters: [JSONValue], takes body: JSONValue, gives answer: JSONValue
  ) -> JSONValue {
    let condition = parameter("If-None-Exist", in: "header", "identifier=SYSTEM|VALUE")
    return route(
      name, tag, "Creates a resource.", parameters + [condition], access: .write, takes: body, gives: answer, as: "2XX",
      headers: [.entityTag, .location])
  }

  private static func update(_ name: String, _ tag: String, _ parameters: [JSONValue], _ body: JSONValue) -> JSONValue {
    let headers: [SharedHeader] = [.entityTag, .location]
    let created = response("The resource was created.", body, headers: RouteKind.write.responseHeaders + headers)
    return route(
      name, tag, "Updates a resource, or creates it if it does not exist.", parameters + [ifMatch], access: .write,
      takes: body,
      gives: body, headers: headers, or: JSONMember("201", created))
  }

  // MARK: Parts of a route

  private static let id = parameter("id", in: "path", "", true)
  private static let ifMatch = parameter("If-Match", in: "header", "The expected version, such as W/\"3\".")
  private static let identifier = parameter("identifier", in: "query", "SYSTEM|VALUE", true)
  private static let ifQueueChanged = parameter(
    "If-None-Match", in: "header", "With dispatch-queue or callback-queue: the last response's ETag, from any server.")
  private static let notModified = JSONMember("304", response("Your copy is current.", .none, headers: [.entityTag]))
  private static let paging: [JSONValue] = [
    parameter("_count", in: "query", "", schema: ["type": "integer", "minimum": 0]),
    parameter("_partial", in: "query", "Leaves out the nations that are unreachable.", schema: ["type": "boolean"]),
  ]
  private static let bundle = content(resource("Bundle"))
  private static let outcome = content(resource("OperationOutcome"))

  private static func route(
    _ name: String, _ tag: String, _ summary: String, _ parameters: [JSONValue], access: RouteKind = .read,
    takes body: JSONValue? = nil, gives answer: JSONValue, as status: String = "200", headers: [SharedHeader] = [],
    or otherSuccess: JSONMember? = nil
  ) -> JSONValue {
    var responses = [
      JSONMember(status, response("The request succeeded.", answer, headers: access.responseHeaders + headers))
    ]
    if let otherSuccess { responses.append(otherSuccess) }
    responses += failures.map { JSONMember($0.status, component("responses", $0.name)) }
    let shared: [JSONValue] = access.requestHeaders.map { component("parameters", $0.name) }
    return .object(present: [
      "operationId": .string(name), "tags": [.string(tag)], "summary": .string(summary),
      "parameters": .list(parameters + shared),
      "requestBody": body.map { ["required": true, "content": $0] },
      "responses": .object(responses),
    ])
  }

  static func response(_ description: String, _ content: JSONValue?, headers: [SharedHeader]) -> JSONValue {
    let named: [JSONMember] = headers.map { JSONMember($0.name, component("headers", $0.name)) }
    return .object(present: ["description": .string(description), "headers": .object(named), "content": content])
  }

  static func component(_ section: String, _ name: String) -> JSONValue {
    ["$ref": .string("#/components/\(section)/\(name)")]
  }

  static func parameter(
    _ name: String, in place: String, _ description: String, _ isRequired: Bool = false, schema: JSONValue = text
  ) -> JSONValue {
    .object(present: [
      "name": .string(name), "in": .string(place), "required": .bool(isRequired),
      "description": .text(description.isEmpty ? nil : description), "schema": schema,
    ])
  }

  static func content(_ schema: JSONValue, example: JSONValue? = nil) -> JSONValue {
    .object([JSONMember(mediaType, .object(present: ["schema": schema, "example": example]))])
  }

  // MARK: Schemas

  static func list(of element: JSONValue) -> JSONValue { ["type": "array", "items": element] }
  static func choice(_ codes: [String]) -> JSONValue {
    ["type": "string", "enum": .array(codes.map { .string($0) })]
  }

  /// Returns a resource's schema. It sets `additionalProperties`, because generated clients drop fields that a schema
  /// does not explicitly allow.
  private static func resource(_ type: String) -> JSONValue {
    [
      "type": "object", "required": ["resourceType"], "properties": ["resourceType": choice([type])],
      "additionalProperties": true,
    ]
  }

  private static func parameters(_ parameters: [OperationParameter]) -> JSONValue {
    let forms = parameters.map { parameter -> JSONValue in
      let times =
        parameter.max == 1 ? (parameter.min == 1 ? "Required." : "Optional.") : "May be repeated."
      return [
        "title": .string(parameter.name), "type": "object",
        "description": .string([times, parameter.documentation].compactMap(\.self).joined(separator: " ")),
        "required": ["name", .string(parameter.member)],
        "properties": .object([
          JSONMember("name", choice([parameter.name])), JSONMember(parameter.member, value(of: parameter)),
        ]),
      ]
    }
    return [
      "type": "object", "required": ["resourceType"],
      "properties": ["resourceType": choice(["Parameters"]), "parameter": list(of: ["oneOf": .array(forms)])],
    ]
  }

  private static func value(of parameter: OperationParameter) -> JSONValue {
    if parameter.name == "priority" {
      return ["anyOf": .array(prioritySchemas.map { component("schemas", $0.name) })]
    }
    switch parameter.type {
    case "integer", "boolean": return ["type": .string(parameter.type)]
    case "instant": return ["type": "string", "format": "date-time"]
    case "string", "code": return parameter.codes.isEmpty ? text : choice(parameter.codes)
    default:
      return parameter.member == "resource"
        ? resource(parameter.type) : ["type": "object", "additionalProperties": true]
    }
  }

  private static let prioritySchemas: [JSONMember] = {
    let lists =
      Nation.allCases.map { ("\($0)", Priority.ambulance(of: $0)) } + [("without-ambulance", Priority.withoutAmbulance)]
    return lists.map { name, priorities in
      var schema = choice(priorities.map(\.code))
      let ranks = priorities.map { "\($0)" }.joined(separator: ", ")
      schema.setMember(
        "description", to: .string("Each priority has a rank, and queues list the lowest rank first: \(ranks)."))
      return JSONMember("priority-\(name)", schema)
    }
  }()
}
