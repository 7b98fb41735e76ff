extension R4 {
  /// A message to the outside: the outbox's item. Its id never changes, so that a receiver can tell a repeat.
  public struct Communication: R4Resource {
    public static let type = "Communication"
    public var json: JSONValue

    public init?(json: JSONValue) {
      guard json.resourceType == Self.type else { return nil }
      self.json = json
    }

    init(
      _ channel: OutboxChannel, about: JSONValue, encounter: ResourceID?, patient: JSONValue?, recipients: [String],
      at: Instant
    ) {
      json = .resource(Self.type)
      json.setExtension(Self.dueURL, "valueInstant", .instant(at))
      json.setMember("status", to: .string(MessageStatus.preparation.rawValue))
      json.setMember("category", to: [.concept(Vocabulary.channel, channel.rawValue)])
      if let patient { json.setMember("subject", to: patient) }
      if let encounter { json.setMember("encounter", to: .reference(Encounter.type, encounter)) }
      json.setMember("about", to: [about])
      if !recipients.isEmpty { json.setMember("recipient", to: .array(recipients.map { .organisation($0) })) }
    }

    private static let dueURL = Vocabulary.extensionBase + "due"

    public var status: MessageStatus? { json["status"]?.string.flatMap { MessageStatus(rawValue: $0) } }
    public var channel: OutboxChannel? {
      json["category"]?[0]?.code(in: Vocabulary.channel).flatMap { OutboxChannel(rawValue: $0) }
    }
    public var encounter: ResourceID? { referenced("encounter", Encounter.type) }
    /// When it is to be sent, or sent again.
    public var due: Instant? { json.extension(Self.dueURL)?["valueInstant"]?.instant }
    public var lease: Lease? { Lease(json) }

    /// What a message about an order asks of its recipient. The item's status cannot tell, as it may have changed.
    enum Topic: String {
      case issue = "issue-prescription"
      case cancel = "cancel-prescription"
      case cancelItem = "cancel-item"
      /// An order is for the message's `subject`, whomever it named before.
      case correctPatient = "correct-patient"
    }

    var topic: Topic? { json["topic"]?.code(in: Vocabulary.topic).flatMap { Topic(rawValue: $0) } }

    /// Whether it must not be sent once its call is entered in error. Cancellations and corrections still go out.
    var endsWithItsCall: Bool { topic == .issue || channel == .postEvent && json["topic"] == nil }

    mutating func setTopic(_ topic: Topic) { json.setMember("topic", to: .concept(Vocabulary.topic, topic.rawValue)) }

    mutating func setDue(_ due: Instant) { json.setExtension(Self.dueURL, "valueInstant", .instant(due)) }
    mutating func setStatus(_ status: MessageStatus, reason: String? = nil) {
      json.setMember("status", to: .string(status.rawValue))
      if let reason { json.setMember("statusReason", to: ["text": .string(reason)]) }
    }
  }
}

/// R4's Communication.status: of a message to the outside.
public enum MessageStatus: String, Hashable, Sendable, CaseIterable, Encodable {
  /// Waits to be sent.
  case preparation
  /// Somebody is sending it.
  case inProgress = "in-progress"
  /// It will not be sent; the reason stands in the resource.
  case notDone = "not-done"
  case onHold = "on-hold"
  case stopped, completed
  case enteredInError = "entered-in-error"
  case unknown

  /// Whether it is still to be sent.
  public var isQueued: Bool { self == .preparation || self == .inProgress }
}

public enum MessageEvent: String, Hashable, Sendable, CaseIterable, Encodable {
  case claim
  /// Sending failed: to be tried again later.
  case putBack
  case acknowledge
  /// Given up: a human takes over.
  case giveUp
}

extension LifeCycles {
  /// The status changes of a message to the outside.
  public static let message = LifeCycle<MessageStatus, MessageEvent>([
    (from: [.preparation, .inProgress], event: .claim, to: .inProgress),
    (from: [.inProgress], event: .putBack, to: .preparation),
    (from: [.inProgress], event: .acknowledge, to: .completed),
    (from: [.preparation, .inProgress], event: .giveUp, to: .stopped),
  ])
}
