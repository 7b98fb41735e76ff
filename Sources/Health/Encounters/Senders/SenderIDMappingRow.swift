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
  static let targetsMax: Int = 8
  fileprivate static let namesMax: Int = 32

  var targets: [MappedResource] = []
  /// The import's source, if an adoption wrote the row last.
  var adoptedSource: String?

  init(targets: [MappedResource], adoptedSource: String? = nil) {
    self.targets = targets
    self.adoptedSource = adoptedSource
  }

  /// - Parameter bytes: nil if there is no row yet.
  init(_ bytes: [UInt8]?) throws(EncounterError) {
    guard let bytes else { return }
    let json: JSONValue? = try? JSONValue(parsing: bytes)
    // Release 0.5.0 wrote an import's row here if the sender's URL was given as the source.
    if json?["targets"] == nil, let record = SourceIDMappingRow(bytes)?.record {
      targets = [MappedResource(record: record, isOwn: false)]
      return
    }
    adoptedSource = json?["adopted"]?.string
    let listed: [JSONValue]? = json?["targets"]?.array
    targets = (listed ?? []).prefix(Self.targetsMax).compactMap { target in
      guard let home = Nation(target[0]?.string ?? ""), let record = ResourceID(target[1]?.string ?? "", at: home)
      else { return nil }
      return MappedResource(record: record, isOwn: target[2] == true)
    }
    guard targets.count == listed?.count else {
      throw .damaged("the row that maps a sender's id to its resources is corrupt")
    }
  }

  /// The fields that this row adds to an import's row.
  func members(at home: Nation) -> JSONValue {
    let listed: [JSONValue] = targets.suffix(Self.targetsMax).map {
      [.string("\($0.record.home ?? home)"), .string($0.record.text), .bool($0.isOwn)]
    }
    return .object(present: ["targets": .array(listed), "adopted": adoptedSource.map { .string($0) }])
  }
}

extension DecisionView {
  mutating func senderRow(of name: SourceID) throws(DecisionStop) -> SenderIDMappingRow {
    try senderRow(at: secrets.key(of: name))
  }

  mutating func senderRow(at key: Key) throws(DecisionStop) -> SenderIDMappingRow {
    let bytes: [UInt8]? = try row(key)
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
      guard let name = old.inOperation, case let targets = try senderRow(of: name).targets,
        targets.contains(where: { $0.record == record })
      else { continue }
      put(targets: targets.filter { $0.record != record }, under: name, for: record)
    }
    try link(names.map { ($0, SenderIDMappingRow.MappedResource(record: record, isOwn: false)) })
    let current: [SourceID] = names + earlier.filter { !systems.contains($0.system) }
    guard current != earlier else { return }
    let members: JSONValue = ["names": .array(current.prefix(SenderIDMappingRow.namesMax).map { .string($0.id) })]
    put(members, at: secrets.key(of: list), of: list.source, for: list.type, record)
  }

  private mutating func put(targets: [SenderIDMappingRow.MappedResource], under name: SourceID, for record: ResourceID)
  {
    let members: JSONValue = SenderIDMappingRow(targets: targets).members(at: home)
    put(members, at: secrets.key(of: name), of: name.source, for: name.type, record)
  }

  /// Writes a row of a source's mapping with these additional fields. Erasing the resource deletes the row.
  mutating func put(_ members: JSONValue, at key: Key, of source: String, for type: String, _ record: ResourceID) {
    var json: JSONValue = ClaimRow(owner: "\(type)/\(record)", home: record.home ?? home, request: request.id, at: at)
      .json
    json.setMember("source", to: .string(source))
    for member in members.members ?? [] { json.setMember(member.name, to: member.value) }
    put(key, json.serialized())
  }

  /// The identifiers that this transaction adds to resources.
  private var newIdentifiers: [(name: SourceID, target: SenderIDMappingRow.MappedResource)] {
    let sender: ResourceSender = ResourceSender(software: request.agent.software)
    return staged.flatMap { resource in
      let known: [SourceID] = resource.before.map { sender.names(ofIdentifiersIn: $0.body) } ?? []
      return sender.names(ofIdentifiersIn: resource.body).filter { !known.contains($0) }.map {
        ($0, SenderIDMappingRow.MappedResource(record: resource.id, isOwn: true))
      }
    }
  }

  /// Indexes the ``Request/ownIdentifiers`` that an operation has stored. It costs
  /// a read only if an identifier is in use already.
  mutating func linkIdentifiersOfOperation() throws(DecisionStop) {
    guard !request.ownIdentifiers.isEmpty else { return }
    let names: [(name: SourceID, target: SenderIDMappingRow.MappedResource)] = newIdentifiers.compactMap {
      name, target in
      request.ownIdentifiers.contains(name) ? name.inOperation.map { ($0, target) } : nil
    }
    guard !names.isEmpty else { return }
    for (name, _) in names where isFirstTry { _ = try fresh(secrets.key(of: name)) }
    do { try link(names) } catch {
      guard case .refused = error else { throw error }
      warnings.append(.identifiersNotIndexed)
    }
  }

  /// Indexes the new identifiers of the resources that this transaction writes.
  ///
  /// A request whose caller may not read that index is retried without it (`request.isMinimal`). In that retry,
  /// this function only warns that the identifiers were not indexed.
  mutating func linkIdentifiers() throws(DecisionStop) {
    let names: [(name: SourceID, target: SenderIDMappingRow.MappedResource)] = newIdentifiers
    guard request.isMinimal else { return try link(names) }
    guard names.contains(where: { !isKnown(secrets.key(of: $0.name)) }) else { return }
    warnings.append(.identifiersNotIndexed)
  }
}

extension EncounterWarning {
  package static let identifiersNotIndexed: EncounterWarning = EncounterWarning(
    .notListed,
    "some identifiers were not indexed, because you lack permission, or their index is corrupt. "
      + "Searches and conditional requests may not find resources by those identifiers")
}

extension Key {
  /// True if this key belongs to the mapping from source systems' ids to resources.
  package var isOfSourceID: Bool {
    bytes.starts(with: "un/pid/".utf8) && bytes.count { $0 == UInt8(ascii: "/") } == 3
  }
}
