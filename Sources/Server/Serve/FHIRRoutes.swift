import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

extension RequestContext {
  private static let versionConditions: [String] = ["If-Match", "If-None-Match"]

  private var isGet: Bool { request.method == .get || request.method == .head }

  /// Answers a path below `/fhir/R4`.
  func answer(_ path: [String]) async throws -> HTTPResponse {
    if let type = path.first, !CapabilityStatementBuilder.types.contains(type) {
      throw Problem.notFound("the name \(Problem.naming(type)) is not a FHIR R4 resource type")
    }
    let route = FHIRRoute(path)
    guard !route.takesQuery else { return try await answer(path, at: route) }
    try requireNoQuery()
    return try await answer(path, at: route).warning(ofIgnored: query())
  }

  private func answer(_ path: [String], at route: FHIRRoute) async throws -> HTTPResponse {
    let type = path.first ?? ""
    func named() throws(Problem) -> ResourceID {
      if let id = ResourceID(path[1]) { return id }
      throw path[1] == "_history"
        ? .notServed("the history of a whole type is not supported")
        : .notFound("the resource id in the path is not valid")
    }
    // The caller's own id is resolved here for every route. Only a PUT keeps it, because that may create the resource.
    func id() async throws -> ResourceID { try await storedID(type, named()) }
    switch route {
    case .base:
      guard request.method == .post else {
        throw Problem.notAllowed(
          "the base URL accepts only a POST of a transaction or a batch; see 'metadata'", allow: "POST")
      }
      return try await answer(bundle: try body("Bundle"))
    case .type: return try await answer(type: type)
    case .searchByForm: return try await searchByForm(type)
    case .match: return try await match()
    case .operation: return try await answer(operation: path[path.count - 1], type, path.count == 3 ? id() : nil)
    case .resource: return try await answer(type, request.method == .put ? named() : id())
    case .everything: return try await everything(of: type, id())
    case .safety: return try await safetySummary(of: type, id())
    case .compartment where isGet:
      return try await search(path[2], [(type.lowercased(), id().text)] + request.decodedQuery())
    case .history where isGet:
      let id: ResourceID = try await id()
      let page = try page(at: "\(type)/\(id)/_history")
      return try await reading(pins: page.pins) { try await $0.history(type, id, page) }
    case .version where isGet:
      let id: ResourceID = try await id()
      return try await reading { try await $0.read(type, id, version: UInt64(path[3]) ?? 0) }
    case .history, .version: throw Problem.notAllowed("history can only be read", allow: "GET")
    case .compartment, .unknown: throw Problem.notFound("nothing is served at this path")
    }
  }

  private func answer(bundle: JSONValue) async throws -> HTTPResponse {
    try request.requireNoConditions()
    let entries = try entries(of: bundle)
    switch bundle["type"]?.string {
    case "transaction": return try await writing(needsID: false) { try await $0.transaction(entries) }
    case "batch": return try await BatchBundleHandler(call: self).answer(entries)
    default:
      throw Problem.notServed(
        "only a Bundle of type transaction or batch is supported. Load other types with 'quartet fhir import'")
    }
  }

  private func answer(type: String) async throws -> HTTPResponse {
    if isGet { return try await search(type, try request.decodedQuery()) }
    let isWritten = !PlainWriteRules.unwritableTypes.contains(type)
    guard isWritten, request.method == .post || request.method == .put && request.query != nil else {
      throw needsOperation(type, allow: isWritten ? "GET, POST" : "GET")
    }
    try request.requireNoConditions(besides: request.method == .put ? Self.versionConditions : ["If-None-Exist"])
    return try await writing(needsID: false) { try await $0.write(PlainWrite(body(type), id: nil, in: request)) }
  }

  private func answer(_ type: String, _ id: ResourceID) async throws -> HTTPResponse {
    if !isGet { try request.requireNoConditions(besides: Self.versionConditions) }
    let isUpdated = !PlainWriteRules.unwritableTypes.contains(type)
    let isDeleted = type == R4.Encounter.type
    switch request.method {
    case .get, .head: return try await read(type, id)
    case .put where isUpdated: return try await writing(needsID: false) { try await update(type, id, by: $0) }
    case .delete where isDeleted: return try await writing(needsID: false) { try await $0.delete(encounter: id) }
    default: throw needsOperation(type, allow: "GET" + (isUpdated ? ", PUT" : "") + (isDeleted ? ", DELETE" : ""))
    }
  }

  /// Reads a resource. The answer is 304 only if the version number stands for all of it.
  private func read(_ type: String, _ id: ResourceID) async throws -> HTTPResponse {
    var isVariant: Bool = false
    var response: HTTPResponse = try await reading { reader in
      let answer: FHIRReader.ReadResponse = try await reader.read(type, id)
      isVariant = answer.isVariant
      return answer
    }
    guard isVariant || response.headers["x-stale-age-ms"] != nil else { return applyingIfNoneMatch(response) }
    response.markAsVariant()
    return response
  }

