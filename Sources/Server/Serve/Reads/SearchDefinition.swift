import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON
import Synchronization

/// A search that an index can answer.
struct SearchDefinition: Sendable {
  struct Parameter: Sendable {
    let name: String
    /// The FHIR search parameter type, such as `token` or `reference`.
    let kind: String
    /// The syntax of the value, such as `NATION/ODS`, for documentation and error messages.
    let form: String
    var times: ClosedRange<Int> = 1...1
  }

  /// The arguments of one search request, with methods to parse them.
  struct SearchArguments: Sendable {
    fileprivate let search: SearchDefinition
    fileprivate let criteria: [QueryItem]
    let reader: FHIRReader
    let limit: Int
    let includes: SearchIncludes

    var store: StoreContext { reader.store }
    var timeout: Interval { reader.timeout }

    /// Returns the first value of the parameter that `read` can parse, or nil if the parameter was not given.
    func optional<Value>(_ name: String, _ read: (String) -> Value?) throws(Problem) -> Value? {
      let texts = criteria.filter { $0.name == name }.map(\.value)
      guard !texts.isEmpty else { return nil }
      let singles: [String] = texts.compactMap(SearchToken.single)
      if singles.count == texts.count, let value = singles.compactMap(read).first { return value }
      throw .badRequest(
        "'\(name)' must be \(search.parameters.first { $0.name == name }?.form ?? ""); lists are not supported")
    }

    /// Returns all values of a parameter, and throws if `read` cannot parse one.
    /// - Parameter isList: whether a value may be a comma-separated list.
    func all<Value>(_ name: String, isList: Bool = false, _ read: (String) -> Value?) throws(Problem) -> [Value] {
      var texts = criteria.filter { $0.name == name }.map(\.value)
      if isList { texts = texts.flatMap { $0.split(separator: ",").map(String.init) } }
      guard texts.count <= PagingParameters.countMax else {
        throw .badRequest("'\(name)' must have at most \(PagingParameters.countMax) values")
      }
      let values = texts.compactMap(read)
      guard values.count == texts.count else {
        throw .badRequest("'\(name)' must be \(search.parameters.first { $0.name == name }?.form ?? "")")
      }
      return values
    }

    /// Returns the value of the search's first parameter.
    func value<Value>(_ read: (String) -> Value?) throws(Problem) -> Value {
      try value(search.parameters[0].name, read)
    }

    func value<Value>(_ name: String, _ read: (String) -> Value?) throws(Problem) -> Value {
      guard let value = try optional(name, read) else { throw .badRequest("'\(name)' is required") }
      return value
    }

    /// Returns the resources of `type` to scan, from the whole record of the patient in the search's first parameter.
    func ofPatient(_ type: String) async throws -> SearchCandidates {
      do {
        let patient = try await reference(to: R4.Patient.type)
        _ = try await store.read(R4.Patient.self, patient)
        return try await store.allowingEachRead(timeout).candidates(inRecordOf: patient, only: type, limit: limit)
      } catch let error as EncounterError where error.code == .notFound {
        reader.notes.facts.withLock { $0.isPatientUnknown = true }
        return SearchCandidates(type, [])
      }
    }

    func reference(to type: String) async throws -> ResourceID {
      if type == R4.Patient.type,
        let number = try? value({ $0.contains("|") ? PatientNumber(searchValue: $0) : nil })
      {
        // If several patients have the number, fail instead of picking the one for whom it is verified, because another
        // of the records may hold an allergy.
        guard let holder = try await store.allowingEachRead(timeout).person(with: number, prefersVerified: false) else {
          throw EncounterError(.notFound, "no patient has this number")
        }
        return try await reader.ask(about: type, holder.record.name.id)
      }
      if type == R4.Patient.type, let name = ownIdentifier(of: type) {
        // Count every record with the identifier, because one that a write would pass over may hold an allergy.
        var lookup: ResourcesBySenderID = try await lookUp(name)
        lookup.matches = lookup.searchResults
        guard let match = try lookup.onlyMatch(of: type) else {
          throw EncounterError(.notFound, "you have given this identifier to no patient")
        }
        return try await reader.ask(about: type, match.survivor)
      }
      return try await reader.ask(about: type, try value { ReferenceParser.reference($0, to: type, base: reader.base) })
    }

