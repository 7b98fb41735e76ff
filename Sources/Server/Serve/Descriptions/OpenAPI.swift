import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Describes the routes in OpenAPI 3.0, from the tables that the server runs on.
enum OpenAPI {
  private static let mediaType: String = "application/fhir+json"
  private static let text: JSONValue = ["type": "string"]

  static func document(base: String) -> JSONValue {
    let types = Capabilities.types.sorted().filter { Search.all(of: $0).count > 1 }
    let paths = Operation.all.map(path) + types.flatMap(paths) + generalPaths
    return [
      "openapi": "3.0.3",
      "info": [
        "title": "Quartet", "version": .string(Versions.program),
        "description":
          "Urgent-care encounters of four nations, in FHIR R4. In the examples, replace each ID with a real one.",
      ],
      "servers": [["url": .string(base)]],
      "security": [["token": []], [:]],
      "paths": .object(paths),
      "components": [
        "securitySchemes": ["token": ["type": "http", "scheme": "bearer"]],
        "schemas": .object(prioritySchemas),
      ],
    ]
  }

  // MARK: Paths

  private static func path(of operation: Operation) -> JSONMember {
    let requestID = parameter(
      "X-Request-ID", in: "header", "A new UUID. Send the same one to repeat the request.", true)
    let item = route(
      operation.name, operation.type, operation.summary, (operation.takesID ? [id, ifMatch] : []) + [requestID],
      takes: content(parameters(operation.inputs), example: OperationExamples.example(of: operation)),
      gives: content(parameters(operation.outputs)))
    return JSONMember("/" + operation.route.replacing("/ID/", with: "/{id}/"), ["post": item])
  }

  private static func paths(of type: String) -> [JSONMember] {
    let searches = Search.all(of: type)
    var seen: Set<String> = []
    var criteria: [JSONValue] = []
    for one in searches.flatMap(\.parameters) where seen.insert(one.name).inserted {
      criteria.append(parameter(one.name, in: "query", one.form, schema: one.times.contains(2) ? list(of: text) : text))
    }
    let filters = Refinement.Filter.all(of: type)
    for one in filters where seen.insert(one.name).inserted {
      criteria.append(parameter(one.name, in: "query", "Narrows a search: \(one.kind.form)", schema: list(of: text)))
    }
    let orders = filters.filter { $0.kind == .date }.flatMap { [$0.name, "-\($0.name)"] }
    if !orders.isEmpty { criteria.append(parameter("_sort", in: "query", "", schema: choice(orders))) }
    let includes = Includes.values(of: type)
    if !includes.isEmpty { criteria.append(parameter("_include", in: "query", "", schema: list(of: choice(includes)))) }
    let summary = "Searches in one of these ways: " + searches.map(\.text).joined(separator: "; ")
    var onType: JSONValue = ["get": route("search\(type)", type, summary, criteria + paging, gives: bundle)]
    var onInstance: JSONValue = ["get": route("read\(type)", type, "Reads it.", [id], gives: content(resource(type)))]
    let whole = content(resource(type))
    if let example = OperationExamples.resources[type], SaveResources.types.contains(type) {
      let condition = parameter("If-None-Exist", in: "header", "identifier=SYSTEM|VALUE")
      let body = content(resource(type), example: example)
      onType.setMember(
        "post", to: route("create\(type)", type, "Creates it.", [condition], takes: body, gives: whole, as: "2XX"))
    }
    if Writer.updatedTypes.contains(type) {
      onInstance.setMember(
        "put", to: route("update\(type)", type, "Stores a new version.", [id, ifMatch], takes: whole, gives: whole))
    }
    if type == R4.Encounter.type {
      onInstance.setMember(
        "delete", to: route("delete\(type)", type, "Marks it as entered in error.", [id], gives: outcome))
    }
    var paths = [JSONMember("/\(type)", onType), JSONMember("/\(type)/{id}", onInstance)]
    if [R4.Patient.type, R4.Encounter.type].contains(type) {
      let everything = route("everythingOf\(type)", type, "Reads all that belongs to it.", [id] + paging, gives: bundle)
      paths.append(JSONMember("/\(type)/{id}/$everything", ["get": everything]))
    }
    return paths
  }

