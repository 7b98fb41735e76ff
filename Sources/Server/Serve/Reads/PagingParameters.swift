import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import Synchronization

/// The paging parameters of a request.
///
/// The `next` link holds an offset and each nation's revision. So any server can serve the next page, and entries do
/// not shift between pages.
struct PagingParameters: Sendable {
  /// What is known about the length of a list.
  struct ResultCount {
    /// The entries that were found, including those of earlier pages.
    var count: Int
    var isWhole: Bool = true
    var nextCursor: Int?
  }

  static let countMax: Int = 200
  static let rowsMax: Int = 10_000
  /// Limits a search's cost, because each criterion may be tested against every resource in a patient's record.
  private static let criteriaMax: Int = 32
  /// The name of the query parameter that carries `cursor` in a `next` link.
  ///
  /// The name is `_` because servers of release 0.4.0, which have no cursors, ignore that parameter and so can still
  /// serve the link. But they copy it unchanged into their own `next` link, where it is out of date. So the value also
  /// holds the page offset that it is valid for, by which a newer server recognises a stale cursor.
  private static let cursorName: String = "_"

  /// The parameters that are not about paging.
  var criteria: [QueryItem] = []
  private(set) var pins: [String: Revision] = [:]
  /// True for a first page with `_partial=true`, which must detect unreachable nations and leave them out.
  private(set) var seeksSilent: Bool = false
  /// The unreachable nations that the first page left out. Later pages leave them out too, so that entries do not
  /// shift.
  private(set) var silent: [Nation] = []
  private var ignored: Set<String> = []
  private(set) var count: Int = 50
  private(set) var offset: Int = 0
  /// Where a ``SearchPageScanner`` resumes: the number of candidate resources that earlier pages have examined, whether they
  /// matched or not. If nil, the scan starts at the first candidate and skips `offset` matches.
  private(set) var cursor: Int?
  /// The time that earlier pages used as "now" to sort a callback queue. This page must use it too. Otherwise a
  /// callback that has since become due again would move to an earlier page, and the caller would miss it.
  private(set) var orderedAt: Instant?
  private var needsTotal: Bool = false
  private let path: String
  private var query: [QueryItem]

  init(_ query: [QueryItem], at path: String) throws(Problem) {
    self.query = query
    self.path = path
    let isFirst: Bool = !query.contains { $0.name == "_page" }
    // FHIR R4 says to ignore parameters without a value.
    for (name, value) in query where value.isEmpty && !ResponseFormat.parameters.contains(name) { ignored.insert(name) }
    for (name, value) in query where !value.isEmpty {
      switch name {
      case "_count":
        guard let wanted = Int(value), wanted >= 0 else { throw .badRequest("'_count' must be a whole number") }
        count = min(wanted, Self.countMax)
      case "_page": try resume(at: value)
      case "_partial":
        seeksSilent = value == "true" && isFirst
        let named: [Nation] = value.split(separator: ",").compactMap { Nation(String($0)) }
        silent = Nation.allCases.filter(named.contains)
        guard !silent.isEmpty || ["true", "false"].contains(value) else {
          throw .badRequest("'_partial' must be true or false")
        }
      case "_total" where value == "none", _ where ResponseFormat.parameters.contains(name): break
      case "_total" where ["accurate", "estimate"].contains(value), "_totalMethod" where value == "count":
        needsTotal = true
      default: criteria.append((name, value))
      }
    }
    if !isFirst, let text = query.last(where: { $0.name == Self.cursorName })?.value, text.hasPrefix("\(offset).") {
      cursor = UInt32(text.trimmingPrefix("\(offset).")).map { Int($0) }
    }
    if !isFirst, let text = query.first(where: { $0.name == Self.cursorName && $0.value.hasPrefix("t") })?.value {
      orderedAt = Int64(text.dropFirst()).flatMap { Instant(milliseconds: $0) }
    }
    if query.contains(where: { $0 == ("_summary", "count") }) { count = 0 }
    guard criteria.count <= Self.criteriaMax else {
      throw .tooMuch("a search must have at most \(Self.criteriaMax) parameters")
    }
  }