    /// Returns the search's first parameter as one of the caller's identifiers, if it has the form `SYSTEM|VALUE` and is
    /// not meant as a national number.
    func ownIdentifier(of type: String) -> SourceID? {
      let query: [QueryItem] = criteria.filter { $0.name == search.parameters[0].name }.map { ("identifier", $0.value) }
      guard case .identifier(let system?, let value) = SaveResources.CreateCondition(query),
        PatientNumber.Scheme(system: system) == nil
      else { return nil }
      return reader.call.sender.name(type, system: system, value: value)
    }

    /// Looks up one of the caller's identifiers, and warns if the result is empty or may be incomplete.
    func lookUp(_ name: SourceID) async throws -> ResourcesBySenderID {
      let found: ResourcesBySenderID = try await store.allowingEachRead(timeout).lookUp(
        [name], of: reader.call.sender, needsAllNations: true)[0]
      let text: String =
        found.isTruncated
        ? "so many resources have this identifier that the oldest may be missing"
        : "only the identifiers that you have sent were searched, so other resources may have this one"
      if found.isTruncated || found.searchResults.isEmpty { reader.warnOnce(of: [EncounterWarning(.notListed, text)]) }
      return found
    }
  }

  let type: String
  let parameters: [Parameter]
  /// Looks up the candidates in result order. It may stop early once it has `limit` of them.
  private let find: @Sendable (SearchArguments) async throws -> SearchCandidates
  /// True if every candidate is a match, so that pages can be cut from the index without reading resources.
  private let isExact: Bool
  /// If set, builds the response instead of `find`. Used for resources that are generated on request, such as
  /// AuditEvent.
  var make: (@Sendable (SearchArguments, PagingParameters) async throws -> FHIRReader.ReadResponse)?

  /// The parameters that select a service's list of many patients, such as a queue, rather than one patient's data.
  private static let listParameters: Set<String> = [
    "open-at", "dispatch-queue", "callback-queue", "unit", "pharmacy", "outbox", "service",
  ]

  init(
    _ type: String, _ parameters: Parameter..., find: @escaping @Sendable (SearchArguments) async throws -> [ResourceID]
  ) {
    self.type = type
    self.parameters = parameters
    self.find = { SearchCandidates(type, try await find($0)) }
    isExact = true
  }

  init(
    scanning type: String, _ parameter: Parameter,
    find: @escaping @Sendable (SearchArguments) async throws -> SearchCandidates
  ) {
    self.type = type
    parameters = [parameter]
    self.find = find
    isExact = false
  }

  var text: String {
    parameters.map { $0.times.contains(0) ? "[\($0.name)=\($0.form)]" : "\($0.name)=\($0.form)" }.joined(
      separator: " & ")
  }

  /// Normalises alternative spellings of a reference parameter, such as `subject:Patient=ID` or
  /// `patient.identifier=NUMBER`.
  private static func plain(_ item: QueryItem) -> QueryItem {
    guard let name = ["patient", "subject"].first(where: item.name.hasPrefix) else {
      let names: [String: String] = [
        "encounter:Encounter": "encounter", "agent:identifier": "agent", "agent.identifier": "agent",
        "service-provider:identifier": "service-provider", "service-provider.identifier": "service-provider",
      ]
      return (names[item.name] ?? item.name, item.value)
    }
    switch item.name.dropFirst(name.count).trimmingPrefix(":Patient") {
    case "": return (name, item.value)
    case ".identifier", ":identifier": return (name, item.value.contains("|") ? item.value : "|" + item.value)
    default: return item
    }
  }

