import QuartetBase
import QuartetBenchmarking
import QuartetEncounters
import QuartetJSON

/// A synthetic ambulance call in progress, which advances by one FHIR operation at a time.
struct InProgressCall: Sendable {
  static let steps: [OperationKind] = [
    .open, .triage, .disposition, .dispatch, .claim, .allocate, .dispatchStatus, .dispatchStatus, .dispatchStatus,
    .close,
  ]

  let nation: Nation
  private let number: Int = SyntheticData.nextNumber()
  private let queue: Int
  private let sendsMessage: Bool
  private(set) var step: Int = 0
  /// The current step's request, kept while its outcome is unknown. Resending it is safe, because it keeps its request
  /// id.
  var unanswered: FHIRRequest?
  /// The output parameters of the responses so far, by name. The first value of each name is kept.
  private var results: [String: JSONValue] = [:]

  init(in nation: Nation, queues: Int, sendsMessage: Bool) {
    queue = Int.random(in: 0..<queues)
    self.nation = nation
    self.sendsMessage = sendsMessage
  }

  /// True if the call may exist in the cluster: it was opened, or the outcome of opening it is unknown.
  var isBegun: Bool { step > 0 || unanswered != nil }
  var isClosed: Bool { step == Self.steps.count }

  mutating func finishStep(with answer: JSONValue) {
    for parameter in answer["parameter"]?.array ?? [] {
      guard let name = parameter["name"]?.string, results[name] == nil else { continue }
      results[name] = parameter.members?.last?.value
    }
    step += 1
    unanswered = nil
  }

  var id: String { String(encounter?.split(separator: "/").last ?? "") }
  var encounter: String? { results["encounter"]?["reference"]?.string }

  var request: FHIRRequest {
    let service = JSONValue.string("\(SyntheticData.service(queue, of: nation))")
    let (call, task) = (encounter ?? "", results["task"]?["reference"]?.string ?? "")
    let unit = JSONValue.string("\(SyntheticData.service(queue, of: nation))/A\(number)")
    let outcome: JSONValue = ["system": .string(Vocabulary.pathwaysDisposition), "code": "Dx012"]
    let priority: JSONValue = nation == .scotland || nation == .wales ? "red" : "C2"
    func post(_ path: String, _ values: (name: String, member: String, value: JSONValue)...) -> FHIRRequest {
      FHIRRequest(
        path: path, caller: number,
        parameters: values.map { .object([JSONMember("name", .string($0.name)), JSONMember($0.member, $0.value)]) })
    }
    switch Self.steps[step] {
    case .open:
      return post(
        "Encounter/$openEncounter", ("service", "valueString", service),
        ("newPatient", "resource", SyntheticData.newPatient().json),
        ("encounter", "resource", R4.Encounter(.emergency).json))
    case .triage:
      return post(
        "\(call)/$recordTriage",
        ("response", "resource", R4.QuestionnaireResponse([("Is the person awake?", "yes")]).json))
    case .disposition:
      return post(
        "\(call)/$setDisposition", ("disposition", "valueCoding", outcome), ("priority", "valueCode", priority))
    case .dispatch:
      return post(
        "\(call)/$requestAmbulance", ("service", "valueString", service), ("priority", "valueCode", priority),
        ("location", "resource", R4.Location("by the bandstand").json))
    case .claim:
      return post("\(task)/$claimTask", ("holder", "valueString", "desk"), ("seconds", "valueInteger", 3_600))
    case .allocate:
      return post(
        "\(task)/$allocateUnit", ("unit", "valueString", unit), ("lease", "valueInteger", results["lease"] ?? 0))
    case .dispatchStatus:
      let statuses: [JSONValue] = ["mobile", "on-scene", "clear"]
      return post(
        "\(task)/$updateUnitStatus", ("unit", "valueString", unit),
        ("status", "valueCode", statuses[step % statuses.count]))
    default:
      let (name, text): (String, String) =
        sendsMessage ? ("sendTo", SyntheticData.organisation) : ("suppressed", SyntheticData.noMessageReason)
      return post("\(call)/$closeEncounter", ("outcome", "valueCoding", outcome), (name, "valueString", .string(text)))
    }
  }
}
