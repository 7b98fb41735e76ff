import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON
import Synchronization

/// A search that an index can answer.
struct Search: Sendable {
  struct Parameter: Sendable {
    let name: String
    /// FHIR's type of a search parameter.
    let kind: String
    /// How its value is written.
    let form: String
    var times: ClosedRange<Int> = 1...1
  }

  /// What a search is asked with.
  struct Question: Sendable {
    fileprivate let search: Search
    fileprivate let criteria: [QueryItem]
    let reader: Reader
    let limit: Int

    var store: GuardedStore { reader.store }
    var timeout: Interval { reader.timeout }

    /// Returns the first value of the parameter that `read` understands, or nil if the parameter was not given.
    func optional<Value>(_ name: String, _ read: (String) -> Value?) throws(Problem) -> Value? {
      let texts = criteria.filter { $0.name == name }.map(\.value)
      guard !texts.isEmpty else { return nil }
      if !texts.contains(where: { $0.contains(",") }), let value = texts.compactMap(read).first { return value }
      throw .badRequest(
        "'\(name)' takes \(search.parameters.first { $0.name == name }?.form ?? ""), and no list of values")
    }

    /// Returns the value of the search's first parameter.
    func value<Value>(_ read: (String) -> Value?) throws(Problem) -> Value {
      try value(search.parameters[0].name, read)
    }

    func value<Value>(_ name: String, _ read: (String) -> Value?) throws(Problem) -> Value {
      guard let value = try optional(name, read) else { throw .badRequest("'\(name)' is needed") }
      return value
    }

    /// Returns the resources of one type on the whole record of the patient whom the first parameter names.
    func ofPatient(_ type: String) async throws -> [StoredJSON] {
      do {
        let patient = try await reference(to: R4.Patient.type)
        _ = try await store.read(R4.Patient.self, patient, timeout: timeout)
        let record = try await store.record(of: patient, only: type, timeout: timeout)
        reader.ledger.facts.withLock { $0.doubtful = record.doubtful }
        return record.resources.filter { !$0.json.isEnteredInError }
      } catch let error as EncounterError where error.code == .notFound {
        reader.ledger.facts.withLock { $0.isPatientUnknown = true }
        return []
      }
    }

    func reference(to type: String) async throws -> ResourceID {
      try await store.locate(type, try value { Notation.reference($0, to: type, base: reader.base) }, timeout: timeout)
    }
  }

  let type: String
  let parameters: [Parameter]
  /// Returns the ids in their order: all, or at least `limit`.
  let find: @Sendable (Question) async throws -> [ResourceID]

  init(_ type: String, _ parameters: Parameter..., find: @escaping @Sendable (Question) async throws -> [ResourceID]) {
    self.type = type
    self.parameters = parameters
    self.find = find
  }

  var text: String {
    parameters.map { $0.times.contains(0) ? "[\($0.name)=\($0.form)]" : "\($0.name)=\($0.form)" }.joined(
      separator: " & ")
  }

  init(of type: String, answering criteria: [QueryItem]) throws(Problem) {
    let searches = Self.all(of: type)
    let fitting = searches.first { search in
      let counts = search.parameters.map { parameter in criteria.count { $0.name == parameter.name } }
      return counts.reduce(0, +) == criteria.count
        && zip(search.parameters, counts).allSatisfy { $0.times.contains($1) }
    }
    guard let fitting else {
      let known = searches.flatMap(\.parameters).map(\.name)
      let what =
        criteria.first { !known.contains($0.name) }.map { "the parameter \(Problem.naming($0.name))" } ?? "this search"
      throw .notServed(
        "\(what) is not served. These searches of \(type) are: \(searches.map(\.text).joined(separator: "; "))")
    }
    self = fitting
  }

  func run(_ page: Page, by reader: Reader) async throws -> Reader.Answer {
    var ids: [ResourceID] = []
    do {
      ids = try await find(Question(search: self, criteria: page.criteria, reader: reader, limit: page.rowsNeeded))
    } catch let error as EncounterError where error.code == .notFound {
      // Nothing refers to a resource that is not there.
    }
    var answer = try await reader.bundle(of: ids.map { (type, $0) }, page, isWhole: ids.count < page.rowsNeeded)
    answer.tag(doubtful: reader.ledger.facts.withLock { $0.doubtful })
    return answer
  }
}
