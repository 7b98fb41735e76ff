import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetWire

/// The cached response to a queue search, before masking, with the revision and keys needed to check that it is
/// current.
final class CachedQueue: Sendable {
  /// The cache key: everything in a request that the response depends on, apart from the caller.
  struct CacheKey: Hashable, Sendable {
    private let query: String
    private let host: String?
    private let preferences: [String]

    /// Returns nil unless the request searches a dispatch or callback queue.
    init?(_ request: HTTPRequest) {
      guard request.method == .get, request.path == "/fhir/R4/Task", request.body.isEmpty, let query = request.query,
        request.queryItems?.contains(where: { $0.name == "dispatch-queue" || $0.name == "callback-queue" }) == true
      else { return nil }
      self.query = query
      host = request.headers["host"]
      preferences = request.headers.values(of: "prefer")
    }

    var size: Int { preferences.reduce(query.utf8.count) { $0 + $1.utf8.count } }
  }

  /// The keys whose changes invalidate the cache: queues and resource bodies. The range excludes the access log, which
  /// the polls themselves write to.
  static let watchedKeys: KeyRange = KeyRange(start: Key("q/"), end: Key("r0"))

  let nation: Nation
  let revision: Revision
  let term: UInt64
  /// The keys whose change invalidates this entry, as normalised by ``dependency(of:)``.
  let dependencies: Set<Key>
  /// The reads that produced the response. Each caller must have permission for all of them.
  let reads: [CallTextCache.Read]
  let disclosure: DisclosedPatientData
  /// When the entry goes out of date without any write, because a callback becomes due again and changes the order.
  let expiry: Instant?
  private let response: HTTPResponse
  private let page: PagingParameters
  private let nextPosition: Range<Int>?

  /// Returns nil unless the response is cacheable: it must be complete, and depend only on one nation's
  /// ``watchedKeys``.
  init?(
    _ answer: FHIRReader.ReadResponse, _ response: HTTPResponse, _ page: PagingParameters,
    _ facts: ResponseNotes.Facts, _ snapshot: ReadSnapshot.State
  ) {
    guard let nation = facts.disclosure.list?.nation, snapshot.pins.count == 1,
      let revision = snapshot.pins["\(nation)"],
      snapshot.terms.count == 1, let term = snapshot.terms.first,
      !answer.json.elements("entry").contains(where: { $0["search"]?["mode"] == "outcome" })
    else { return nil }
    var dependencies: Set<Key> = []
    for (_, query) in snapshot.reads {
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
    reads = snapshot.reads
    expiry = facts.reorderedAt
    disclosure = facts.disclosure
    // Locate the `_page` parameter of the `next` link. The first match is the right one, because links precede the
    // entries and any text from the caller in them is percent-encoded.
    nextPosition =
      answer.json.hasNextPage
      ? response.body.firstRange(of: "&_page=\(page.nextPosition(at: snapshot.pins))".utf8) : nil
  }

  var size: Int { response.body.count }

  /// Normalises a key for cache invalidation, so that related rows count as one dependency. A queue row (`q/…`) maps to
  /// the prefix of its service's queue. A resource's version row (`v/…`) maps to the key of its body (`r/…`).
  static func dependency(of key: Key) -> Key {
    if key.bytes.starts(with: "v/".utf8) { return Key([UInt8(ascii: "r")] + key.bytes.dropFirst()) }
    guard key.bytes.starts(with: "q/".utf8) else { return key }
    let parts: [ArraySlice<UInt8>] = key.bytes.split(separator: UInt8(ascii: "/"), maxSplits: 4)
    return Key(Array(key.bytes[..<(parts.prefix(4).last?.endIndex ?? 0)]))
  }

  /// Returns the cached response, with its `next` link updated to the `confirmed` revision. Later pages may have
  /// changed even though this one has not.
  func response(at confirmed: Revision) -> HTTPResponse {
    guard let nextPosition else { return response }
    var current: HTTPResponse = response
    current.body.replaceSubrange(nextPosition, with: "&_page=\(page.nextPosition(at: ["\(nation)": confirmed]))".utf8)
    return current
  }
}
