extension R4 {
  /// An outbox message to an external organisation. Its id never changes, so that the receiver can detect duplicates.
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
    /// When the next attempt to send the message is due.
    public var due: Instant? { json.extension(Self.dueURL)?["valueInstant"]?.instant }
    public var lease: Lease? { Lease(json) }
    /// The recipients' ODS codes.
    package var recipients: [String] { json.elements("recipient").compactMap(\.organisationCode) }

    /// The action that a message about an order requests. It is stored explicitly, because the order's status may have
    /// changed by the time the message is sent.
    enum RequestedAction: String {
      case issue = "issue-prescription"
      case cancel = "cancel-prescription"
      case cancelItem = "cancel-item"
      /// Corrects the order's patient to the message's `subject`.
      case correctPatient = "correct-patient"
      /// Corrects what an earlier message has said of the call.
      case correctEncounter = "correct-encounter"
    }

    var topic: RequestedAction? { json["topic"]?.code(in: Vocabulary.topic).flatMap { RequestedAction(rawValue: $0) } }

    /// True if the message tells the patient's practice of the call.
    package var isReport: Bool { channel == .postEvent && (json["topic"] == nil || topic == .correctEncounter) }

    /// True if the message must not be sent once its call is entered in error. Cancellations and corrections of orders
    /// are still sent.
    var endsWithItsCall: Bool { topic == .issue || isReport }

    mutating func setTopic(_ topic: RequestedAction) {
      json.setMember("topic", to: .concept(Vocabulary.topic, topic.rawValue))
    }

    mutating func setDue(_ due: Instant) { json.setExtension(Self.dueURL, "valueInstant", .instant(due)) }
    mutating func setStatus(_ status: MessageStatus, reason: String? = nil) {
      json.setMember("status", to: .string(status.rawValue))
      if let reason { json.setMember("statusReason", to: ["text": .string(reason)]) }
    }
  }
}

/// The status of an outbox message (FHIR R4's Communication.status).
public enum MessageStatus: String, Hashable, Sendable, CaseIterable, Codable {
  /// The message is waiting to be sent.
  case preparation
  /// A sender has claimed the message.
  case inProgress = "in-progress"
  /// The message will not be sent. Its `statusReason` says why.
  case notDone = "not-done"
  case onHold = "on-hold"
  case stopped, completed
  case enteredInError = "entered-in-error"
  case unknown

  /// True if the message is still in the outbox.
  public var isQueued: Bool { self == .preparation || self == .inProgress }
}

public enum MessageEvent: String, Hashable, Sendable, CaseIterable, Codable {
  case claim
  /// Sending failed: to be tried again later.
  case putBack
  case acknowledge
  /// Sending was abandoned, and a person must follow up.
  case giveUp
}

extension LifeCycles {
  /// The status changes of an outbox message.
  public static let message = LifeCycle<MessageStatus, MessageEvent>([
    (from: [.preparation, .inProgress], event: .claim, to: .inProgress),
    (from: [.inProgress], event: .putBack, to: .preparation),
    (from: [.inProgress], event: .acknowledge, to: .completed),
    (from: [.preparation, .inProgress], event: .giveUp, to: .stopped),
  ])
}
