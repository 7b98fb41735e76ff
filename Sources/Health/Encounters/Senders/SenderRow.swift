package import QuartetBase
import QuartetJSON

/// The resources that a sender has given one id or identifier.
///
/// It is a ``SourceRow`` with a further member, so earlier releases accept it. Nothing removes a resource from it:
/// the reader checks whether the resource still has the identifier.
struct SenderRow: Hashable {
  struct Target: Hashable {
    var record: ResourceID
    /// False for a patient who was on record before the sender named them.
    var isOwn: Bool
  }

  /// Two are enough to show that an identifier is ambiguous. The others matter once duplicates are withdrawn.
  fileprivate static let targetsMax: Int = 8

  var targets: [Target] = []

  /// - Parameter bytes: nil if there is no row yet.
  init(_ bytes: [UInt8]?) throws(EncounterError) {
    guard let bytes else { return }
    let listed: [JSONValue] = (try? JSONValue(parsing: bytes))?.elements("targets") ?? []
    targets = listed.prefix(Self.targetsMax).compactMap { target in
      guard let home = Nation(target[0]?.string ?? ""), let record = ResourceID(target[1]?.string ?? "", at: home)
      else { return nil }
      return Target(record: record, isOwn: target[2] == true)
    }
    guard !targets.isEmpty, targets.count == listed.count else {
      throw .damaged("a row of a sender's ids cannot be read")
    }
  }
}

extension DecisionView {
  mutating func senderRow(of name: SourceID) throws(DecisionStop) -> SenderRow {
    let bytes: [UInt8]? = try row(secrets.key(of: name))
    do { return try SenderRow(bytes) } catch { throw .refused(error) }
  }

  /// Lets the sender find a resource by each of these names.
  mutating func link(_ names: [(name: SourceID, target: SenderRow.Target)]) throws(DecisionStop) {
    try need(names.map { secrets.key(of: $0.name) })
    for (name, target) in names {
      let earlier: [SenderRow.Target] = try senderRow(of: name).targets
      guard !earlier.contains(where: { $0.record == target.record }) else { continue }
      let targets: [JSONValue] = (earlier + [target]).suffix(SenderRow.targetsMax).map {
        [.string("\($0.record.home ?? home)"), .string($0.record.text), .bool($0.isOwn)]
      }
      var json: JSONValue = ClaimRow(
        owner: "\(name.type)/\(target.record)", home: target.record.home ?? home, request: request.id, at: at
      ).json
      json.setMember("source", to: .string(name.source))
      json.setMember("targets", to: .array(targets))
      put(secrets.key(of: name), json.serialized())
    }
  }

  /// Indexes the identifiers that the staged resources gain. A full transaction does without that, and says so.
  mutating func linkIdentifiers() throws(DecisionStop) {
    let sender: Sender = Sender(software: request.agent.software)
    var names: [(name: SourceID, target: SenderRow.Target)] = []
    for resource in staged {
      let known: [SourceID] = resource.before.map { sender.names(ofIdentifiersIn: $0.body) } ?? []
      for name in sender.names(ofIdentifiersIn: resource.body) where !known.contains(name) {
        names.append((name, SenderRow.Target(record: resource.id, isOwn: true)))
      }
    }
    guard request.isMinimal else { return try link(names) }
    guard names.contains(where: { !isKnown(secrets.key(of: $0.name)) }) else { return }
    let text: String = "conditions may miss these identifiers, as there was no room or no permission to index them"
    warnings.append(EncounterWarning(.notListed, text))
  }
}

extension Key {
  /// Whether it is a key of the map from sources' ids to records.
  package var isOfSourceID: Bool {
    bytes.starts(with: "un/pid/".utf8) && bytes.count { $0 == UInt8(ascii: "/") } == 3
  }
}
