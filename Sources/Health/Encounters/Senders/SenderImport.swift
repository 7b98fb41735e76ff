import QuartetBase
import QuartetJSON

/// Stores an import's resources in a sender's name. New resources follow the import's rules. Ids, identifiers and the
/// right to replace a resource follow the rules of the sender's plain writes, so the two can alternate.
package struct SenderImport: Sendable, Encodable {
  private let sender: ResourceSender
  /// The resources, as `Type/id`, that stay unchanged if they exist.
  private let conditionalCreates: [String]

  package init(_ sender: ResourceSender, conditionalCreates: [String]) {
    self.sender = sender
    self.conditionalCreates = conditionalCreates
  }

  func store(_ items: [StoreResources.Item], of operation: StoreResources, _ view: inout DecisionView)
    throws(DecisionStop) -> [VersionedID]
  {
    var changed: [StoreResources.Item] = []
    var additions: [AdditionalPatientDetails] = operation.additions ?? []
    for (type, id, json) in items {
      guard try view.row(Keys.head(type, id)) != nil, let before = try view.stored(type, id) else {
        changed.append((type, id, json))
        continue
      }
      // Use `.keep` to forbid any change of patient. `.replace` relies on a check of the encounter that imports skip.
      let entry: ReceiveResources.Entry = ReceiveResources.Entry(.keep, id, json)
      try view.requireSamePatient(entry, as: before.body)
      if conditionalCreates.contains(entry.reference) {
        if type == R4.Patient.type { additions.append(AdditionalPatientDetails(to: id, json, from: sender.source)) }
        continue
      }
      if !operation.replaces, before.body.hasSameContent(as: json) { continue }
      try R4.Encounter(json: before.body)?.requireNotArchived()
      try view.require(
        type != R4.Encounter.type || !json.isEnteredInError || before.head.isHidden, "Encounter.status",
        "an import would leave the encounter's resources valid: withdraw it with DELETE over FHIR")
      if let next = try view.replacement(of: before, by: entry, from: sender) {
        changed.append((type, id, next))
      } else if type == R4.Patient.type, !view.hasSkippedAsOlder(entry.reference) {
        additions.append(AdditionalPatientDetails(to: id, json, from: sender.source))
      }
    }
    var storing: StoreResources = StoreResources(at: view.home, [], replaces: operation.replaces)
    storing.sender = sender
    storing.additions = additions
    let written: [VersionedID] = try storing.store(changed, &view)
    for link in operation.links ?? [] {
      try store(link, isOwn: written.contains { $0.type == link.id.type && $0.id == link.record }, &view)
    }
    for addition in additions {
      let stored: JSONValue = try view.require(R4.Patient.self, addition.record).resource.json
      try view.relink(sender.names(ofIdentifiersIn: addition.patient), to: addition.record, stored, of: sender)
    }
    try view.linkIdentifiers()
    return written
  }

  private func store(_ link: SourceLink, isOwn: Bool, _ view: inout DecisionView) throws(DecisionStop) {
    let targets: [SenderIDMappingRow.MappedResource] = try view.senderRow(of: link.id).targets
    guard targets.isEmpty || targets.contains(where: { $0.record == link.record }) else {
      throw .refused(
        EncounterError(.conflict, "the caller stored a resource under this id during the import: run the import again"))
    }
    try view.link([(link.id, SenderIDMappingRow.MappedResource(record: link.record, isOwn: isOwn))])
  }
}