  /// Parses the value of `_page`: the offset, followed by each nation's revision.
  private mutating func resume(at text: String) throws(Problem) {
    let parts: [Substring] = text.split(separator: ".")
    let numbers: [UInt64] = parts.compactMap { UInt64($0) }
    guard numbers.count == parts.count, numbers.count == 1 + Nation.allCases.count, numbers[0] <= Int32.max
    else { throw .badRequest("'_page' is malformed: follow the link 'next' unchanged") }
    offset = Int(numbers[0])
    for (nation, number) in zip(Nation.allCases, numbers.dropFirst()) where number != 0 {
      pins["\(nation)"] = Revision(number)
    }
  }

  var isCounted: Bool { needsTotal || count == 0 }

  /// The number of index rows to read. It includes one extra row, which shows whether the list continues.
  var rowsNeeded: Int { (isCounted ? Self.rowsMax : min(offset + count, Self.rowsMax)) + 1 }

  /// Returns the value of `_page` for the page after this one.
  func nextPosition(at pins: [String: Revision]) -> String {
    (["\(offset + count)"] + Nation.allCases.map { "\(pins["\($0)"]?.rawValue ?? 0)" }).joined(separator: ".")
  }

  func cut<List: Collection>(_ list: List) -> List.SubSequence { list.dropFirst(offset).prefix(count) }

  /// Drops the named parameters. They are also omitted from the `self` link, which shows the caller what was applied.
  mutating func ignore(_ names: Set<String>) {
    criteria.removeAll { names.contains($0.name) }
    query.removeAll { names.contains($0.name) }
    ignored.formUnion(names)
  }

  var warnings: [String] { Self.warnings(ofIgnored: ignored) }

  /// Returns the texts of the warning `ignored`.
  static func warnings(ofIgnored names: Set<String>) -> [String] {
    names.sorted().prefix(criteriaMax).map {
      "the parameter \(Problem.naming($0)) was ignored, because it is empty or not supported here"
    }
  }

  func bundle(_ type: String, _ entries: [JSONValue], of extent: ResultCount, by reader: FHIRReader)
    -> FHIRReader.ReadResponse
  {
    let pins = reader.snapshot.state.pins
    var next: [QueryItem] = offset + count < extent.count ? [("_page", nextPosition(at: pins))] : []
    if !next.isEmpty, let time = reader.notes.facts.withLock({ $0.orderedAt }) {
      next.append((Self.cursorName, "t\(time.milliseconds)"))
    }
    if let cursor = extent.nextCursor { next.append((Self.cursorName, "\(offset + count).\(cursor)")) }
    return bundle(type, entries, total: extent.isWhole ? extent.count : nil, next: next, by: reader)
  }

  func bundle(_ type: String, _ entries: [JSONValue], total: Int?, next: [QueryItem], by reader: FHIRReader)
    -> FHIRReader.ReadResponse
  {
    func link(_ relation: String, _ items: [QueryItem]) -> JSONValue {
      let query = items.map { "\(PercentEncoding.encode($0.name))=\(PercentEncoding.encode($0.value))" }
      let url = "\(reader.base)/\(path)" + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
      return ["relation": .string(relation), "url": .string(url)]
    }
    var links = [link("self", query)]
    if count > 0, !next.isEmpty {
      var items = query.filter { !(["_page", "_partial"] + next.map(\.name)).contains($0.name) }
      if !reader.silent.isEmpty { items.append(("_partial", reader.silent.map(\.description).joined(separator: ","))) }
      links.append(link("next", items + next))
    }
    return FHIRReader.ReadResponse(
      json: .object(present: [
        "resourceType": "Bundle", "type": .string(type), "total": total.map { .integer($0) },
        "link": .array(links),
        "entry": .list(entries),
      ]))
  }
}

extension Problem {
  static var listTooLong: Problem { .tooMuch("the list has more than \(PagingParameters.rowsMax) entries") }
}