  /// Runs a PUT. Some resource types, such as Task, are meant to be written through FHIR operations. If a PUT of such a
  /// type is refused with 400, 405 or 409, the error message also lists the operations to use instead.
  private func update(_ type: String, _ id: ResourceID, by writer: FHIRWriter) async throws -> HTTPResponse {
    do { return try await writer.update(type, id) } catch {
      var problem = Problem(error)
      if [.badRequest, .methodNotAllowed, .conflict].contains(problem.status),
        FHIROperation.all.contains(where: { $0.creates.contains(type) })
      {
        problem.message += Self.advice(onChanging: type)
      }
      throw problem
    }
  }

  private func needsOperation(_ type: String, allow methods: String) -> Problem {
    .notAllowed("this path accepts only \(methods)\(Self.advice(onChanging: type))", allow: methods)
  }

  private static func advice(onChanging type: String) -> String {
    guard type != "Bundle" else { return ". POST a Bundle's entries as a transaction, or use 'quartet fhir import'" }
    let routes = FHIROperation.all.filter { $0.type == type || $0.creates.contains(type) }.map(\.route)
    return routes.isEmpty ? "" : ". These operations change a \(type): \(routes.joined(separator: ", "))"
  }

  /// Parses the paging parameters of a request that takes no search criteria.
  private func page(at path: String) throws(Problem) -> PagingParameters {
    var page = try PagingParameters(try request.decodedQuery(), at: path)
    if let item = page.criteria.first, !request.isLenient {
      throw .notServed("the parameter \(Problem.naming(item.name)) is not supported here: leave it out")
    }
    page.ignore(Set(page.criteria.map(\.name)))
    return page
  }

  private func search(_ type: String, _ query: [QueryItem]) async throws -> HTTPResponse {
    var page = try PagingParameters(query, at: type)
    let includes = try SearchIncludes(takenFrom: &page.criteria, of: type)
    let search = try SearchDefinition(of: type, answering: &page, isLenient: request.isLenient)
    return try await reading(page) { try await search.run(page, including: includes, by: $0) }
  }

  private func searchByForm(_ type: String) async throws -> HTTPResponse {
    guard request.method == .post || isGet else {
      throw Problem.notAllowed("'_search' accepts only GET, or a POST of a form", allow: "GET, POST")
    }
    let text = request.body.isEmpty ? [] : try text(ofTypes: ["application/x-www-form-urlencoded"])
    var form = request
    form.query = String(decoding: text, as: UTF8.self)
    guard text.count <= Self.urlBytesMax, let items = form.queryItems else {
      throw Problem.badRequest("the form exceeds 8 KiB, or \(PercentEncoding.problem)")
    }
    return try await search(type, try request.decodedQuery() + items)
  }

  private func everything(of type: String, _ id: ResourceID) async throws -> HTTPResponse {
    guard isGet || request.method == .post else {
      throw Problem.notAllowed("$everything accepts only GET or POST", allow: "GET, POST")
    }
    if !request.body.isEmpty, try body("Parameters")["parameter"] != nil {
      throw Problem.notServed("$everything accepts only '_count' and '_partial', in the query")
    }
    let page = try page(at: "\(type)/\(id)/$everything")
    return try await reading(page) {
      type == R4.Patient.type
        ? try await $0.everything(ofPatient: id, page) : try await $0.everything(ofEncounter: id, page)
    }
  }

  private func safetySummary(of type: String, _ id: ResourceID) async throws -> HTTPResponse {
    guard isGet || request.method == .post else {
      throw Problem.notAllowed("$\(SafetySummaryEndpoint.name) accepts only GET or POST", allow: "GET, POST")
    }
    if !request.body.isEmpty, try body("Parameters")["parameter"] != nil {
      throw Problem.notServed("$\(SafetySummaryEndpoint.name) takes no parameters")
    }
    return try await reading { try await SafetySummaryEndpoint.answer(type, id, by: $0) }
  }

  private func match() async throws -> HTTPResponse {
    guard request.method == .post else {
      throw Problem.notAllowed("$match accepts only POST, with the patient in the body", allow: "POST")
    }
    var page = try page(at: "Patient/$match")
    page.ignore(Set(try query().map(\.name)).intersection(["_count"]))
    let question = try MatchParameters(try body("Parameters"))
    return try await reading(page) { try await $0.match(question) }
  }

  private func answer(operation name: String, _ type: String, _ id: ResourceID?) async throws -> HTTPResponse {
    let served = FHIROperation.all.filter { $0.type == type }
    guard let operation = served.first(where: { "$\($0.name)" == name && $0.takesID == (id != nil) }) else {
      let others = served.isEmpty ? "" : "; use one of: \(served.map(\.route).joined(separator: ", "))"
      throw Problem(
        .notFound, "not-served", "the operation \(Problem.naming(name)) is not supported at this path\(others)")
    }
    guard request.method == .post else {
      throw Problem.notAllowed("\(name) changes data, so it accepts only POST", allow: "POST")
    }
    try request.requireNoConditions(besides: id == nil ? [] : Self.versionConditions)
    return try await writing(needsID: true) { try await operation.run(on: id, by: $0) }
  }
}
