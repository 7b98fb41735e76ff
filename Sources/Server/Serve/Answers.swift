import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

extension HTTPResponse {
  static func fhir(_ status: HTTPStatus, _ resource: JSONValue) -> HTTPResponse {
    HTTPResponse(status, headers: ["content-type": "application/fhir+json; charset=utf-8"], body: resource.serialized())
  }

  /// Names ignored parameters in the headers, for an answer that is not a Bundle and so has no `outcome` entry.
  func warning(ofIgnored query: [QueryItem]) -> HTTPResponse {
    guard !query.isEmpty else { return self }
    var response: HTTPResponse = self
    response.add(warningCode: "ignored")
    for text in PagingParameters.warnings(ofIgnored: Set(query.map(\.name))).prefix(Self.warningTextsMax) {
      response.headers.append("x-warning-text", "ignored: \(text)")
    }
    return response
  }

  static func json(_ value: JSONValue) -> HTTPResponse {
    HTTPResponse(.ok, headers: ["content-type": "application/json"], body: value.serialized())
  }

  static func fhir(_ status: HTTPStatus, _ version: StoredVersion) -> HTTPResponse {
    var response = fhir(status, version.served)
    for field in version.headers.fields { response.headers.set(field.name, field.value) }
    return response
  }
}

extension VersionedID {
  var entityTag: String { "W/\"\(version)\"" }
  var location: String { "\(reference)/_history/\(version)" }
}

extension StoredVersion {
  /// The resource with `meta.versionId` and `meta.lastUpdated` filled in, as FHIR requires. They are stored separately
  /// from its body.
  var served: JSONValue {
    var (resource, meta) = (json, json["meta"] ?? [:])
    meta.setMember("versionId", to: .string("\(name.version)"))
    meta.setMember("lastUpdated", to: .string("\(storedAt)"))
    resource.setMember("meta", to: meta)
    return resource
  }

  var headers: HTTPHeaders {
    ["etag": name.entityTag, "last-modified": HTTPDate.text(WallTime(milliseconds: storedAt.milliseconds))]
  }
}

extension JSONValue {
  static func coding(_ system: String, _ code: String, display: String? = nil) -> JSONValue {
    .object(present: [
      "system": .string("https://quartet.example/CodeSystem/\(system)"), "code": .string(code),
      "display": display.map { .string($0) },
    ])
  }

  static func warning(_ issueType: String, code: String, _ text: String) -> JSONValue {
    [
      "severity": "warning", "code": .string(issueType),
      "details": ["extension": levelExtensions(of: code), "coding": [.coding("warning", code)], "text": .string(text)],
    ]
  }

  /// The `extension` member that gives a warning's level. It never shares an element with the extension `substance`,
  /// because the board of earlier releases takes any extension there for the substance.
  static func levelExtensions(of code: String) -> JSONValue {
    let level: JSONValue = .string(EncounterWarning.Level(ofCode: code).rawValue)
    return [["url": "https://quartet.example/StructureDefinition/warning-level", "valueCode": level]]
  }

  /// Adds the allergy warning's substance as an extension. Pass the warning through ``RequestContext/disclosing(_:isForCare:)``
  /// first, which checks and logs the access.
  func naming(substanceOf warning: EncounterWarning) -> JSONValue {
    guard let substance = warning.substance else { return self }
    var named = self
    named.setMember(
      "extension",
      to: [["url": "https://quartet.example/StructureDefinition/substance", "valueString": .string(substance)]])
    return named
  }

  /// Returns an OperationOutcome that reports a success and its warnings.
  static func success(_ text: String, warnings: [EncounterWarning]) -> JSONValue {
    let done: JSONValue = ["severity": "information", "code": "informational", "details": ["text": .string(text)]]
    let issues = warnings.map { JSONValue.warning("business-rule", code: $0.code.name, "\($0)") }
    return ["resourceType": "OperationOutcome", "issue": .array([done] + issues)]
  }

  mutating func tag(_ code: String, _ text: String) { add(tag: .coding("answer", code, display: text)) }

  mutating func tag(_ warning: EncounterWarning) {
    var coding: JSONValue = .coding("answer", warning.code.name, display: "\(warning)")
    coding.setMember("extension", to: Self.levelExtensions(of: warning.code.name))
    add(tag: coding)
  }

  private mutating func add(tag: JSONValue) {
    var meta = self["meta"] ?? [:]
    meta.setMember("tag", to: .array((meta["tag"]?.array ?? []) + [tag]))
    setMember("meta", to: meta)
  }

  /// The resource without the version, time and tags that the server adds to `meta` in its responses.
  var withoutServerMeta: JSONValue {
    guard var meta = self["meta"], meta.members != nil else { return self }
    meta.setMember("versionId", to: nil)
    meta.setMember("lastUpdated", to: nil)
    if let tags = meta["tag"]?.array {
      meta.setMember("tag", to: .list(tags.filter { $0["system"] != JSONValue.coding("answer", "")["system"] }))
    }
    var resource = self
    resource.setMember("meta", to: meta == [:] ? Optional.none : meta)
    return resource
  }
}
