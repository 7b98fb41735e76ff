public import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetClient

/// A version of a resource as it was read.
public struct Found<Resource: R4Resource>: Hashable, Sendable, Encodable {
  public var id: ResourceID
  public var resource: Resource
  public var version: UInt64
  /// Whether it was entered in error.
  public var isHidden: Bool
  /// When this version was made, as its caller told.
  public var at: Instant
  /// The request that made it.
  public var request: Identifier
  public var nation: Nation
  /// At which it was read.
  public var revision: Revision
}

/// A version of a resource, without its body.
public struct VersionNote: Hashable, Sendable, Encodable {
  public var version: UInt64
  public var at: Instant
  public var request: Identifier
  /// SHA-256 over all bodies up to this version.
  public var chain: Digest

  private enum CodingKeys: CodingKey { case version, at, request }
}

extension StoreContext {
  package func read<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, includingHidden: Bool = false
  ) async throws(EncounterError) -> Found<Resource> {
    try await namingBadRows { (store) async throws(EncounterError) in
      try await store.readCurrent(type, id, includingHidden: includingHidden)
    }
  }

  private func readCurrent<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, includingHidden: Bool
  ) async throws(EncounterError) -> Found<Resource> {
    let id = try await locate(Resource.type, id)
    guard let nation = id.home else { throw .notFound(Resource.type, id) }
    let store = store(of: nation)
    let rows = try await reading { () async throws(QuartetError) in
      try await store.get([Keys.head(Resource.type, id), Keys.body(Resource.type, id)], options: clock.reading)
    }
    guard let head = rows.value[0]?.value else {
      throw await mentioningArchive(in: .notFound(Resource.type, id))
    }
    let found = try Self.found(type, id, head.bytes, rows.value[1]?.value?.bytes, nation, rows.revision)
    guard includingHidden || !found.isHidden else { throw .notFound(Resource.type, id) }
    return found
  }

  /// The same for a list, which goes on without a resource that is missing or damaged. The id must tell its home.
  ///
  /// - Parameter mustExist: whether a missing resource is reported as damaged too.
  func readIfSound<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, includingHidden: Bool = false, mustExist: Bool = false
  ) async throws(EncounterError) -> Found<Resource>? {
    do {
      return try await read(type, id, includingHidden: includingHidden)
    } catch where error.code == .damaged || mustExist && error.code == .notFound {
      if let nation = id.home { reportDamage(error.row ?? Keys.body(Resource.type, id), of: nation) }
      return nil
    } catch where error.code == .notFound {
      return nil
    }
  }

  package func read<Resource: R4Resource>(_ type: Resource.Type, _ id: ResourceID, version: UInt64) async throws(EncounterError) -> Found<Resource> {
    let current = try await read(type, id, includingHidden: true)
    guard version != current.version else { return current }
    if version > current.version, let warning = R4.Encounter(json: current.resource.json)?.archiveWarnings.first {
      throw .archived(warning.about)
    }
    guard version >= 1, version < current.version else { throw .notFound(Resource.type, id) }
    let store = store(of: current.nation)
    let keys = [Keys.oldHead(Resource.type, id, version), Keys.oldBody(Resource.type, id, version)]
    let rows = try await reading { () async throws(QuartetError) in try await store.get(keys, options: clock.reading) }
    guard let head = rows.value[0]?.value else { throw .damaged("a version is missing from the resource's history", ["\(Resource.type)/\(id)"]) }
    return try Self.found(type, current.id, head.bytes, rows.value[1]?.value?.bytes, current.nation, rows.revision)
  }

  package func history(_ type: String, _ id: ResourceID) async throws(EncounterError) -> [VersionNote] {
    let id = try await locate(type, id)
    guard let nation = id.home else { throw .notFound(type, id) }
    // Earlier versions never change, so they are read beside the current one, and again only if one is missing.
    async let early = outcome { () async throws(EncounterError) in try await earlierHeads(type, id, of: nation) }
    let reply = await outcome { () async throws(QuartetError) in
      try await store(of: nation).get(Keys.head(type, id), options: clock.reading)
    }
    let earlier = await early
    let head = try reply.mapError(EncounterError.init(reading:)).get()
    guard let row = head.value?.value else { throw .notFound(type, id) }
    guard let current = ResourceHead(row.bytes) else { throw .unreadable(type, id, row: Keys.head(type, id)) }
    var heads: [ResourceHead] = try earlier.get().filter { $0.version < current.version }
    if heads.count + 1 != current.version { heads = try await earlierHeads(type, id, of: nation, asOf: head.revision) }
    return (heads + [current]).reversed().map {
      VersionNote(version: $0.version, at: $0.at, request: $0.request, chain: $0.chain)
    }
  }

  private func earlierHeads(_ type: String, _ id: ResourceID, of nation: Nation, asOf revision: Revision = .zero)
    async throws(EncounterError) -> [ResourceHead]
  {
    var heads: [ResourceHead] = []
    try await scan(Keys.oldHeads(type, id), of: nation, asOf: revision) { item in
      guard let head = item.value.flatMap({ ResourceHead($0.bytes) }) else { return reportDamage(item.key, of: nation) }
      heads.append(head)
    }
    return heads
  }

  package func locate(_ type: String, _ id: ResourceID, near nation: Nation? = nil) async throws(EncounterError) -> ResourceID {
    if id.home != nil { return id }
    let (homes, silent) = try await homes(of: type, id)
    if let nation, homes.contains(nation) { return ResourceID(id.text, at: nation) ?? id }
    guard homes.count <= 1 else { throw .ambiguous(type, id, homes) }
    if let home = homes.first { return ResourceID(id.text, at: home) ?? id }
    if let error = silent.first?.error { throw error }
    throw await mentioningArchive(in: .notFound(type, id))
  }

  /// The nations that have a resource of this id, and those that did not answer.
  func homes(of type: String, _ id: ResourceID) async throws(EncounterError) -> (homes: [Nation], silent: [Answers<Bool>.Silence]) {
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      try await store.get(Keys.head(type, id), options: clock.reading).value != nil
    }
    return ((answers.heard + answers.stale).filter(\.value).map(\.nation), answers.silent)
  }

  static func found<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, _ head: [UInt8], _ body: [UInt8]?, _ nation: Nation, _ revision: Revision
  ) throws(EncounterError) -> Found<Resource> {
    guard let head = ResourceHead(head) else { throw .unreadable(Resource.type, id, row: Keys.head(Resource.type, id)) }
    guard let body, let json = try? JSONValue(parsing: body), let resource = Resource(json: json) else {
      throw .unreadable(Resource.type, id, row: Keys.body(Resource.type, id))
    }
    return Found(
      id: id, resource: resource, version: head.version, isHidden: head.isHidden, at: head.at, request: head.request,
      nation: nation, revision: revision)
  }

  // MARK: Parts

  /// Asks all four keyspaces at once.
  ///
  /// - Throws: when none answers.
  func everywhere<Value: Sendable>(
    _ question: @escaping @Sendable (EncryptedKeyspace) async throws(QuartetError) -> Value
  ) async throws(EncounterError) -> Answers<Value> {
    try await inEachNation { (nation) async throws(QuartetError) in try await question(store(of: nation)) }
  }

  /// The same for a question that needs to know its nation.
  func inEachNation<Value: Sendable>(
    _ question: @escaping @Sendable (Nation) async throws(QuartetError) -> Value
  ) async throws(EncounterError) -> Answers<Value> {
    let results = await withTaskGroup(of: Heard<Value>.self) { group in
      for nation in Nation.allCases {
        group.addTask { Heard(nation: nation, result: await outcome { () async throws(QuartetError) in try await question(nation) }) }
      }
      var results: [Heard<Value>] = []
      for await result in group { results.append(result) }
      return results.sorted { $0.nation.rawValue < $1.nation.rawValue }
    }
    var answers = Answers<Value>()
    for result in results {
      switch result.result {
      case .success(let value): answers.heard.append((result.nation, value))
      case .failure(let error):
        let silence = EncounterError(reading: error, from: result.nation)
        if silence.code == .wrongIndexKeys || silence.code == .clusterReplaced { throw silence }
        answers.silent.append((result.nation, silence))
      }
    }
    if answers.heard.isEmpty { _ = try answers.all() }
    return answers
  }

  func reading<Value: Sendable>(
    _ question: () async throws(QuartetError) -> Value
  ) async throws(EncounterError) -> Value {
    do {
      return try await question()
    } catch {
      throw EncounterError(reading: error)
    }
  }

  /// Rows of a range in pages of one revision, at most `limit`.
  func scan(
    _ range: KeyRange, of nation: Nation, asOf revision: Revision = .zero, limit: Int = .max, _ body: (KeyValue) -> Void
  ) async throws(EncounterError) {
    var count = 0
    let pages = store(of: nation).pages(RangeQuery(range: range, revision: revision), size: min(limit, 500))
    var iterator = pages.makeAsyncIterator()
    while count < limit {
      iterator.options = clock.reading
      let page = try await reading { () async throws(QuartetError) in try await iterator.next() }
      guard let page else { return }
      for item in page.value.items where count < limit {
        body(item)
        count += 1
      }
    }
  }
}

