import QuartetBase
import QuartetEncounters
import QuartetJSON
import Synchronization

/// Serves `Encounter?service-provider=…&_lastUpdated=…`, by which a service's own system catches up after an outage.
enum ChangedCallSearch {
  static var search: SearchDefinition {
    var search: SearchDefinition = SearchDefinition(
      R4.Encounter.type,
      .init(name: "service-provider", kind: "reference", form: "NATION/ODS or ODS-SYSTEM|ODS"),
      .init(name: "_lastUpdated", kind: "date", form: "DATE, optionally prefixed with ge, gt, le or lt", times: 1...2),
      .init(name: "_cursor", kind: "special", form: "the value from the 'next' link", times: 0...1)
    ) { _ in [] }
    search.make = { try await answer($0, $1) }
    return search
  }

  private static func answer(_ question: SearchDefinition.SearchArguments, _ page: PagingParameters) async throws
    -> FHIRReader.ReadResponse
  {
    let reader: FHIRReader = question.reader
    try requireSupported(page)
    let (service, isNationKnown): (Service, Bool) = try question.value(Self.service)
    let dates: [SearchDate] = try question.all("_lastUpdated") { SearchDate($0) }
    var query: ChangedCallQuery = ChangedCallQuery(service, isNationKnown: isNationKnown)
    query.from = dates.compactMap(\.from).max()
    query.before = dates.compactMap(\.before).min()
    query.silent = reader.silent

    let name: String = "\(R4.Encounter.type)?service-provider=\(isNationKnown ? service.description : service.code)"
    reader.notes.facts.withLock {
      $0.disclosure.list = .init(name: name, type: R4.Encounter.type, nation: service.nation)
    }
    let found: EncounterFound.Page = try await find(
      query, after: question.optional("_cursor", \.self), limit: page.count, by: reader)
    reader.warnOnce(of: found.warnings)
    let shown: FHIRReader.ReadResponse = try await reader.bundle(
      of: found.encounters.map { (R4.Encounter.type, $0.encounter) }, page, including: question.includes)
    return page.bundle(
      "searchset", shown.json.elements("entry"), total: nil, next: found.next.map { [("_cursor", $0)] } ?? [],
      by: reader)
  }

  private static func find(_ query: ChangedCallQuery, after cursor: String?, limit: Int, by reader: FHIRReader)
    async throws -> EncounterFound.Page
  {
    // The search has a log of its own, because it warns of types that the caller may not read. The request's log would
    // turn those refusals into an error.
    let (store, gaps) = reader.unpinned.guarded(by: reader.call.pass)
      .reportingDamage { [gaps = reader.gaps] in gaps.note($0) }.observed()
    do {
      return try await store.allowingEachRead(reader.timeout).changedEncounters(query, after: cursor, limit: limit)
    } catch {
      if error.code == .invalid { throw Problem.badRequest(error.message) }
      if error.code == .unauthorised, var refusal = gaps.forbidden {
        // The log holds the first refusal, which the search may have tolerated.
        refusal.message = error.message
        throw refusal
      }
      throw error
    }
  }

  private static func requireSupported(_ page: PagingParameters) throws(Problem) {
    let names: [String] = search.parameters.map(\.name)
    if let other = page.criteria.first(where: { !names.contains($0.name) }) {
      throw .notServed("the parameter \(Problem.naming(other.name)) does not go with 'service-provider': leave it out")
    }
    guard !page.isCounted, page.offset == 0, page.pins.isEmpty else {
      throw .notServed("this search has no total and no '_page': follow the link 'next' until there is none")
    }
  }

  /// Parses a service. An identifier does not tell its nation, so England's access log records that search.
  private static func service(_ text: String) -> (service: Service, isNationKnown: Bool)? {
    if let service = ReferenceParser.service(text) { return (service, true) }
    let system: String = Vocabulary.odsCode + "|"
    guard text.hasPrefix(system) else { return nil }
    return Service(.england, String(text.dropFirst(system.count))).map { ($0, false) }
  }
}
