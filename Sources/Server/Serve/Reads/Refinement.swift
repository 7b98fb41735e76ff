import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import Synchronization

/// Narrows and sorts what an index has found, by the resources' own members.
struct Refinement: Sendable {
  /// A parameter that needs no index.
  struct Filter: Sendable {
    enum Kind: String {
      case token, date, reference

      var form: String {
        switch self {
        case .token: "CODE or SYSTEM|CODE, also several with commas"
        case .date: "DATE, also behind ge, gt, le, lt, sa or eb"
        case .reference: "Encounter/ID"
        }
      }
    }

    let name: String
    let kind: Kind
    /// Returns the members that the parameter looks at.
    let values: @Sendable (JSONValue) -> [JSONValue]
  }

  private var tests: [@Sendable (JSONValue) -> Bool] = []
  private var order: (filter: Filter, isDescending: Bool)?

  var isEmpty: Bool { tests.isEmpty && order == nil }

  static func names(of type: String) -> [String] {
    let filters = Filter.all(of: type)
    return filters.map(\.name) + (filters.isEmpty ? [] : ["_sort"])
  }

  /// - Parameter criteria: each has one of the ``names(of:)`` the type.
  init(_ criteria: [QueryItem], of type: String, base: String) throws(Problem) {
    let filters = Filter.all(of: type)
    for (name, value) in criteria {
      if let filter = filters.first(where: { $0.name == name }) {
        guard let test = Self.test(of: filter.kind, value, base: base) else {
          throw .badRequest("'\(name)' takes \(filter.kind.form)")
        }
        tests.append { filter.values($0).contains(where: test) }
      } else {
        let dates = filters.filter { $0.kind == .date }
        guard order == nil, let filter = dates.first(where: { $0.name == value.trimmingPrefix("-") }) else {
          throw .notServed("'_sort' takes one of \(dates.map(\.name).joined(separator: ", ")), also behind a '-'")
        }
        order = (filter, value.hasPrefix("-"))
      }
    }
  }

  func admits(_ resource: JSONValue) -> Bool { tests.allSatisfy { $0(resource) } }

  func apply(to ids: [ResourceID], of type: String, by reader: Reader) async throws -> [ResourceID] {
    guard !isEmpty, ids.count <= Page.rowsMax else { return ids }
    var kept: [(id: ResourceID, place: Int64)] = []
    for start in stride(from: 0, to: ids.count, by: Page.countMax) {
      let names = ids[start...].prefix(Page.countMax).map { (type, $0) }
      let found = try await reader.store.current(names, timeout: reader.timeout)
      reader.ledger.facts.withLock { $0.disclosure.narrowed.formUnion(found.flatMap(Access.Subject.all)) }
      kept += found.filter { admits($0.json) }.map { ($0.name.id, place(of: $0.json)) }
    }
    return kept.sorted { $0.place < $1.place }.map(\.id)
  }

  /// A resource without the date comes last in both directions.
  private func place(of resource: JSONValue) -> Int64 {
    guard let order, let span = order.filter.values(resource).lazy.compactMap(SearchDate.span).first else {
      return .max
    }
    let time = span.lowerBound == .min ? span.upperBound : span.lowerBound
    return order.isDescending ? -time : time
  }

  private static func test(of kind: Filter.Kind, _ text: String, base: String) -> (@Sendable (JSONValue) -> Bool)? {
    switch kind {
    case .token:
      // A backslash would escape a comma or a bar, and to pass over it would change the answer.
      guard !text.contains("\\") else { return nil }
      let tokens = text.split(separator: ",").map(String.init)
      return { member in tokens.contains { member.has(token: $0) } }
    case .date:
      guard let date = SearchDate(text) else { return nil }
      return { SearchDate.span(of: $0).map(date.admits) == true }
    case .reference:
      guard let id = Notation.reference(text, to: R4.Encounter.type, base: base) else { return nil }
      return { Notation.reference($0["reference"]?.string ?? "", to: R4.Encounter.type, base: base)?.text == id.text }
    }
  }
}

extension JSONValue {
  /// Whether a code, Coding, CodeableConcept or Identifier matches `CODE`, `SYSTEM|CODE`, `SYSTEM|` or `|CODE`.
  fileprivate func has(token: String) -> Bool {
    let parts = token.split(separator: "|", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    // A bare code, such as a status, has its system by definition.
    if let string { return string == parts.last }
    return (self["coding"]?.array ?? [self]).contains { coding in
      guard let code = (coding["code"] ?? coding["value"])?.string else { return false }
      guard parts.count == 2 else { return code == token }
      return coding["system"]?.string ?? "" == parts[0] && (parts[1].isEmpty || code == parts[1])
    }
  }
}
