package import QuartetBase
import QuartetClient
package import QuartetJSON
package import QuartetModel

/// A cache of ``PatientLinkRows`` that is filled in rounds: lookups record the keys that are missing, and the caller fetches
/// those and tries again.
package struct PatientLinkRowCache: PatientLinkRows, Sendable {
  private var rows: [RowAddress: [UInt8]?] = [:]
  private var lacking: Set<RowAddress> = []
  /// The nations that did not answer. No further reads are sent to them.
  package private(set) var silent: Set<Nation>
  private var hasMissedCall: Bool = false

  package init(silent: Set<Nation> = []) { self.silent = silent }

  var isComplete: Bool { lacking.isEmpty }

  mutating func takeMissingKeys() -> [(nation: Nation, keys: [Key])] {
    defer { lacking = [] }
    return Nation.allCases.map { nation in (nation, lacking.filter { $0.nation == nation }.map(\.key).sorted()) }
      .filter { !$0.keys.isEmpty }
  }

  mutating func learn(_ found: [KeyValue?], _ keys: [Key], of nation: Nation) {
    for (key, row) in zip(keys, found) { rows.updateValue(row?.value?.bytes, forKey: RowAddress(nation, key)) }
  }

  private mutating func bytes(_ key: Key, _ nation: Nation) -> [UInt8]? {
    if let known = rows[RowAddress(nation, key)] { return known }
    if !silent.contains(nation) { lacking.insert(RowAddress(nation, key)) }
    return nil
  }

  private mutating func json(_ key: Key, _ nation: Nation) -> JSONValue? {
    bytes(key, nation).flatMap { try? JSONValue(parsing: $0) }
  }

  mutating func subject(of encounter: ResourceID, version: UInt64?, in nation: Nation) -> JSONValue? {
    if silent.contains(nation) { hasMissedCall = true }
    let key = version.map { Keys.oldBody(R4.Encounter.type, encounter, $0) } ?? Keys.body(R4.Encounter.type, encounter)
    return json(key, nation).map { $0["subject"] ?? .null }
  }

  mutating func head(of encounter: ResourceID, version: UInt64?, in nation: Nation) -> ResourceHead? {
    let key = version.map { Keys.oldHead(R4.Encounter.type, encounter, $0) } ?? Keys.head(R4.Encounter.type, encounter)
    return bytes(key, nation).flatMap { ResourceHead($0) }
  }

  mutating func operation(of request: Identifier, in nation: Nation) -> String? {
    json(Keys.request(request), nation)?["operation"]?.string
  }

  mutating func successor(of patient: ResourceID, in nation: Nation) -> ResourceID? {
    json(Keys.body(R4.Patient.type, patient), nation).flatMap { R4.Patient(json: $0) }?.replacedBy
  }

  private mutating func linkStatusIfReachable(of resource: JSONValue, in nation: Nation) -> PatientLinkStatus {
    hasMissedCall = false
    let standing = standing(of: resource, in: nation)
    return hasMissedCall ? .unknown : standing
  }

  /// Returns the patient link and call status of a prescription or booking. Both use the call's row, so the status
  /// needs no extra read.
  fileprivate mutating func standing(ofOrder order: JSONValue, in nation: Nation) -> OrderCallStatus {
    let link = linkStatusIfReachable(of: order, in: nation)
    let call = order.encounterReferred.flatMap { json(Keys.body(R4.Encounter.type, $0), $0.home ?? nation) }
    return OrderCallStatus(link: link, callStatus: call.flatMap { R4.Encounter(json: $0) }?.status)
  }

  /// Reads rows from a nation, or returns nil if the nation does not answer.
  package typealias Read = (Nation, [Key]) async -> [KeyValue?]?

  /// Evaluates `question` repeatedly, fetching the rows that it missed, until none is missing.
  mutating func answer<Answer>(_ question: (inout Self) -> Answer, reading read: Read) async -> Answer {
    while true {
      let answer = question(&self)
      if isComplete { return answer }
      for (nation, keys) in takeMissingKeys() {
        if let found = await read(nation, keys) { learn(found, keys, of: nation) } else { silent.insert(nation) }
      }
    }
  }

  package mutating func standings(of resources: [(json: JSONValue, nation: Nation)], reading read: Read) async
    -> [PatientLinkStatus]
  {
    await answer({ rows in resources.map { rows.linkStatusIfReachable(of: $0.json, in: $0.nation) } }, reading: read)
  }

  /// Looks up an order's patient link and call status from within an operation's `decide`. Reads from other nations are
  /// optional, so that an outage there does not block the operation.
  static func standing(ofOrder resource: JSONValue, in view: inout DecisionView) throws(DecisionStop) -> OrderCallStatus
  {
    var links = PatientLinkRowCache()
    while true {
      let standing = links.standing(ofOrder: resource, in: view.home)
      if links.isComplete { return standing }
      let addresses = links.takeMissingKeys().flatMap { nation, keys in keys.map { RowAddress(nation, $0) } }
      try view.needEvidence(addresses, mustAnswer: false)
      for address in addresses {
        guard case .row(let bytes) = try view.elsewhere(address.nation, address.key, mustAnswer: false) else {
          continue
        }
        links.rows.updateValue(bytes, forKey: address)
      }
      links.silent.formUnion(view.unheardNations)
    }
  }
}

extension StoreContext {
  /// Reads rows for a link lookup. Returns nil if the nation is unreachable or partitioned, because a stale read could
  /// miss a link.
  func linkRows(_ keys: [Key], of nation: Nation) async -> [KeyValue?]? {
    let answer = await unlessFailed {
      try await unlessAway(nation) { (store) async throws(QuartetError) in
        try await store.get(keys, options: ReadOptions(timeout: clock.rest / 2)).value
      }
    }
    return answer?.isAway == false ? answer?.value : nil
  }

  func standings(of resources: [(json: JSONValue, nation: Nation)]) async -> [PatientLinkStatus] {
    var rows = PatientLinkRowCache()
    return await rows.standings(of: resources) { await linkRows($1, of: $0) }
  }

  func standings(ofOrders orders: [(json: JSONValue, nation: Nation)]) async -> [OrderCallStatus] {
    var rows = PatientLinkRowCache()
    let read: PatientLinkRowCache.Read = { await linkRows($1, of: $0) }
    return await rows.answer({ rows in orders.map { rows.standing(ofOrder: $0.json, in: $0.nation) } }, reading: read)
  }
}
