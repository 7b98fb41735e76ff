import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

/// The stored resources that one sender's id or identifier resolves to.
package struct ResourcesBySenderID: Sendable {
  package struct Match: Sendable {
    package let record: ResourceID
    /// The same as `record`, or the surviving patient record if that one was merged.
    package var survivor: ResourceID
    /// False for a patient who had a record before the sender referred to them. See ``SenderIDMappingRow/Target/isOwn``.
    package fileprivate(set) var isOwn: Bool
    /// True if the match is by Quartet's own id, which all callers share, rather than by an id of the sender's.
    package let isByStoreID: Bool
    /// The resource, or nil if it is archived or its row is corrupt.
    package var json: JSONValue?
    /// True if the match is by an identifier that the sender gave in an operation or an amendment.
    fileprivate var isFromOperation: Bool = false

    /// True if the resource is stored under the sender's own id, because an import kept that id.
    package var hasSendersID: Bool { isOwn && !record.isMadeHere }

    /// Returns true if this is an imported patient who merely has the id under which a sender puts another person.
    package func isNamesake(of sent: JSONValue) -> Bool {
      guard isByStoreID, !record.isMadeHere, let json, json.resourceType == R4.Patient.type,
        sent["meta"]?["versionId"] == nil
      else { return false }
      return PersonIdentity(patient: sent).obstacle(toReplacing: PersonIdentity(patient: json)) != nil
    }

    package init(_ record: ResourceID, isOwn: Bool = false, isByStoreID: Bool = false) {
      self.record = record
      survivor = record
      self.isOwn = isOwn
      self.isByStoreID = isByStoreID
    }
  }

  /// The maximum number of ids and identifiers that one request may refer to. Each needs reads in all nations.
  package static let namesMax: Int = 512
  package static let tooMany: EncounterError = EncounterError(
    .tooMuch, "a transaction may refer to at most \(namesMax) different resources")

  /// The matching resources. If there are several, the id or identifier is ambiguous.
  package var matches: [Match] = []
  /// Every resource that the sender's id or identifier was mapped to at the time of the lookup. The write that follows
  /// reads the mapping again: a resource that is not in this set was created by a concurrent request.
  package var seen: Set<ResourceID> = []

  /// What a search by the identifier returns. Unlike ``matches``, it has operations' resources beside the sender's own.
  package var searchResults: [Match] = []
  /// True if so many resources have the identifier that the index may have dropped the oldest.
  package var isTruncated: Bool = false

  package init() {}

  /// The lookup without the resources of operations, which a sender cannot replace.
  package var ofPlainWrites: ResourcesBySenderID {
    var lookup: ResourcesBySenderID = self
    lookup.matches.removeAll(where: \.isFromOperation)
    return lookup
  }

  /// Returns the matches that apply to a write. A patient from an operation matches only a conditional create, because
  /// an update could not replace it. An encounter from an operation is found in its patient's record instead.
  package func forWrite(of type: String, isConditionalCreate: Bool) -> ResourcesBySenderID {
    type == R4.Patient.type && isConditionalCreate ? self : ofPlainWrites
  }
}

extension StoreContext {
  /// Resolves a sender's ids and identifiers to stored resources. An id also matches a resource that is stored under
  /// that id.
  ///
  /// For a nation without a quorum, falls back to a stale read, so that it does not block writes in other nations.
  /// - Parameter needsAllNations: if true, throws when even the stale read of a nation fails.
  package func lookUp(_ names: [SourceID], of sender: ResourceSender, needsAllNations: Bool)
    async throws(EncounterError) -> [ResourcesBySenderID]
  {
    guard !names.isEmpty else { return [] }
    let ids: [ResourceID?] = names.map { ResourceID($0.id) }
    let links: [Key] = names.map { secrets.key(of: $0) }
    let operationLinks: [Key?] = names.map { $0.inOperation.map { secrets.key(of: $0) } }
    let heads: [Key?] = zip(names, ids).map { name, id in id.map { Keys.head(name.type, $0) } }
    let keys: [Key] = Array(Set(links + (heads + operationLinks).compactMap(\.self)))
    let answers: Answers<[KeyValue?]> = try await inEachNation { (nation) async throws(QuartetError) in
      try await Self.lastKnown(keys, in: watchedStore(of: nation), timeout)
    }
    var found: [ResourcesBySenderID] = names.map { _ in ResourcesBySenderID() }
    for (nation, list) in needsAllNations ? try answers.all() : answers.heard {
      let rows: [Key: KeyValue] = Dictionary(uniqueKeysWithValues: zip(keys, list)).compactMapValues(\.self)
      for place in names.indices {
        if let head = heads[place], rows[head] != nil, let record = ResourceID(names[place].id, at: nation) {
          found[place].matches.append(.init(record, isByStoreID: true))
        }
        found[place].add(try SenderIDMappingRow(rows[links[place]]?.value?.bytes), isFromOperation: false)
        if let key = operationLinks[place] {
          found[place].add(try SenderIDMappingRow(rows[key]?.value?.bytes), isFromOperation: true)
        }
      }
    }
    try await readMatches(in: &found, names)
    for place in names.indices { found[place].keepCurrentMatches(of: names[place], sender) }
    return found
  }

