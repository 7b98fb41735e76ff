package import QuartetBase
package import QuartetJSON

/// What a request did: written in the same transaction, and changed only by archiving and erasure. It answers repeats,
/// and it is the audit's record.
package struct RequestRecord: Hashable, Sendable {
  package var request: Identifier
  package var operation: String
  /// Of the arguments: tells a repeat from another use of the id.
  var arguments: Digest
  /// The start of the digest with sorted members, if the request ignores their order.
  var sortedArguments: String?
  package var result: JSONValue
  /// Every version that it wrote.
  package var writes: [VersionedID]
  package var agent: Agent
  var correlation: Identifier
  package var at: Instant
  /// The cluster's time when it was decided; nil where a client or nodes of an earlier version wrote it by the caller's clock.
  package var clusterTime: Instant?
  /// What the caller's clock showed, or the paper form said, where that is another time than ``clusterTime``.
  var statedTime: Instant?
  var isFromPaper = false
  var liftsRestriction = false
  package var warnings: [EncounterWarning] = []
  package var patient: ResourceID?
  package var encounter: ResourceID?
  /// The revision at which the request was carried out, if a restore has undone it.
  package var undone: UInt64?
  /// Whether a recall has written the row, so that its stamp does not show who sent the request.
  package var isRecalled = false

  package var bytes: [UInt8] {
    JSONValue.object(present: [
      "operation": .string(operation), "arguments": .string(arguments.description), "result": result,
      "writes": .array(writes.map { [.string($0.type), .string($0.id.text), .integer($0.version)] }),
      "user": .string(agent.user), "role": .string(agent.role), "organisation": .string(agent.organisation),
      "software": .string(agent.software), "name": .text(agent.displayName),
      "session": .text(agent.session), "signer": .text(agent.sessionSigner),
      "correlation": correlation.isZero ? nil : .string(correlation.hex), "at": .integer(at.milliseconds),
      "patient": patient.map { .string($0.text) }, "encounter": encounter.map { .string($0.text) },
      "cluster": clusterTime.map { .integer($0.milliseconds) }, "stated": statedTime.map { .integer($0.milliseconds) },
      "paper": isFromPaper ? true : nil, "warnings": warnings.isEmpty ? nil : .array(warnings.map(\.recorded)),
      "lifts": liftsRestriction ? true : nil, "recalled": isRecalled ? true : nil,
      "undone": undone.map { .integer($0) }, "sorted": sortedArguments.map { .string($0) },
    ]).serialized()
  }

  package init(
    request: Identifier, operation: String, arguments: Digest, result: JSONValue, writes: [VersionedID], agent: Agent,
    correlation: Identifier, at: Instant, patient: ResourceID?, encounter: ResourceID?
  ) {
    self.request = request
    self.operation = operation
    self.arguments = arguments
    self.result = result
    self.writes = writes
    self.agent = agent
    self.correlation = correlation
    self.at = at
    self.patient = patient
    self.encounter = encounter
  }

  /// Nil when the bytes are no record.
  package init?(_ bytes: [UInt8], request: Identifier, home: Nation) {
    guard let json = try? JSONValue(parsing: bytes), let operation = json["operation"]?.string,
      let arguments = json["arguments"]?.string.flatMap({ Digest(hex: $0) }), let result = json["result"],
      let list = json["writes"]?.array, let at = json["at"]?.int64.flatMap({ Instant(milliseconds: $0) })
    else { return nil }
    var writes: [VersionedID] = []
    for item in list {
      guard let write = VersionedID(recorded: item, home: home) else { return nil }
      writes.append(write)
    }
    var agent = Agent(
      user: json["user"]?.string ?? "", role: json["role"]?.string ?? "",
      organisation: json["organisation"]?.string ?? "", software: json["software"]?.string ?? "")
    agent.displayName = json["name"]?.string
    agent.session = json["session"]?.string
    agent.sessionSigner = json["signer"]?.string
    self.init(
      request: request, operation: operation, arguments: arguments, result: result, writes: writes, agent: agent,
      correlation: json["correlation"]?.string.flatMap { Identifier($0) } ?? .zero, at: at,
      patient: json["patient"]?.string.flatMap { ResourceID($0, at: home) },
      encounter: json["encounter"]?.string.flatMap { ResourceID($0, at: home) })
    clusterTime = json["cluster"]?.int64.flatMap { Instant(milliseconds: $0) }
    statedTime = json["stated"]?.int64.flatMap { Instant(milliseconds: $0) }
    sortedArguments = json["sorted"]?.string
    liftsRestriction = json["lifts"] == true
    isRecalled = json["recalled"] == true
    undone = json["undone"]?.uint64
    isFromPaper = json["paper"]?.bool ?? false
    warnings = (json["warnings"]?.array ?? []).compactMap { EncounterWarning($0) }
  }
}
