public import QuartetBase
import QuartetJSON

/// One read of a patient's data, or one request that wrote about the patient.
public struct RecordedAccess: Hashable, Sendable {
  public var request: Identifier
  /// For a paper form it is when that was typed in.
  public var at: Instant
  /// It is `read`, `refused`, or the name of an operation.
  public var operation: String
  public var agent: Agent
  /// The record under which it was noted.
  public var patient: ResourceID
  public var nation: Nation
  /// What was shown, or the resources that were written.
  public var subjects: [String]
  public var purpose: String?
  /// The reason for which a restricted record was opened.
  public var breakGlass: String?
  /// Whether nobody could tell if the record was restricted.
  public var isUnchecked: Bool
  /// Whether the request took the label of a restricted patient away.
  public var liftsRestriction: Bool
  /// The name in the certificate of the server or program that reached the cluster, if that is known.
  public var certificate: String?

  var encounter: ResourceID?
  /// Its row in the patient's index.
  let line: Key
  /// Whether ``certificate`` has come from the archive, so that the stamps of its rows do not count.
  var isRecalled = Uncompared<Bool>()

  private static let refusal: String = "refused"

  public var isRead: Bool { operation == Access.operation }
  public var isRefused: Bool { operation == Self.refusal }

  /// Returns nil unless the call is a stub.
  init?(archivingOf call: StoredVersion, patient: ResourceID) {
    guard R4.Encounter(json: call.json)?.archiveFile != nil, let nation = call.name.id.home else { return nil }
    let record: RequestRecord = RequestRecord(
      request: .zero, operation: RetentionOperation.archive, arguments: .zero, result: .null, writes: [call.name],
      agent: Agent(user: "", role: "", organisation: "", software: ""), correlation: .zero, at: call.at,
      patient: patient,
      encounter: call.name.id)
    self.init(record, in: nation)
  }

  init?(_ record: RequestRecord, in nation: Nation) {
    guard let patient = record.patient else { return nil }
    let isRead = record.operation == Access.operation
    let told = isRead ? record.result : .null
    line = Keys.audit(patient, record.at, record.request)
    request = record.request
    at = record.clusterTime ?? record.at
    operation = told["refused"] == true ? Self.refusal : record.operation
    agent = record.agent
    self.patient = patient
    self.nation = nation
    encounter = record.encounter
    subjects = isRead ? [told["shown"]?.string].compactMap(\.self) : record.writes.map(\.reference)
    purpose = told["purpose"]?.string
    breakGlass = told["break-glass"]?.string
    isUnchecked = told["unchecked"] == true
    liftsRestriction = record.liftsRestriction
    certificate = told["certificate"]?.string
    isRecalled.value = record.isRecalled
    if record.operation == RetentionOperation.erase {
      subjects = [record.result["patient"]?.string].compactMap(\.self)
      purpose = record.result["reason"]?.string
    }
  }
}
