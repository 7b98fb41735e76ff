public import QuartetBase
public import QuartetJSON

extension VersionedID: RecordedResult {
  public var recorded: JSONValue { [.string(type), .string(id.text), .integer(version)] }

  public init?(recorded: JSONValue, home: Nation) {
    guard let type = keyPart(recorded[0]?.string), let id = recorded[1]?.string.flatMap({ ResourceID($0, at: home) }),
      let version = recorded[2]?.version
    else { return nil }
    self.init(type: type, id: id, version: version)
  }
}

/// An encounter changed, and something was made for it.
public struct Arranged: RecordedResult {
  public var encounter: VersionedID
  /// By what they are: `task`, `request`, `response`, `message`, `patient`, `plan`, `location`.
  public var made: [String: VersionedID]
  /// Whether an open request for the same was there already, and this one was merged into it.
  public var wasMerged: Bool

  public init(encounter: VersionedID, made: [String: VersionedID] = [:], wasMerged: Bool = false) {
    self.encounter = encounter
    self.made = made
    self.wasMerged = wasMerged
  }

  public var task: ResourceID? { made["task"]?.id }
  public var recorded: JSONValue {
    [
      "encounter": encounter.recorded, "merged": .bool(wasMerged),
      "made": .object(made.sorted { $0.key < $1.key }.map { JSONMember($0.key, $0.value.recorded) }),
    ]
  }

  public init?(recorded: JSONValue, home: Nation) {
    guard let encounter = recorded["encounter"].flatMap({ VersionedID(recorded: $0, home: home) }),
      let members = recorded["made"]?.members, let wasMerged = recorded["merged"]?.bool
    else { return nil }
    var made: [String: VersionedID] = [:]
    for member in members {
      guard let version = VersionedID(recorded: member.value, home: home) else { return nil }
      made[member.name] = version
    }
    self.init(encounter: encounter, made: made, wasMerged: wasMerged)
  }
}

/// Several resources were written, in the order in which they were given.
public struct Written: RecordedResult {
  public var resources: [VersionedID]
  public init(_ resources: [VersionedID]) { self.resources = resources }

  public var recorded: JSONValue { .array(resources.map(\.recorded)) }

  public init?(recorded: JSONValue, home: Nation) {
    guard let list = recorded.array else { return nil }
    let resources = list.compactMap { VersionedID(recorded: $0, home: home) }
    guard resources.count == list.count else { return nil }
    self.resources = resources
  }
}
