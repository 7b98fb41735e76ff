import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

/// Filters and sorts the results of an index lookup by the resources' fields.
struct SearchRefinement: Sendable {
  /// A search parameter that is evaluated on each resource, and so needs no index.
  struct Filter: Sendable {
    enum Kind: String {
      case token, date, reference

      var form: String {
        switch self {
        case .token: "CODE or SYSTEM|CODE, or a comma-separated list of them"
        case .date: "DATE, optionally prefixed with ge, gt, le, lt, sa or eb"
        case .reference: "Encounter/ID"
        }
      }
    }

    let name: String
    let kind: Kind
    /// Returns the values of the resource's fields that this filter tests.
    let values: @Sendable (JSONValue) -> [JSONValue]
  }

  private var tests: [@Sendable (JSONValue) -> Bool] = []
  private var order: (filter: Filter, isDescending: Bool)?

  var isEmpty: Bool { tests.isEmpty && order == nil }
  var isSorted: Bool { order != nil }

  static func names(of type: String) -> [String] {
    let filters = Filter.all(of: type)
    return filters.map(\.name) + (filters.contains { $0.kind == .date } ? ["_sort"] : [])
  }

  init() {}

  /// - Parameter criteria: the filters and `_sort`. Each name must be one that ``names(of:)`` returns for `type`.
  init(_ criteria: [QueryItem], of type: String, base: String) throws(Problem) {
    let filters = Filter.all(of: type)
    for (name, value) in criteria {
      if let filter = filters.first(where: { $0.name == name }) {
        guard let test = Self.test(of: filter.kind, value, base: base) else {
          throw .badRequest("'\(name)' must be \(filter.kind.form)")
        }
        tests.append { filter.values($0).contains(where: test) }
      } else {
        let dates = filters.filter { $0.kind == .date }
        guard order == nil, let filter = dates.first(where: { $0.name == value.trimmingPrefix("-") }) else {
          throw .notServed(
            "'_sort' must be one of \(dates.map(\.name).joined(separator: ", ")), "
              + "prefixed with '-' for descending order")
        }
        order = (filter, value.hasPrefix("-"))
      }
    }
  }

  func admits(_ resource: JSONValue) -> Bool { tests.allSatisfy { $0(resource) } }

  /// Returns the resource's sort key. Resources without the date sort last in either direction.
  func place(of resource: JSONValue) -> Int64 {
    guard let order, let span = order.filter.values(resource).lazy.compactMap(SearchDate.span).first else {
      return .max
    }
    let time = span.lowerBound == .min ? span.upperBound : span.lowerBound
    return order.isDescending ? -time : time
  }

  private static func test(of kind: Filter.Kind, _ text: String, base: String) -> (@Sendable (JSONValue) -> Bool)? {
    switch kind {
    case .token:
      guard let list = SearchToken.list(text) else { return nil }
      let tokens: Set<SearchToken> = Set(list)
      let codes: Set<String> = Set(list.map(\.code))
      return { member in
        // A plain code, such as a status, has an implicit system, so compare only the code.
        if let code = member.string { return codes.contains(code) }
        return member.matchingTokens.contains(where: tokens.contains)
      }
    case .date:
      guard let date = SearchDate(text) else { return nil }
      return { SearchDate.span(of: $0).map(date.admits) == true }
    case .reference:
      guard let id = ReferenceParser.reference(text, to: R4.Encounter.type, base: base) else { return nil }
      return {
        ReferenceParser.reference($0["reference"]?.string ?? "", to: R4.Encounter.type, base: base)?.text == id.text
      }
    }
  }
}

extension JSONValue {
  /// All search tokens that match this Coding, CodeableConcept or Identifier.
  fileprivate var matchingTokens: [SearchToken] {
    (self["coding"]?.array ?? [self]).flatMap { coding -> [SearchToken] in
      guard let code = (coding["code"] ?? coding["value"])?.string else { return [] }
      let system: String = coding["system"]?.string ?? ""
      return [
        SearchToken(system: nil, code: code), SearchToken(system: system, code: code),
        SearchToken(system: system, code: ""),
      ]
    }
  }
}
