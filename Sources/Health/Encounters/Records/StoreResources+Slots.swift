import QuartetBase
import QuartetJSON

extension StoreResources {
  /// Returns the healthcare service identifier for each slot that lacks one, keyed by slot id. Quartet indexes slots by
  /// service, but other systems give the service only in the Schedule, or in the HealthcareService that it refers to.
  func services(
    _ view: inout DecisionView, of items: [(type: String, id: ResourceID, json: JSONValue)]
  ) throws(DecisionStop) -> [ResourceID: JSONValue] {
    var slots: [(id: ResourceID, slot: R4.Slot)] = []
    for item in items {
      if let slot = R4.Slot(json: item.json), slot.service == nil { slots.append((item.id, slot)) }
    }
    guard !slots.isEmpty else { return [:] }
    let schedules = try read(R4.Schedule.self, Set(slots.compactMap(\.slot.schedule)), items, &view)
    let unnamed = schedules.values.filter { $0.dosService == nil }
    let directory = try read(R4.HealthcareService.self, Set(unnamed.compactMap(\.healthcareService)), items, &view)
    var services: [ResourceID: JSONValue] = [:]
    for (id, slot) in slots {
      guard let schedule = slot.schedule.flatMap({ schedules[$0] }) else { continue }
      let service = schedule.healthcareService
      if let number = schedule.dosService ?? service.flatMap({ directory[$0]?.dosServiceID }) {
        services[id] = .identifier(Vocabulary.dosServiceID, number)
      } else if let service, directory[service] != nil, !service.text.allSatisfy(\.isNumber) {
        // Fall back to the HealthcareService's own id. An all-digit id is excluded, because it would be mistaken for a
        // Directory of Services id.
        services[id] = .identifier(Vocabulary.healthcareService, service.text)
      }
    }
    return services
  }

  /// Looks resources up among the items being imported, and otherwise in the cluster.
  private func read<Resource: R4Resource>(
    _ type: Resource.Type, _ ids: Set<ResourceID>,
    _ items: [(type: String, id: ResourceID, json: JSONValue)], _ view: inout DecisionView
  ) throws(DecisionStop) -> [ResourceID: Resource] {
    var found: [ResourceID: Resource] = [:]
    var elsewhere: [(id: ResourceID, address: RowAddress)] = []
    for id in ids.sorted() {
      if let item = items.first(where: { $0.type == type.type && $0.id == id }) {
        found[id] = Resource(json: item.json)
      } else {
        elsewhere.append((id, RowAddress(id.home ?? view.home, Keys.body(type.type, id))))
      }
    }
    try view.needEvidence(elsewhere.map(\.address), mustAnswer: true)
    for (id, address) in elsewhere {
      guard case .row(let bytes?) = try view.elsewhere(address.nation, address.key, mustAnswer: true) else { continue }
      found[id] = (try? JSONValue(parsing: bytes)).flatMap { Resource(json: $0) }
    }
    return found
  }
}
