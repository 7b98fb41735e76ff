public import QuartetBase
import QuartetJSON

/// One read of a patient's data, or one request that wrote about the patient.
public struct RecordedAccess: Hashable, Sendable, Encodable {
  public var request: Identifier
  /// The time of the access. For a request from a paper form, this is when the form was entered.
  public var at: Instant
  /// `read`, `refused`, or the name of the write operation.
  public var operation: String
  public var agent: Agent
  /// The Patient record under which the access was logged.
  public var patient: ResourceID
  public var nation: Nation
  /// What was shown, or the resources that were written.
  public var subjects: [String]
  public var purpose: String?
  /// The reason for which a restricted record was opened.
  public var breakGlass: String?
  /// True if it could not be determined whether the patient's record was restricted.
  public var isUnchecked: Bool
  /// True if the request removed the security label from a restricted patient.
  public var liftsRestriction: Bool
  /// The name in the certificate of the server or program that reached the cluster, if that is known.
  public var certificate: String?

  var encounter: ResourceID?
  /// The key of this entry in the patient's audit index.
  let line: Key
  /// True if the entry was recalled from the archive. ``certificate`` then comes from the archive too, because the
  /// rows' own metadata identifies the recall job instead of the original writer.
  var isRecalled = Uncompared<Bool>()

  private static let refusal: String = "refused"

  public var isRead: Bool { operation == Access.operation }
  public var isRefused: Bool { operation == Self.refusal }

  /// Creates the placeholder entry for an archived call. Returns nil if `call` is not an archive stub.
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
    if [RetentionOperation.beginErasure, RetentionOperation.abandonErasure, RetentionOperation.erase].contains(
      record.operation)
    {
      subjects = [record.result["patient"]?.string].compactMap(\.self)
      purpose = record.result["reason"]?.string
    }
  }

  private enum CodingKeys: CodingKey {
    case request, at, operation, agent, patient, nation, subjects, purpose, breakGlass, isUnchecked, liftsRestriction
    case certificate
  }
}
