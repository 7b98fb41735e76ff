import QuartetBase
import QuartetFHIR
import QuartetJSON

// A time that the caller states is stored as given, or refused.
extension DecisionView {
  /// How long a step may lie before the start of what it acts on. Staff may open a call live, and then enter its earlier
  /// steps from paper, but within one shift.
  private static let earlinessMax: Int64 = 12 * 3_600

  /// Returns the time that the caller stated for an event, or the request's time if none can be read.
  func time(stated: JSONValue?) -> JSONValue {
    guard let stated, PartialDateTime(stated.string).earliest != nil else { return .instant(at) }
    return stated
  }

  /// - Parameter ahead: how many seconds the time may be after the cluster's.
  func requireNotAhead(_ time: Instant?, by ahead: Int64 = Request.aheadMax, at path: String) throws(DecisionStop) {
    try require(
      time.map { $0.seconds(since: now) <= ahead } ?? true, path,
      "'\(path)' is too far in the future: check its date and time zone, or omit it")
  }

  /// Refuses a time that lies long before the start of `resource`, which is a call, a task, an item or a booking.
  func requireNotLongBefore(_ resource: some R4Resource, _ time: Instant?, at path: String) throws(DecisionStop) {
    guard let time, let start = Self.start(of: resource.json), start.seconds(since: time) > Self.earlinessMax else {
      return
    }
    let text: String =
      "the stated time is more than twelve hours before the start of the \(type(of: resource).type): "
      + "check its date, or omit the time"
    throw .refused(.invalid(path, text))
  }

  /// Refuses a paper form's time as the end of a call that began later.
  func requireStarted(_ call: R4.Encounter) throws(DecisionStop) {
    guard request.isFromPaper, let start = Self.start(of: call.json) else { return }
    try require(
      start.seconds(since: at) <= Self.clockSlackSeconds, "request.at",
      "the call cannot end before its start: check the time, correct the call's start, or omit the time")
  }

  private static func start(of resource: JSONValue) -> Instant? {
    let times: [JSONValue?] =
      switch resource.resourceType {
      case R4.Encounter.type where resource["status"] != "planned": [resource["period"]?["start"]]
      case R4.Task.type: [resource["authoredOn"], resource["executionPeriod"]?["start"]]
      case R4.MedicationRequest.type: [resource["authoredOn"]]
      case R4.Appointment.type: [resource["created"], resource["start"]]
      default: []
      }
    return times.compactMap { PartialDateTime($0?.string).earliest }.min()
  }

  // MARK: Births and deaths

  func requirePossibleDates(_ patient: R4.Patient, besidesThoseOf stored: JSONValue? = .none) throws(DecisionStop) {
    guard let (field, fault) = patient.impossibleDates(at: now, besidesThoseOf: stored).first else { return }
    throw .refused(.invalid("Patient.\(field)", "'\(field)' \(fault): correct it, or omit it"))
  }

  /// Returns a Patient with its impossible dates moved to the extension `invalid-part`, and warns of each. Any other
  /// resource is returned as it is.
  mutating func withPossibleDates(_ json: JSONValue, besidesThoseOf stored: JSONValue? = .none, about: [String] = [])
    -> JSONValue
  {
    var possible: JSONValue = json
    for (field, fault) in R4.Patient(json: json)?.impossibleDates(at: now, besidesThoseOf: stored) ?? [] {
      possible.moveToInvalidPart(field)
      warnOnce(.moved("Patient.\(field)", because: fault, about: about))
    }
    return possible
  }
}

extension R4.Patient {
  func hasImpossibleDates(at now: Instant) -> Bool { !impossibleDates(at: now, besidesThoseOf: .none).isEmpty }

  /// Returns the fields whose dates cannot be true, except those that `stored` has already. It compares FHIR's texts,
  /// because an ``Instant`` cannot be before 1970.
  fileprivate func impossibleDates(at now: Instant, besidesThoseOf stored: JSONValue?) -> [(String, fault: String)] {
    func day(_ text: String?) -> Substring? { PartialDateTime(text).earliest == nil ? nil : text?.prefix { $0 != "T" } }
    func isBefore(_ one: Substring, _ other: Substring) -> Bool { one < other && !other.hasPrefix(one) }
    let typed: String? = json["birthDate"]?.string
    var birth: Substring? = day(typed) ?? day(typed.flatMap(BirthDateText.entered)?.0)
    // It is tomorrow already in zones that are ahead of UTC.
    let today: Substring = "\(now.adding(seconds: 14 * 3_600))".prefix(10)
    var faults: [(String, fault: String)] = []
    if let born = birth, isBefore(today, born) {
      birth = nil
      faults.append(("birthDate", "is in the future"))
    }
    if let death = day(json["deceasedDateTime"]?.string) {
      if isBefore(today, death) { faults.append(("deceasedDateTime", "is in the future")) }
      if isBefore(death, birth ?? "1800") { faults.append(("deceasedDateTime", "is before the birth")) }
    }
    let isUnchanged: Bool = ["birthDate", "deceasedDateTime"].allSatisfy { stored != nil && stored?[$0] == json[$0] }
    return isUnchanged ? [] : faults
  }
}

extension JSONValue {
  /// Keeps a field as text only, as a repair does with a malformed one.
  mutating func moveToInvalidPart(_ field: String) {
    guard let value = self[field] else { return }
    let part: JSONValue = ResourceRepair.invalidPart(JSONMember(field, value))
    setMember(field, to: nil)
    if !elements("extension").contains(part) { setMember("extension", to: .array(elements("extension") + [part])) }
  }
}

extension EncounterWarning {
  static func moved(_ path: String, because fault: String, about: [String] = []) -> EncounterWarning {
    let text: String =
      "'\(path)' \(fault), so it was moved to the extension 'invalid-part', which no list or check reads: correct it"
    return EncounterWarning(.replaced, text, about: about)
  }
}
