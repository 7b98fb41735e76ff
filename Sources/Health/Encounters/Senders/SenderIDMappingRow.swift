package import QuartetBase
import QuartetJSON

/// A row that maps one of a sender's ids or identifiers to the resources that have it.
///
/// The stored format is that of ``SourceIDMappingRow`` with an extra field, so earlier releases accept it. Removing an
/// identifier from a resource does not update the row, so readers must check that the resource still has it.
struct SenderIDMappingRow: Hashable {
  struct MappedResource: Hashable {
    var record: ResourceID
    /// Whether the resource is the sender's own. False if the sender's patient was merely matched to a patient record
    /// that already existed.
    var isOwn: Bool
  }

  /// The maximum number of resources that a row lists for one identifier. Two would be enough to show that the
  /// identifier is ambiguous. The row lists more, so that the valid resource can still be found after its duplicates
  /// have been deactivated or marked as entered in error.
  fileprivate static let targetsMax: Int = 8
  fileprivate static let namesMax: Int = 32

  var targets: [MappedResource] = []

  /// - Parameter bytes: nil if there is no row yet.
  init(_ bytes: [UInt8]?) throws(EncounterError) {
    guard let bytes else { return }
    let listed: [JSONValue]? = (try? JSONValue(parsing: bytes))?["targets"]?.array
    targets = (listed ?? []).prefix(Self.targetsMax).compactMap { target in
      guard let home = Nation(target[0]?.string ?? ""), let record = ResourceID(target[1]?.string ?? "", at: home)
      else { return nil }
      return MappedResource(record: record, isOwn: target[2] == true)
    }
    guard targets.count == listed?.count else {
      throw .damaged("the row that maps a sender's id to its resources is corrupt")
    }
  }
}

extension DecisionView {
  mutating func senderRow(of name: SourceID) throws(DecisionStop) -> SenderIDMappingRow {
    let bytes: [UInt8]? = try row(secrets.key(of: name))
    do { return try SenderIDMappingRow(bytes) } catch { throw .refused(error) }
  }

  /// Maps each of these sender ids or identifiers to its target resource.
  mutating func link(_ names: [(name: SourceID, target: SenderIDMappingRow.MappedResource)]) throws(DecisionStop) {
    try need(names.map { secrets.key(of: $0.name) })
    for (name, target) in names {
      let earlier: [SenderIDMappingRow.MappedResource] = try senderRow(of: name).targets
      guard !earlier.contains(where: { $0.record == target.record }) else { continue }
      put(targets: earlier + [target], under: name, for: target.record)
    }
  }

  /// Maps a sender's identifiers, such as a hospital number, to a patient without changing the patient's record.
  ///
  /// When the sender corrects an identifier, the old value must stop resolving to this patient. The old value may not
  /// be in the patient's record, so a separate row lists the identifiers that the sender supplied last. Comparing
  /// `names` with that list shows which mappings to remove.
  mutating func relink(_ names: [SourceID], to record: ResourceID, _ stored: JSONValue, of sender: ResourceSender)
    throws(DecisionStop)
  {
    guard !names.isEmpty else { return }
    let list: SourceID = sender.name(R4.Patient.type, id: "?of=\(record)")
    let listed: JSONValue? = try row(secrets.key(of: list)).flatMap { try? JSONValue(parsing: $0) }
    let earlier: [SourceID] =
      listed?.elements("names").compactMap(\.string).map { sender.name(R4.Patient.type, id: $0) }
      ?? sender.names(ofIdentifiersIn: stored)
    let systems: Set<Substring> = Set(names.map(\.system))
    for old in earlier where systems.contains(old.system) && !names.contains(old) {
      put(targets: try senderRow(of: old).targets.filter { $0.record != record }, under: old, for: record)
    }
    try link(names.map { ($0, SenderIDMappingRow.MappedResource(record: record, isOwn: false)) })
    let current: [SourceID] = names + earlier.filter { !systems.contains($0.system) }
    guard current != earlier else { return }
    put("names", current.prefix(SenderIDMappingRow.namesMax).map { .string($0.id) }, under: list, for: record)
  }

  private mutating func put(targets: [SenderIDMappingRow.MappedResource], under name: SourceID, for record: ResourceID)
  {
    let listed: [JSONValue] = targets.suffix(SenderIDMappingRow.targetsMax).map {
      [.string("\($0.record.home ?? home)"), .string($0.record.text), .bool($0.isOwn)]
    }
    put("targets", listed, under: name, for: record)
  }

  private mutating func put(_ member: String, _ values: [JSONValue], under name: SourceID, for record: ResourceID) {
    var json: JSONValue = ClaimRow(
      owner: "\(name.type)/\(record)", home: record.home ?? home, request: request.id, at: at
    ).json
    json.setMember("source", to: .string(name.source))
    json.setMember(member, to: .array(values))
    put(secrets.key(of: name), json.serialized())
  }

  /// Indexes the new identifiers of the resources that this transaction writes.
  ///
  /// A request that was too large, or lacked permission, is retried without such optional writes (`request.isMinimal`).
  /// In that retry, this function only warns that the identifiers were not indexed.
  mutating func linkIdentifiers() throws(DecisionStop) {
    let sender: ResourceSender = ResourceSender(software: request.agent.software)
    var names: [(name: SourceID, target: SenderIDMappingRow.MappedResource)] = []
    for resource in staged {
      let known: [SourceID] = resource.before.map { sender.names(ofIdentifiersIn: $0.body) } ?? []
      for name in sender.names(ofIdentifiersIn: resource.body) where !known.contains(name) {
        names.append((name, SenderIDMappingRow.MappedResource(record: resource.id, isOwn: true)))
      }
    }
    guard request.isMinimal else { return try link(names) }
    guard names.contains(where: { !isKnown(secrets.key(of: $0.name)) }) else { return }
    let text: String =
      "some identifiers were not indexed, because the transaction was too large or you lack permission. "
      + "Conditional requests may not find resources by those identifiers"
    warnings.append(EncounterWarning(.notListed, text))
  }
}

extension Key {
  /// True if this key belongs to the mapping from source systems' ids to resources.
  package var isOfSourceID: Bool {
    bytes.starts(with: "un/pid/".utf8) && bytes.count { $0 == UInt8(ascii: "/") } == 3
  }
}
