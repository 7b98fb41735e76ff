import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetJSON

/// The response format that a caller requests, such as `_pretty` or `_elements`. It never changes which resources are
/// returned.
struct ResponseFormat: Sendable {
  /// The query parameters that are not search criteria. They include `_`, which jQuery adds to bypass caches.
  static let parameters: Set<String> = ["_format", "_pretty", "_summary", "_elements", "_"]

  private static let subsetted: JSONValue = [
    "system": "http://terminology.hl7.org/CodeSystem/v3-ObservationValue", "code": "SUBSETTED",
  ]
  /// These elements change a resource's meaning, so `_elements` and `_summary` never remove them.
  private static let alwaysKept: Set<String> = [
    "id", "meta", "implicitRules", "modifierExtension", "status", "active", "deceased", "link", "clinicalStatus",
    "verificationStatus", "intent", "doNotPerform",
  ]

  private var isPretty: Bool = false
  private let isPlainJSON: Bool
  /// The elements that are asked for. Nil means all.
  private var elements: Set<String>?
  private var dropsNarrative: Bool = false

  init(_ request: HTTPRequest) throws(Problem) {
    var types = request.headers.tokens(of: "accept")
    for (name, value) in try request.decodedQuery() where !value.isEmpty {
      switch (name, value.lowercased()) {
      case ("_format", let type): types = [type]
      case ("_pretty", let flag): isPretty = flag != "false"
      case ("_elements", _):
        let names = value.split(whereSeparator: { $0 == "," || $0 == " " }).map { $0.split(separator: ".") }
        // Reduce a path such as `Patient.name.family` to its top-level element, `name`, which is returned whole.
        elements = (elements.take() ?? []).union(
          names.compactMap { $0.first { $0.first?.isLowercase == true } }.map(String.init))
      case ("_summary", "text"): elements = ["text"]
      case ("_summary", "data"): dropsNarrative = true
      // R4 lets a server answer a request for a summary in full.
      case ("_summary", "true"), ("_summary", "false"), ("_summary", "count"): break
      case ("_summary", _): throw .badRequest("'_summary' must be true, false, text, data or count")
      default: break
      }
    }
    guard types.isEmpty || types.contains(where: { $0.contains("json") || $0.contains("*") }) else {
      throw Problem(
        .notAcceptable, "not-served", "only JSON is supported: accept application/fhir+json, or add _format=json")
    }
    isPlainJSON = types.contains { $0.hasPrefix("application/json") } && !types.contains { $0.contains("fhir") }
  }

  static func isSubset(_ resource: JSONValue) -> Bool {
    resource["meta"]?.elements("tag").contains { $0["code"] == subsetted["code"] } == true
  }

  func apply(to response: inout HTTPResponse) {
    guard !response.body.isEmpty else { return }
    if isPlainJSON { response.headers.set("content-type", "application/json; charset=utf-8") }
    let isCut = (elements != nil || dropsNarrative) && response.status.code < 300
    // Ignore `_pretty` for large responses, because indentation can make deeply nested JSON fifty times as long.
    let isPretty = isPretty && response.body.count <= RequestContext.bodyLimits.bytesMax / 2
    guard isPretty || isCut, var json = try? JSONValue(parsing: response.body, limits: Self.answerLimits) else {
      return
    }
    if isCut { json = subset(of: json) }
    response.body = json.serialized(isPretty ? .pretty : .compact)
  }

  /// The depth allows for the deepest imported resource, in a search result within a batch.
  static let answerLimits = JSONLimits(bytesMax: .max, depthMax: JSONLimits.input.depthMax + 6, valuesMax: .max)

  private func subset(of resource: JSONValue) -> JSONValue {
    var resource = resource
    let type = resource["resourceType"]?.string ?? ""
    if type == "Bundle" {
      let entries = resource.elements("entry").map { entry in
        var entry = entry
        if entry["search"]?["mode"] != "include" { entry.setMember("resource", to: entry["resource"].map(subset)) }
        return entry
      }
      resource.setMember("entry", to: .list(entries))
      return resource
    }
    guard !["OperationOutcome", "Parameters"].contains(type), let members = resource.members else { return resource }
    let known = ResourceValidator.elements(of: type)
    let kept = members.filter { member in
      guard let element = known[String(member.name.trimmingPrefix("_"))] else { return true }
      if dropsNarrative, element.name == "text" { return false }
      guard let elements else { return true }
      return element.isRequired || Self.alwaysKept.contains(element.name) || elements.contains(element.name)
        || elements.contains(member.name)
    }
    guard kept.count < members.count else { return resource }
    var cut = JSONValue.object(kept)
    var meta = resource["meta"] ?? [:]
    meta.setMember("tag", to: .array(meta.elements("tag") + [Self.subsetted]))
    cut.setMember("meta", to: meta)
    return cut
  }
}

extension HTTPRequest {
  func decodedQuery() throws(Problem) -> [QueryItem] {
    guard (query ?? "").utf8.count <= RequestContext.urlBytesMax else {
      throw .tooMuch("a query or condition must be at most \(RequestContext.urlBytesMax) bytes")
    }
    guard let items = queryItems else { throw .badRequest("the query \(PercentEncoding.problem)") }
    return items
  }

  /// Returns the value of a preference in the header `Prefer`, in lower case.
  func preference(_ name: String) -> String? {
    let parts = headers.tokens(of: "prefer").flatMap { $0.filter { !" \"".contains($0) }.split(separator: ";") }
    return parts.first { $0.hasPrefix("\(name)=") }.map { String($0.dropFirst(name.count + 1)) }
  }

  /// Whether the caller would rather have a parameter ignored than refused.
  var isLenient: Bool { preference("handling") == "lenient" }
}
