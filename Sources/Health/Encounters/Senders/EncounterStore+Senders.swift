package import QuartetBase
import QuartetClient
package import QuartetJSON
import QuartetModel

/// What an id or identifier means to one sender.
package struct SenderLookup: Sendable {
  package struct Match: Sendable {
    package let record: ResourceID
    /// The record itself, or the patient into whom it was merged.
    package var survivor: ResourceID
    /// See ``SenderRow/Target/isOwn``.
    package let isOwn: Bool
    /// Whether the id is the one under which everybody knows the resource.
    package let isByStoreID: Bool
    /// It is nil if the row is damaged.
    package var json: JSONValue?

    package init(_ record: ResourceID, isOwn: Bool = false, isByStoreID: Bool = false) {
      self.record = record
      survivor = record
      self.isOwn = isOwn
      self.isByStoreID = isByStoreID
    }
  }

  /// The most names in the references of one request. Each costs reads in all nations.
  package static let namesMax: Int = 512
  package static let tooMany: EncounterError = EncounterError(
    .tooMuch, "a transaction refers to \(namesMax) different resources at most: divide it")

  /// More than one makes the name ambiguous.
  package var matches: [Match] = []
  /// All that the name has led to. A write that finds another has lost a race.
  package var seen: Set<ResourceID> = []

  package init() {}
}

extension EncounterStore {
  /// Looks up a sender's ids and identifiers. An id that a stored resource has means that resource.
  ///
  /// A nation without a quorum answers from its last copy, so that it stops no other nation's writes.
  ///
  /// - Parameter needsAllNations: whether to fail if not even a copy of a nation answers.
  package func lookUp(_ names: [SourceID], of sender: Sender, needsAllNations: Bool, timeout: Interval)
    async throws(EncounterError) -> [SenderLookup]
  {
    guard !names.isEmpty else { return [] }
    let ids: [ResourceID?] = names.map { ResourceID($0.id) }
    let links: [Key] = names.map { secrets.key(of: $0) }
    let heads: [Key?] = zip(names, ids).map { name, id in id.map { Keys.head(name.type, $0) } }
    let keys: [Key] = Array(Set(links + heads.compactMap(\.self)))
    let answers: Answers<[KeyValue?]> = try await inEachNation { (nation) async throws(QuartetError) in
      try await Self.lastKnown(keys, in: watchedStore(of: nation), timeout)
    }
    var found: [SenderLookup] = names.map { _ in SenderLookup() }
    for (nation, list) in needsAllNations ? try answers.all() : answers.heard {
      let rows: [Key: KeyValue] = Dictionary(uniqueKeysWithValues: zip(keys, list)).compactMapValues(\.self)
      for place in names.indices {
        if let head = heads[place], rows[head] != nil, let record = ResourceID(names[place].id, at: nation) {
          found[place].matches.append(.init(record, isByStoreID: true))
        }
        for target in try SenderRow(rows[links[place]]?.value?.bytes).targets {
          found[place].seen.insert(target.record)
          found[place].matches.append(.init(target.record, isOwn: target.isOwn))
        }
      }
    }
    try await readMatches(in: &found, names, timeout: timeout)
    for place in names.indices { found[place].keepCurrentMatches(of: names[place], sender) }
    return found
  }

  private func readMatches(in found: inout [SenderLookup], _ names: [SourceID], timeout: Interval)
    async throws(EncounterError)
  {
    let all: [(name: Int, match: Int)] = found.indices.flatMap { name in found[name].matches.indices.map { (name, $0) }
    }
    for nation in Nation.allCases {
      let places: [(name: Int, match: Int)] = all.filter { found[$0].matches[$1].record.home == nation }
      guard !places.isEmpty else { continue }
      let resources: [Stored?] = try await stored(
        places.map { (names[$0].type, found[$0].matches[$1].record) }, at: nation, timeout: timeout)
      for ((name, match), resource) in zip(places, resources) {
        found[name].matches[match].json = resource?.body
        guard let resource, R4.Patient(json: resource.body)?.replacedBy != nil,
          let survivor = try await active(found[name].matches[match].record, timeout: timeout)
        else { continue }
        found[name].matches[match].survivor = survivor
      }
    }
  }
}

extension SenderLookup {
  fileprivate mutating func keepCurrentMatches(of name: SourceID, _ sender: Sender) {
    var kept: [Match] = []
    for match in matches {
      if name.isIdentifier, match.isOwn, let json = match.json, !sender.names(ofIdentifiersIn: json).contains(name) {
        continue
      }
      if let same = kept.firstIndex(where: { $0.survivor == match.survivor && $0.survivor.home == match.survivor.home })
      {
        if match.record == match.survivor { kept[same] = match }
      } else {
        kept.append(match)
      }
    }
    // Withdrawing a duplicate makes its name unambiguous again.
    let inUse: [Match] = kept.filter { $0.json?.isEnteredInError != true && $0.json?["active"] != false }
    matches = kept.contains(where: \.isByStoreID) ? kept : inUse.isEmpty ? kept.suffix(1) : inUse
    // Transactions in two nations may each have created the staff that they brought along. One copy counts.
    let isImpersonal: Bool = matches.allSatisfy { $0.isOwn && $0.json.map { PatientReference(in: $0) == nil } == true }
    if name.type != R4.Patient.type, isImpersonal, Set(matches.map(\.record.home)).count == matches.count {
      matches = Array(matches.prefix(1))
    }
  }
}
