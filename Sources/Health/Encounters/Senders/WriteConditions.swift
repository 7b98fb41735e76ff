import QuartetBase
package import QuartetIdentifiers
package import QuartetJSON

// Conditions such as `identifier=SYSTEM|VALUE`, as the FHIR server and the import both read and resolve them.

extension PatientNumber {
  /// Parses `SYSTEM|NUMBER` or `NUMBER`. Without a system, the number's range determines its scheme.
  package init?(searchValue text: String) {
    let parts: [Substring] = text.split(separator: "|", maxSplits: 1, omittingEmptySubsequences: false)
    let digits: String = String(parts[parts.count - 1])
    if parts.count == 1 || parts[0].isEmpty {
      try? self.init(digits)
    } else if let scheme = Scheme(system: String(parts[0])) {
      try? self.init(digits, as: scheme)
    } else {
      return nil
    }
  }
}

extension SaveResources.CreateCondition {
  package typealias Query = [(name: String, value: String)]

  /// Why a write's condition is refused.
  package enum Fault: String, Error {
    case unsupported = "the only supported condition is 'identifier=SYSTEM|VALUE'"
    case notInResource = "the resource must contain the identifier that the request's condition searches for"
  }

  /// Returns nil unless the query is a single `identifier`, which for a Patient must be an NHS, CHI or H&C number.
  package init?(_ query: Query, for type: String) {
    self.init(query)
    guard type == R4.Patient.type else { return }
    guard let number = PatientNumber(searchValue: query[0].value) else { return nil }
    self = .number(number)
  }

  package init?(_ query: Query) {
    guard query.count == 1, query[0].name == "identifier", let text = SearchToken.single(query[0].value) else {
      return nil
    }
    // If the value has an invalid escape, treat its backslashes as literal characters.
    guard let token = (SearchToken.list(query[0].value) ?? SearchToken.list(text.replacing("\\", with: "\\\\")))?.first,
      !token.code.isEmpty
    else { return nil }
    self = .identifier(system: token.system == "" ? nil : token.system, value: token.code)
  }
}

extension ResourceSender {
  /// Returns the identifier by which a conditional write names its resource. Returns nil for an NHS, CHI or H&C number,
  /// because patients are looked up by those numbers anyway.
  package func name(of resource: JSONValue, under query: SaveResources.CreateCondition.Query)
    throws(SaveResources.CreateCondition.Fault) -> SourceID?
  {
    let type: String = resource.resourceType ?? ""
    switch SaveResources.CreateCondition(query, for: type) ?? SaveResources.CreateCondition(query) {
    case nil, .identifier(nil, _): throw .unsupported
    case let condition? where !condition.isMet(by: resource): throw .notInResource
    case .identifier(let system?, let value): return name(type, system: system, value: value)
    case .number: return nil
    }
  }
}

extension StoreContext {
  /// Returns a patient's resources of one type, against which conditions are matched.
  package func conditionTargets(_ type: String, of patient: ResourceID) async throws(EncounterError)
    -> [(id: ResourceID, json: JSONValue)]
  {
    guard type == R4.Encounter.type else {
      return try await record(of: patient, only: type, withRelated: false).resources.map {
        (ResourceID($0.id.text, at: $0.nation) ?? $0.id, $0.json)
      }
    }
    let callsMax: Int = 10_000
    let sliceLength: Int = 200
    let calls: [EncounterFound] = try await encountersAndWarnings(
      of: patient, limit: callsMax, withCertain: false
    ).calls
    var found: [(id: ResourceID, json: JSONValue)] = []
    for start in stride(from: 0, to: calls.count, by: sliceLength) {
      let names: [(String, ResourceID)] = calls[start...].prefix(sliceLength).map { (type, $0.encounter) }
      found += try await current(names).map { ($0.name.id, $0.json) }
    }
    return found
  }

  /// Returns a patient's resources of one type from all callers, keyed by identifier. A conditional write searches these
  /// if the sender's own index has no match.
  package func lookUp(_ type: String, inRecordOf patient: ResourceID, for sender: ResourceSender)
    async throws(EncounterError) -> [SourceID: ResourcesBySenderID]
  {
    var lookups: [SourceID: ResourcesBySenderID] = [:]
    for (id, json) in try await conditionTargets(type, of: patient) where !json.isEnteredInError {
      var match: ResourcesBySenderID.Match = ResourcesBySenderID.Match(id)
      match.json = json
      for name in Set(sender.names(ofIdentifiersIn: json)) {
        lookups[name, default: ResourcesBySenderID()].matches.append(match)
      }
    }
    return lookups
  }
}
