import QuartetModel

/// The external system to which an outbox message is sent.
public enum OutboxChannel: String, Hashable, Sendable, CaseIterable, Codable {
  /// Post event messages to the patient's practice.
  case postEvent = "pem"
  /// The electronic prescription service.
  case prescriptions = "eps"
}

extension IndexEntries {
  func message(_ message: R4.Communication, _ id: ResourceID) -> [IndexEntry] {
    var entries = ofEncounter(message.encounter, R4.Communication.type, id)
    if let channel = message.channel, message.status?.isQueued == true, let due = message.due {
      entries.append(
        IndexEntry(
          key: Keys.outbox(channel, due, id),
          place: .own(
            .object(present: [
              "lease": message.lease.map { .integer($0.number) },
              "until": message.lease.flatMap { $0.isHeld ? .integer($0.until.milliseconds) : nil },
            ]))))
    }
    return entries
  }
}

/// A message that waits to be sent.
public struct MessageFound: Hashable, Sendable, Encodable {
  public var message: ResourceID
  public var due: Instant
}

extension StoreContext {
  package func outbox(
    _ channel: OutboxChannel, of nation: Nation, before instant: Instant, limit: Int = .max
  ) async throws(EncounterError) -> [MessageFound] {
    try await list(MessageFound.self, Keys.outbox(channel, before: instant), of: nation, limit: limit).map(
      \.item)
  }
}

extension MessageFound: ListItem {
  static var resourceType: String { R4.Communication.type }

  init?(_ id: ResourceID, resource: JSONValue) {
    guard let due = R4.Communication(json: resource)?.due else { return nil }
    self.init(message: id, due: due)
  }

  init?(told row: ListIndexRow) {
    guard let due = Instant(sortText: row.place) else { return nil }
    self.init(message: row.id, due: due)
  }
}
