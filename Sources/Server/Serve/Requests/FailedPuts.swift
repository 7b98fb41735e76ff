import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetImport
import QuartetJSON

/// The sender's own ids and identifiers under which a PUT of one batch has failed.
///
/// Whatever the reason for the failure, an id that was used before may still lead to an earlier resource, perhaps another patient's. So
/// no later entry of the batch may name it.
struct FailedPuts: Sendable {
  static let refusal: Problem = Problem(
    EncounterError(
      .anothersRecord,
      "this entry names an id whose PUT has failed earlier in the batch, so it could reach the wrong record: "
        + "check that the id is right, and send the entry alone"))

  private let call: RequestContext
  private var names: Set<SourceID> = []

  init(in call: RequestContext) { self.call = call }

  /// Records the ids of `request` if it is a PUT that has failed.
  mutating func note(_ request: HTTPRequest, sending resource: JSONValue, answer: JSONValue, status: HTTPStatus) async {
    guard request.method == .put, status.code >= 400, let type: String = request.ownPath.first else { return }
    let code: String? = answer["response"]?["outcome"]?["issue"]?[0]?["details"]?["coding"]?[0]?["code"]?.string
    if code != EncounterError.Code.anothersRecord.name, await repeatsStoredContent(request, resource) { return }

    let ids: [String] = request.ownPath.dropFirst().prefix(1) + [resource["id"]?.string].compactMap(\.self)
    var failed: [SourceID] = ids.compactMap { name(in: "\(type)/\($0)") } + call.sender.names(ofIdentifiersIn: resource)
    failed += [request.query].compactMap { $0.flatMap { name(in: "\(type)?\($0)") } }
    // An id that was never used leads to no wrong resource. What is about a patient can also be found in other ways.
    if type != R4.Patient.type, PatientReference(in: resource) == nil,
      let found = await call.cluster.unlessFailed({
        try await call.cluster.allowingEachRead(call.timeout / 2).lookUp(
          failed, of: call.sender, needsAllNations: true)
      })
    {
      failed = zip(failed, found).filter { !$1.matches.isEmpty }.map(\.0)
    }
    names.formUnion(failed)
  }

  /// Whether `request` names one of the ids in its path, its query, its condition or its body.
  func areNamed(by request: HTTPRequest, sending resource: JSONValue) -> Bool {
    guard !names.isEmpty else { return false }
    let path: [String] = request.ownPath
    var texts: [String] = [path.prefix(2).joined(separator: "/")]
    texts += resource.references + ReferenceScanner.attachments(in: resource)
    var tokens: [SearchToken] = Self.identifiers(referredToIn: resource)

    var condition: HTTPRequest = request
    condition.query = request.headers["if-none-exist"].map(ParsedFHIRReference.query)
    for (name, value) in (request.queryItems ?? []) + (condition.queryItems ?? []) {
      // Parameters such as `_count` have no id as their value.
      guard name == "_id" || !name.hasPrefix("_") else { continue }
      tokens += SearchToken.list(value) ?? [SearchToken(system: nil, code: value)]
    }
    texts += tokens.filter { $0.system == nil }.map(\.code)

    // A bare id or an identifier does not say its type, so it counts for every type.
    let untyped: Set<String> = Set(
      texts + tokens.compactMap { token in token.system.map { call.sender.name("", system: $0, value: token.code).id } }
    )
    return !names.isDisjoint(with: texts.compactMap(name)) || names.contains { untyped.contains($0.id) }
  }

  private func name(in reference: String) -> SourceID? {
    call.sender.name(in: ["reference": .string(reference)], base: call.base)
  }

  /// Whether the PUT sends a medicine or an attachment that is stored under its id already. Senders repeat those on
  /// purpose, and the id then leads to the right content.
  private func repeatsStoredContent(_ request: HTTPRequest, _ resource: JSONValue) async -> Bool {
    let path: [String] = request.ownPath
    guard request.query == nil, path.count == 2, let field: String = ["Medication": "code", "Binary": "data"][path[0]],
      let own: ResourceID = ResourceID(path[1]),
      let id = await call.cluster.unlessFailed({
        try await call.cluster.within(call.timeout).locate(path[0], call.storedID(path[0], own))
      }),
      let stored = await call.cluster.unlessFailed({ try await call.cluster.within(call.timeout).current(path[0], id) })
    else { return false }
    return stored.json[field]?.withSortedMembers == resource[field]?.withSortedMembers
  }

  /// Returns the identifiers by which references name their targets. A resource's own identifiers are in a list instead.
  private static func identifiers(referredToIn json: JSONValue) -> [SearchToken] {
    var tokens: [SearchToken] = (json.array ?? json.members?.map(\.value) ?? []).flatMap(identifiers)
    if let system = json["identifier"]?["system"]?.string, let value = json["identifier"]?["value"]?.string {
      tokens.append(SearchToken(system: system, code: value))
    }
    return tokens
  }
}

extension HTTPRequest {
  /// The segments of the path, as the routes read them.
  fileprivate var ownPath: [String] { pathSegments?.filter { !$0.isEmpty } ?? [] }
}
