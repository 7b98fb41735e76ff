import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetWire

/// The answer to a queue search before masking, with what tells whether it still holds.
final class CachedQueue: Sendable {
  /// Everything in a request that the answer depends on, apart from its caller.
  struct Name: Hashable, Sendable {
    private let query: String
    private let host: String?
    private let preferences: [String]

    /// Returns nil unless the request is a poll.
    init?(_ request: HTTPRequest) {
      guard request.isPoll, let query = request.query else { return nil }
      self.query = query
      host = request.headers["host"]
      preferences = request.headers.values(of: "prefer")
    }

    var size: Int { preferences.reduce(query.utf8.count) { $0 + $1.utf8.count } }
  }

  /// The queues and the bodies of resources, but not the access log, which polls themselves add to.
  static let watchedKeys: KeyRange = KeyRange(start: Key("q/"), end: Key("r0"))

  let nation: Nation
  let revision: Revision
  let term: UInt64
  /// See ``dependency(of:)``.
  let dependencies: Set<Key>
  /// Each caller needs the right to these.
  let reads: [CallTexts.Read]
  let disclosure: Disclosure
  /// See ``Ledger/Facts/reorderedAt``.
  let expiry: Instant?
  private let response: HTTPResponse
  private let page: Page
  private let nextPosition: Range<Int>?

  /// Returns nil unless the answer is complete, and changes only with ``watchedKeys`` of one nation.
  init?(_ answer: Reader.Answer, _ response: HTTPResponse, _ page: Page, _ facts: Ledger.Facts) {
    guard let nation = facts.disclosure.list?.nation, facts.pins.count == 1, let revision = facts.pins["\(nation)"],
      facts.terms.count == 1, let term = facts.terms.first,
      !answer.json.elements("entry").contains(where: { $0["search"]?["mode"] == "outcome" })
    else { return nil }
    var dependencies: Set<Key> = []
    for (_, query) in facts.reads {
      let keys: [Key]
      switch query {
      case .rows(let rows, _): keys = rows
      case .range(let scan) where scan.range.start.bytes.starts(with: "q/".utf8): keys = [scan.range.start]
      default: return nil
      }
      dependencies.formUnion(keys.map(Self.dependency))
    }
    guard dependencies.allSatisfy(Self.watchedKeys.contains) else { return nil }
    self.nation = nation
    self.revision = revision
    self.term = term
    self.dependencies = dependencies
    self.response = response
    self.page = page
    reads = facts.reads
    expiry = facts.reorderedAt
    disclosure = facts.disclosure
    // The links come before the entries, and a caller's text in them is percent-encoded.
    nextPosition =
      answer.json.hasNextPage ? response.body.firstRange(of: "&_page=\(page.nextPosition(at: facts.pins))".utf8) : nil
  }

  var size: Int { response.body.count }

  /// Returns one key for all rows of a service's queue, and one for a resource's head and body.
  static func dependency(of key: Key) -> Key {
    if key.bytes.starts(with: "v/".utf8) { return Key([UInt8(ascii: "r")] + key.bytes.dropFirst()) }
    guard key.bytes.starts(with: "q/".utf8) else { return key }
    let parts: [ArraySlice<UInt8>] = key.bytes.split(separator: UInt8(ascii: "/"), maxSplits: 4)
    return Key(Array(key.bytes[..<(parts.prefix(4).last?.endIndex ?? 0)]))
  }

  /// Later pages may have changed although this one has not, so their link gets the revision that was confirmed.
  func response(at confirmed: Revision) -> HTTPResponse {
    guard let nextPosition else { return response }
    var current: HTTPResponse = response
    current.body.replaceSubrange(nextPosition, with: "&_page=\(page.nextPosition(at: ["\(nation)": confirmed]))".utf8)
    return current
  }
}
