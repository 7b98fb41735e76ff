import QuartetBase
import QuartetJSON

/// Writes the rows by which a sender finds and may replace imported resources. The resources stay unchanged.
struct AdoptResources: EncounterOperation {
  /// It is recorded as an import that stores only mappings, which older releases understand.
  static let name: String = StoreResources.name
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)

  struct Resource: Sendable {
    let type: String
    let record: ResourceID
    /// False if the import only matched the resource to one that was already stored.
    let isOwn: Bool
    /// The sender's rows that must lead to the resource: that of its id, and those of its identifiers.
    var keys: [Key]

    var target: SenderIDMappingRow.MappedResource { SenderIDMappingRow.MappedResource(record: record, isOwn: isOwn) }
  }

  let source: String
  let sender: ResourceSender
  let home: Nation?
  /// If true, the rows are taken away again.
  let isUndo: Bool
  var resources: [Resource] = []

  private enum CodingKeys: CodingKey { case source, sender }

  var rowCount: Int { resources.reduce(0) { $0 + $1.keys.count + 1 } }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    guard !isUndo else { return try undo(&view) }
    view.expectNothing()
    try view.need(resources.flatMap(\.keys))
    for resource in resources {
      for key in resource.keys {
        let row: SenderIDMappingRow = try view.senderRow(at: key)
        guard row.rival(of: resource.record, from: source) == nil else {
          throw .refused(EncounterError(.conflict, "the caller has just used one of the ids: run the command again"))
        }
        let others: [SenderIDMappingRow.MappedResource] = row.targets.filter { $0.record != resource.record }
        let adopted: SenderIDMappingRow = SenderIDMappingRow(targets: others + [resource.target], adoptedSource: source)
        view.put(adopted.members(at: view.home), at: key, of: sender.source, for: resource.type, resource.record)
      }
      guard resource.isOwn else { continue }
      let key: Key = view.secrets.key(of: .adopter(of: resource.type, resource.record))
      view.put([:], at: key, of: sender.source, for: resource.type, resource.record)
    }
    return Written([])
  }

  private func undo(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let adopterKeys: [Key] = resources.map { view.secrets.key(of: .adopter(of: $0.type, $0.record)) }
    try view.need(resources.flatMap(\.keys) + adopterKeys)
    for (resource, adopterKey) in zip(resources, adopterKeys) {
      for key in resource.keys {
        var row: SenderIDMappingRow = try view.senderRow(at: key)
        row.targets.removeAll { $0.record == resource.record }
        if let last = row.targets.last {
          view.put(row.members(at: view.home), at: key, of: sender.source, for: resource.type, last.record)
        } else {
          view.put(key, nil)
        }
      }
      if resource.isOwn, try view.adopter(of: resource.type, resource.record) == sender.source {
        view.put(adopterKey, nil)
      }
    }
    return Written([])
  }
}

extension SenderIDMappingRow {
  /// Returns the other resource that the sender already means by this row's id or identifier, if any. Resources of the
  /// adopted source may share an identifier among themselves, which makes it ambiguous.
  func rival(of record: ResourceID, from source: String) -> ResourceID? {
    adoptedSource == source || targets.contains { $0.record == record } ? nil : targets.last?.record
  }
}