  private static var generalPaths: [JSONMember] {
    let instance = [parameter("type", in: "path", "Any type of R4.", true), id]
    let any = content(["type": "object"])
    let question = OperationExamples.parameters(["resource": OperationExamples.patient], for: MatchQuestion.inputs)
    let queues = ["dispatch-queue", "callback-queue"].map {
      parameter($0, in: "query", "NATION/ODS. Give one of the two.")
    }
    let feed =
      queues + [
        parameter("_include", in: "query", "", schema: list(of: choice(Includes.values(of: R4.Task.type)))),
        parameter("Last-Event-ID", in: "header", "The id of the last event that was received."),
      ]
    let version = parameter("version", in: "path", "", true)
    let all: [(path: String, method: String, route: JSONValue)] = [
      (
        "/Patient/$match", "post",
        route(
          "match", "Patient", "Finds a person's records.", [],
          takes: content(parameters(MatchQuestion.inputs), example: question), gives: bundle)
      ),
      (
        "/Task/$feed", "get",
        route("feed", "Task", "Follows a queue.", feed, gives: ["text/event-stream": ["schema": text]])
      ),
      (
        "/", "post",
        route(
          "transaction", "General", "Runs a transaction for one patient, or a batch.", [], takes: bundle, gives: bundle)
      ),
      ("/metadata", "get", route("metadata", "General", "Says what is served.", [], gives: any)),
      ("/{type}/{id}", "get", route("read", "General", "Reads a resource of any type.", instance, gives: any)),
      ("/{type}/{id}/_history", "get", route("history", "General", "Lists its versions.", instance, gives: bundle)),
      (
        "/{type}/{id}/_history/{version}", "get",
        route("version", "General", "Reads a version.", instance + [version], gives: any)
      ),
    ]
    return all.map { JSONMember($0.path, .object([JSONMember($0.method, $0.route)])) }
  }

  // MARK: Parts of a route

  private static let id = parameter("id", in: "path", "", true)
  private static let ifMatch = parameter("If-Match", in: "header", "The version that is expected, as W/\"3\".")
  private static let paging: [JSONValue] = [
    parameter("_count", in: "query", "", schema: ["type": "integer", "minimum": 0]),
    parameter("_partial", in: "query", "Answers without the nations that are silent.", schema: ["type": "boolean"]),
  ]
  private static let bundle = content(resource("Bundle"))
  private static let outcome = content(resource("OperationOutcome"))

  private static func route(
    _ name: String, _ tag: String, _ summary: String, _ parameters: [JSONValue], takes body: JSONValue? = nil,
    gives answer: JSONValue, as status: String = "200"
  ) -> JSONValue {
    .object(present: [
      "operationId": .string(name), "tags": [.string(tag)], "summary": .string(summary),
      "parameters": .list(parameters),
      "requestBody": body.map { ["required": true, "content": $0] },
      "responses": .object([
        JSONMember(status, ["description": "It is done.", "content": answer]),
        JSONMember("default", ["description": "It is refused, or its outcome is unknown.", "content": outcome]),
      ]),
    ])
  }

  private static func parameter(
    _ name: String, in place: String, _ description: String, _ isRequired: Bool = false, schema: JSONValue = text
  ) -> JSONValue {
    .object(present: [
      "name": .string(name), "in": .string(place), "required": .bool(isRequired),
      "description": .text(description.isEmpty ? nil : description), "schema": schema,
    ])
  }

  private static func content(_ schema: JSONValue, example: JSONValue? = nil) -> JSONValue {
    .object([JSONMember(mediaType, .object(present: ["schema": schema, "example": example]))])
  }

  // MARK: Schemas

  private static func list(of element: JSONValue) -> JSONValue { ["type": "array", "items": element] }
  private static func choice(_ codes: [String]) -> JSONValue {
    ["type": "string", "enum": .array(codes.map { .string($0) })]
  }

  /// Generated clients drop the members that a schema does not allow in so many words.
  private static func resource(_ type: String) -> JSONValue {
    [
      "type": "object", "required": ["resourceType"], "properties": ["resourceType": choice([type])],
      "additionalProperties": true,
    ]
  }

  private static func parameters(_ parameters: [Parameter]) -> JSONValue {
    let forms = parameters.map { parameter -> JSONValue in
      let times =
        parameter.max == 1 ? (parameter.min == 1 ? "It is needed." : "It is optional.") : "It may be repeated."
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

  private static func value(of parameter: Parameter) -> JSONValue {
    if parameter.name == "priority" {
      return ["anyOf": .array(prioritySchemas.map { ["$ref": .string("#/components/schemas/\($0.name)")] })]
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
      Nation.allCases.map { ("\($0)", Priority.ambulance(of: $0)) } + [
        ("without-ambulance", Priority.Urgency.allCases.map { Priority($0) })
      ]
    return lists.map { name, priorities in
      var schema = choice(priorities.map(\.code))
      let ranks = priorities.map { "\($0)" }.joined(separator: ", ")
      schema.setMember("description", to: .string("Queues are ordered by the rank, lowest first: \(ranks)."))
      return JSONMember("priority-\(name)", schema)
    }
  }()
}