extension EncounterError {
  init(reading error: QuartetError, from nation: Nation) {
    self.init(reading: error)
    if code == .unavailable || code == .deadline { message = "'\(nation)' does not answer: \(message)" }
  }

  init(reading error: QuartetError) {
    let codes: [QuartetError.Code: Code] = [
      .unauthorised: .unauthorised, .deadlineExceeded: .deadline, .wrongDataKeys: .wrongIndexKeys,
      .clusterReplaced: .clusterReplaced,
    ]
    self.init(codes[error.code] ?? .unavailable, error.message)
    // An operation reads at a revision of its own choice, so a retry gets past a compaction.
    isPermanent = code == .unavailable && !error.isRetryable && error.code != .compacted
  }
}

/// What the keyspaces told, in the order of their nations. One that is silent keeps nobody from what the others know.
struct Answers<Value: Sendable>: Sendable {
  typealias Silence = (nation: Nation, error: EncounterError)
  var heard: [(nation: Nation, value: Value)] = []
  var silent: [Silence] = []
  /// What single nodes last knew of some of the silent nations.
  var stale: [(nation: Nation, value: Value)] = []

  /// Where a missing answer would make the rest wrong.
  func all() throws(EncounterError) -> [(nation: Nation, value: Value)] {
    if let first = silent.first { throw first.error }
    return heard
  }
}

/// What one keyspace answered.
private struct Heard<Value: Sendable>: Sendable {
  var nation: Nation
  var result: Swift.Result<Value, QuartetError>
}