  private func readMatches(in found: inout [ResourcesBySenderID], _ names: [SourceID])
    async throws(EncounterError)
  {
    let all: [(name: Int, match: Int)] = found.indices.flatMap { name in found[name].matches.indices.map { (name, $0) }
    }
    for nation in Nation.allCases {
      let places: [(name: Int, match: Int)] = all.filter { found[$0].matches[$1].record.home == nation }
      guard !places.isEmpty else { continue }
      let resources: [CurrentAndFirstVersion?] = try await stored(
        places.map { (names[$0].type, found[$0].matches[$1].record) }, at: nation)
      for ((name, match), resource) in zip(places, resources) {
        found[name].matches[match].json = resource?.body
        guard let resource, R4.Patient(json: resource.body)?.replacedBy != nil,
          let survivor = try await active(found[name].matches[match].record)
        else { continue }
        found[name].matches[match].survivor = survivor
      }
    }
  }
}

extension ResourcesBySenderID {
  fileprivate mutating func add(_ row: SenderIDMappingRow, isFromOperation: Bool) {
    if row.targets.count == SenderIDMappingRow.targetsMax { isTruncated = true }
    for target in row.targets {
      var match: Match = Match(target.record, isOwn: target.isOwn)
      match.isFromOperation = isFromOperation
      matches.append(match)
      seen.insert(target.record)
    }
  }

  fileprivate mutating func keepCurrentMatches(of name: SourceID, _ sender: ResourceSender) {
    var kept: [Match] = []
    for var match in matches.filter({ !$0.isFromOperation }) + matches.filter(\.isFromOperation) {
      if name.isIdentifier, match.isOwn, let json = match.json, !sender.names(ofIdentifiersIn: json).contains(name) {
        continue
      }
      if match.isFromOperation { match.isOwn = false }
      if let same = kept.firstIndex(where: { $0.survivor == match.survivor && $0.survivor.home == match.survivor.home })
      {
        if match.record == match.survivor, match.isFromOperation == kept[same].isFromOperation { kept[same] = match }
      } else {
        kept.append(match)
      }
    }
    searchResults = kept.filter { $0.json?.isEnteredInError != true }
    if searchResults.contains(where: { !$0.isFromOperation }) { kept.removeAll(where: \.isFromOperation) }
    // Prefer resources that are neither inactive nor entered in error, so that withdrawing a duplicate makes its
    // identifier unambiguous again.
    let inUse: [Match] = kept.filter { $0.json?.isEnteredInError != true && $0.json?["active"] != false }
    matches = kept.contains(where: \.isByStoreID) ? kept : inUse.isEmpty ? kept.suffix(1) : inUse
    // Transactions in two nations may each have created a copy of a resource that is about no patient, such as a member
    // of staff. Use the first copy instead of treating this as ambiguous.
    let isImpersonal: Bool = matches.allSatisfy { $0.isOwn && $0.json.map { PatientReference(in: $0) == nil } == true }
    if name.type != R4.Patient.type, isImpersonal, Set(matches.map(\.record.home)).count == matches.count {
      matches = Array(matches.prefix(1))
    }
  }
}