  init(of type: String, answering page: inout PagingParameters, isLenient: Bool) throws(Problem) {
    let searches = Self.all(of: type)
    let narrowing = SearchRefinement.names(of: type)
    var known: [String] { searches.flatMap(\.parameters).map(\.name) + narrowing }
    page.criteria = page.criteria.map(Self.plain)
    if isLenient { page.ignore(Set(page.criteria.map(\.name)).subtracting(known)) }
    let criteria = page.criteria
    let fitting = searches.first { search in
      search.others(among: criteria).allSatisfy { narrowing.contains($0.name) }
        && search.parameters.allSatisfy { own in own.times.contains(criteria.count { $0.name == own.name }) }
    }
    guard let fitting else {
      var served = "The supported searches of \(type) are: \(searches.map(\.text).joined(separator: "; "))"
      if !narrowing.isEmpty { served += ". Each of them also takes \(narrowing.joined(separator: ", "))" }
      guard let unknown = criteria.first(where: { !known.contains($0.name) }) else {
        throw .notServed("this search is not supported. \(served)")
      }
      throw .notServed(
        "the parameter \(Problem.naming(unknown.name)) is not supported. \(served). With 'Prefer: handling=lenient' "
          + "other parameters are ignored")
    }
    self = fitting
  }

  private func others(among criteria: [QueryItem]) -> [QueryItem] {
    criteria.filter { item in !parameters.contains { $0.name == item.name } }
  }

  func run(_ page: PagingParameters, including includes: SearchIncludes, by reader: FHIRReader) async throws
    -> FHIRReader.ReadResponse
  {
    var filters: [QueryItem] = others(among: page.criteria)
    for place in filters.indices where filters[place].name == "encounter" {
      guard let id = ReferenceParser.reference(filters[place].value, to: R4.Encounter.type, base: reader.base) else {
        continue
      }
      filters[place].value = try await reader.call.storedID(R4.Encounter.type, id).text
    }
    let refinement = try SearchRefinement(filters, of: type, base: reader.base)
    func question(limit: Int) -> SearchArguments {
      SearchArguments(search: self, criteria: page.criteria, reader: reader, limit: limit, includes: includes)
    }
    reader.notes.facts.withLock { $0.orderedAt = page.orderedAt }
    if let make { return try await make(question(limit: page.rowsNeeded), page) }
    if type != R4.Slot.type, let item = page.criteria.first(where: { Self.listParameters.contains($0.name) }) {
      let nation = Nation(String(item.value.prefix { $0 != "/" })) ?? .england
      reader.notes.facts.withLock {
        $0.disclosure.list = .init(
          name: "\(type)?\(item.name)=\(item.value)", type: type, nation: nation,
          isFilteredByContent: others(among: page.criteria).contains { !["status", "_sort"].contains($0.name) })
      }
    }
    func candidates(limit: Int) async throws -> SearchCandidates {
      do {
        var found: SearchCandidates = try await find(question(limit: limit))
        // A stub lacks fields that filters test, so warn of every archived candidate, whether it matches or not. A
        // service's list of open calls has no stubs.
        if type == R4.Encounter.type, !Self.listParameters.contains(parameters[0].name) {
          found.warnings += try await reader.store.archiveWarnings(
            about: found.names.map(\.id))
        }
        return found
      } catch let error as EncounterError where error.code == .notFound {
        // A search by reference to a resource that does not exist has no matches.
        return SearchCandidates(type, [])
      }
    }
    guard isExact, refinement.isEmpty else {
      let scan = SearchPageScanner(page: page, refinement: refinement, reader: reader.scanning, find: candidates)
      return try await scan.answer(including: includes)
    }
    let found: SearchCandidates = try await candidates(limit: page.rowsNeeded)
    if !found.warnings.isEmpty { await reader.warn(of: found.warnings) }
    let names: [FHIRReader.Name] = found.names
    return try await reader.bundle(of: names, page, isWhole: names.count < page.rowsNeeded, including: includes)
  }
}
