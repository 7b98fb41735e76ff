import QuartetBase
import QuartetEncounters
import QuartetJSON

/// The parameters of `Patient/$match`.
struct MatchParameters: Sendable {
  let patient: R4.Patient
  let isOnlyCertain: Bool
  let count: Int?

  static let inputs: [OperationParameter] = [
    OperationParameter("resource", "Patient"), OperationParameter("onlyCertainMatches", "boolean").optional,
    OperationParameter("count", "integer", "The maximum number of matches to return. Must be at least 1.").optional,
  ]

  init(_ parameters: JSONValue) throws {
    let given = try OperationArguments(parameters, for: Self.inputs)
    patient = try given.resource("resource")
    isOnlyCertain = try given.flag("onlyCertainMatches") ?? false
    count = try given.all("count") { $0.int64.flatMap { $0 > 0 ? Int(clamping: $0) : nil } }.first
  }
}

extension FHIRReader {
  func match(_ question: MatchParameters) async throws -> ReadResponse {
    let all = try await store.match(question.patient).patients
    let ranked = all.filter { $0.isSamePerson || !question.isOnlyCertain }.sorted { $0.percent > $1.percent }
    let matches = ranked.prefix(question.count ?? .max)
    guard matches.count <= PagingParameters.countMax else {
      throw Problem.tooMuch("too many patients match: give more details")
    }
    let found = try await store.current(matches.map { (R4.Patient.type, $0.patient) })
    let entries = try found.map { version -> JSONValue in
      var entry = entry(version)
      let match = matches.first { $0.patient == version.name.id && $0.patient.home == version.name.id.home }
      entry.setMember("search", to: try match?.search)
      return entry
    }
    return ReadResponse(
      json: .object(present: [
        "resourceType": "Bundle", "type": "searchset", "total": .integer(ranked.count - matches.count + entries.count),
        "entry": .list(entries + outcomeEntries()),
      ]))
  }
}

extension PatientsFound.Match {
  /// The match score, from 0 to 100. It is halved if any detail differs, because a record that agrees in everything
  /// else could belong to the patient's twin.
  fileprivate var percent: Int {
    if isSamePerson { return 100 }
    // Each agreeing detail, such as the date of birth, scores 20. `agreement` is nil for a record found by patient
    // number alone. Score that like three agreeing details, the fewest that count as a match.
    let percent = 20 * (agreement ?? 3)
    return differences.isEmpty ? percent : percent / 2
  }

  private var grade: String {
    if isSamePerson { return "certain" }
    return percent >= 80 ? "probable" : "possible"
  }

  /// The `search` field of this match's Bundle entry.
  fileprivate var search: JSONValue {
    get throws {
      let grade: JSONValue = [
        "url": "http://hl7.org/fhir/StructureDefinition/match-grade", "valueCode": .string(grade),
      ]
      let facts = differences.map { fact -> JSONValue in
        ["url": "https://quartet.example/StructureDefinition/differs-in", "valueString": .string(fact)]
      }
      let score = try JSONValue(parsing: "\(Double(percent) / 100)")
      return ["extension": .array([grade] + facts), "mode": "match", "score": score]
    }
  }
}
