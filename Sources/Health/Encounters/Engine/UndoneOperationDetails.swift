package import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// The details that a control room needs to follow up an operation that a restore has undone. They are the last known
/// values, even if those are later than the recovery point. They are patient data.
package struct UndoneOperationDetails {
  /// Returns the last value that a key had in a nation's keyspace.
  package typealias Lookup = (Key, Nation) throws -> [UInt8]?

  private static let bodyPrefixes: [[UInt8]] = [
    R4.Task.type, R4.ServiceRequest.type, R4.Location.type, R4.Encounter.type, R4.Patient.type,
    R4.MedicationRequest.type, R4.Appointment.type,
  ].map { Array("r/\($0)/".utf8) }
  /// The maximum number of patient merges to follow, because merges can form a cycle while one is in progress.
  private static let medicineTypes: [String?] = [R4.MedicationRequest.type, R4.MedicationDispense.type]
  private static let mergesMax: Int = 8

  package private(set) var service: String = ""
  package private(set) var place: String = ""
  package private(set) var medicine: String = ""
  package private(set) var patient: String = ""
  package private(set) var phone: String = ""
  /// The last known status of the task, prescription item, appointment or call, according to the data from which the
  /// cluster is restored.
  package private(set) var lastStatus: String = ""
  /// The priority of the task or call, as a rank that is comparable across nations and as a national code.
  package private(set) var rank: Int?
  package private(set) var priority: String = ""
  package private(set) var isCompleted: Bool = false
  package private(set) var isCancelled: Bool = false

  private let nation: Nation
  private let lookup: Lookup

  /// Returns true if the key holds a type of resource from which these details are read.
  package static func mayNeed(_ key: Key) -> Bool { bodyPrefixes.contains { key.bytes.starts(with: $0) } }

  /// Looks up the details of the resources in `subjects`, each given as `Type/id` with the main resource first. Pass
  /// ``UndoneOperation/subjects``.
  package init(of subjects: [String], in nation: Nation, lookup: @escaping Lookup) throws {
    self.nation = nation
    self.lookup = lookup

    let bodies = try subjects.compactMap(LocalReference.init).compactMap { try body($0.type, $0.id) }
    let task = bodies.lazy.compactMap { R4.Task(json: $0) }.first
    let encounter = bodies.lazy.compactMap { R4.Encounter(json: $0) }.first
    let items = bodies.filter { Self.medicineTypes.contains($0.resourceType) }

    service = Self.code(task?.service ?? encounter?.service)
    medicine = items.map(Self.describe(medicine:)).joined(separator: "; ")
    place = try describePlace(of: task) ?? Self.describePlace(among: bodies)

    if let first = subjects.first.flatMap(LocalReference.init), let main = try body(first.type, first.id) {
      try readState(of: main)
    }

    // Prefer the encounter's latest patient, because the call may have been linked to its patient after this operation.
    var known = bodies.lazy.compactMap { R4.Patient(json: $0) }.first
    if let linked = encounter?.patient, linked != known?.id, let json = try body(R4.Patient.type, linked) {
      known = R4.Patient(json: json)
    }
    guard let record = known else { return }
    let survivor = try survivor(of: record)
    patient = Self.describe(survivor)
    phone = Self.phone(of: record) ?? Self.phone(of: survivor) ?? ""
  }

  private mutating func readState(of main: JSONValue) throws {
    guard main.resourceType != R4.Patient.type else { return }
    // If the task was handed over to another nation, report the state of its replacement.
    let successor = try body(R4.Task.type, R4.Task(json: main)?.successor)
    let current = successor ?? main
    let prefix = successor.flatMap { R4.Task(json: $0)?.service }.map { "handed over to \(Self.code($0)): " }
    lastStatus = (prefix ?? "") + Self.status(of: current)

    let urgency = UndoneChange.urgency(of: current)
    rank = urgency.rank
    priority = Self.code(urgency.code)
    let status = current["status"]?.string ?? ""
    isCompleted = UndoneChange.completedStatuses.contains(status) && !Self.medicineTypes.contains(main.resourceType)
    isCancelled = UndoneChange.cancelledStatuses.contains(status)
  }

  private func body(_ type: String, _ id: ResourceID?) throws -> JSONValue? {
    guard let id, let bytes = try lookup(Keys.body(type, id), id.home ?? nation) else { return nil }
    return try? JSONValue(parsing: bytes)
  }

  private func survivor(of record: R4.Patient) throws -> R4.Patient {
    var record = record
    for _ in 0..<Self.mergesMax {
      guard let json = try body(R4.Patient.type, record.replacedBy), let next = R4.Patient(json: json) else { break }
      record = next
    }
    return record
  }

  private func describePlace(of task: R4.Task?) throws -> String? {
    guard let task else { return nil }
    let request = try body(R4.ServiceRequest.type, task.focus)
    let id = task.movedTo ?? request?["locationReference"]?[0]?.referenced(R4.Location.type)
    return try body(R4.Location.type, id)?.placeText
  }

  /// Returns the text to show instead of an address: a prescription's pharmacy, or an appointment's time.
  private static func describePlace(among bodies: [JSONValue]) -> String {
    for body in bodies {
      if let pharmacy = R4.MedicationRequest(json: body)?.pharmacy ?? R4.MedicationDispense(json: body)?.pharmacy {
        return "pharmacy \(code(pharmacy))"
      }
      if body.resourceType == R4.Appointment.type, let start = body["start"]?.string {
        return "appointment at \(code(start))"
      }
    }
    return ""
  }

  private static func describe(medicine item: JSONValue) -> String {
    let concept = item["medicationCodeableConcept"]
    let coding = concept?["coding"]?[0]
    let name = (concept?["text"] ?? coding?["display"] ?? item["medicationReference"]?["display"])?.string
    let code = coding?["code"]?.string.map { "code \($0)" }
    let prescription = R4.MedicationRequest(json: item)?.group.map { "prescription \($0.value)" }
    return joined([name, code, item["dosageInstruction"]?[0]?["text"]?.string, prescription])
  }

  private static func describe(_ patient: R4.Patient) -> String {
    let details = patient.demographics
    let parts = [details.given, details.family].compactMap(\.self)
    let name = parts.isEmpty ? patient.names.first?["text"]?.string : parts.joined(separator: " ")
    let born = details.birthDate.map { "born \($0)" }
    let number = patient.numbers.first.map { "number \($0.number.digits)" }
    let text = joined([name, born, number, details.postcode])
    guard text.isEmpty else { return text }

    let caller = patient.json["contact"]?[0]?["name"]?["text"]?.string
    return joined(["not identified", caller.map { "caller \($0)" }])
  }

  private static func phone(of patient: R4.Patient) -> String? {
    let holders = [patient.json] + (patient.json["contact"]?.array ?? [])
    let points = holders.flatMap { $0["telecom"]?.array ?? [] }
    return points.first { $0["system"]?.string == "phone" }?["value"]?.string?.shortened(to: TextLimit.code)
  }

  private static func status(of body: JSONValue) -> String {
    let task = R4.Task(json: body)
    let crew = task?.status?.isOpen == true ? [task?.lead, task?.unitStatus?.rawValue] : []
    return joined([body["status"]?.string, UndoneChange.urgency(of: body).code] + crew)
  }

  private static func code(_ text: String?) -> String { text?.shortened(to: TextLimit.code) ?? "" }

  private static func joined(_ parts: [String?]) -> String {
    parts.compactMap { $0?.shortened(to: TextLimit.name) }.joined(separator: ", ")
  }
}
