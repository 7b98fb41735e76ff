import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON

/// What one answer tells about people. Every read passes through this before it is sent.
struct Disclosure: Sendable {
  /// The resources in the answer.
  var shown: [StoredVersion] = []
  /// The patient or encounter that a search names. Even an empty answer tells something about it.
  var asked: Access.Subject?
  /// Those whose resources a search has narrowed by their content. What is left of them tells that content.
  var narrowed: Set<Access.Subject> = []
  /// A list of many people, such as a queue, is recorded once and never guarded. Patients that it includes are.
  var list: (name: String, nation: Nation)?

  private static let label: JSONValue = [
    "system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R", "display": "restricted",
  ]
  private static let advice: String = "give your reason in 'X-Break-Glass'. It is recorded with your name"
  static let refusal: Problem = Problem(.forbidden, "restricted", "the patient's record is restricted: \(advice)")

  /// Returns the answer as the caller may see it, and records that.
  ///
  /// - Parameter store: it has the server's own rights, and is as fresh as the answer.
  func apply(to answer: JSONValue, of call: Call, in store: GuardedStore) async throws(Problem) -> JSONValue {
    guard let oversight = call.oversight else { return answer }
    let personal = shown.filter { list == nil || $0.name.type == R4.Patient.type }
    var subjects = personal.map { Access.Subject.all(of: $0) + [asked].compactMap(\.self) }
    if oversight.guardsRestricted, asked == nil {
      let numbers = personal.map { PatientReference(in: $0.json)?.number }
      let holders = await Self.holders(of: Set(numbers.compactMap(\.self)), in: store)
      for (place, number) in numbers.enumerated() { subjects[place] += number.flatMap { holders[$0] } ?? [] }
    }
    // A long record must not use up the time for the check.
    let narrowed = narrowed.isEmpty ? [] : asked.map { [$0] } ?? narrowed
    let judged = Set(subjects.joined()).union(list == nil ? narrowed : []).union([asked].compactMap(\.self))
    let restrictions =
      oversight.guardsRestricted ? await store.restrictions(of: judged, timeout: Oversight.patience) : [:]
    let isClosed = { (subject: Access.Subject) in restrictions[subject] == true && call.breakGlass == nil }
    if list == nil, narrowed.contains(where: isClosed) { throw Self.refusal }

    func access(_ subjects: [Access.Subject], _ name: String) throws(Problem) -> Access {
      var access = try call.access(to: subjects[0], shown: name)
      if subjects.contains(where: { restrictions[$0] == true }) { access.breakGlass = call.breakGlass }
      access.isUnchecked = oversight.guardsRestricted && subjects.contains { restrictions[$0] == nil }
      return access
    }
    var accesses: [Access] = []
    var closed: Set<String> = []
    if let list { accesses.append(try call.access(to: .everybody(list.nation), shown: list.name)) }
    // A place names nobody, so one that comes along may be that of any closed entry.
    let closesPlaces = subjects.joined().contains(where: isClosed)
    for (version, subjects) in zip(personal, subjects) {
      if subjects.contains(where: isClosed) || closesPlaces && version.name.type == R4.Location.type {
        closed.insert(version.name.reference)
      } else if !subjects.isEmpty {
        accesses.append(try access(subjects, version.name.reference))
      } else if version.name.type == R4.Location.type || PatientReference(in: version.json) != nil {
        // It is somebody's, but names no record.
        accesses.append(
          try call.access(to: .everybody(version.name.id.home ?? .england), shown: version.name.reference))
      }
    }
    if let asked, personal.isEmpty, !isClosed(asked) {
      accesses.append(try access([asked], "a search without entries"))
    }
    guard closed.isEmpty || answer["type"] == "searchset" && answer["id"] == nil else { throw Self.refusal }
    await oversight.record(accesses)
    return closed.isEmpty ? answer : Self.masking(closed, in: answer)
  }

  /// An imported resource may name its patient by a number alone.
  private static func holders(of numbers: Set<PatientNumber>, in store: GuardedStore) async -> [PatientNumber: [Access
    .Subject]]
  {
    await withTaskGroup(of: (PatientNumber, PatientsFound?).self) { group in
      for number in numbers {
        group.addTask { (number, try? await store.findPatients(number, timeout: Oversight.patience)) }
      }
      return await group.reduce(into: [:]) { $0[$1.0] = $1.1?.patients.map { .patient($0.patient, near: .england) } }
    }
  }

  private static func masking(_ names: Set<String>, in bundle: JSONValue) -> JSONValue {
    var entries = bundle.elements("entry").map { entry in
      guard let resource = entry["resource"],
        names.contains("\(resource["resourceType"]?.string ?? "")/\(resource["id"]?.string ?? "")")
      else { return entry }
      // The grade and the score of a match would confirm guessed details.
      return JSONValue.object(present: [
        "fullUrl": entry["fullUrl"], "resource": masked(resource),
        "search": .object(present: ["mode": entry["search"]?["mode"]]),
      ])
    }
    let issue = JSONValue.warning("suppressed", code: "restricted", "some entries are restricted: \(advice)")
    entries.append([
      "fullUrl": .string("urn:uuid:\(Identifier.random())"),
      "resource": ["resourceType": "OperationOutcome", "issue": [issue]], "search": ["mode": "outcome"],
    ])
    var bundle = bundle
    bundle.setMember("entry", to: .array(entries))
    return bundle
  }

  static func masked(_ resource: JSONValue) -> JSONValue {
    .object(present: ["resourceType": resource["resourceType"], "id": resource["id"], "meta": ["security": [label]]])
  }
}

extension Call {
  /// Returns warnings as the caller may see them. To be told a substance is a read of that allergy.
  func disclosing(_ warnings: [EncounterWarning]) async -> [EncounterWarning] {
    let subjects = warnings.map { $0.owner.value.map { Access.Subject.patient($0, near: .england) } }
    let named = Set(subjects.compactMap(\.self))
    guard let oversight, !named.isEmpty else { return warnings }
    let restrictions =
      oversight.guardsRestricted ? await cluster.restrictions(of: named, timeout: Oversight.patience) : [:]
    var warnings = warnings
    var accesses: [Access] = []
    for case (let place, let subject?) in subjects.enumerated() {
      guard restrictions[subject] != true || breakGlass != nil,
        var access = try? access(to: subject, shown: warnings[place].about.first ?? "")
      else {
        warnings[place].substance = EncounterWarning.withheldSubstance
        continue
      }
      if restrictions[subject] == true { access.breakGlass = breakGlass }
      access.isUnchecked = oversight.guardsRestricted && restrictions[subject] == nil
      accesses.append(access)
    }
    await oversight.record(accesses)
    return warnings
  }

  /// Returns a resource that a write has found and not made. To be shown it is a read.
  func disclosing(_ version: StoredVersion) async -> JSONValue {
    let whole = try? await Disclosure(shown: [version]).apply(to: version.served, of: self, in: cluster)
    return whole ?? Disclosure.masked(version.json)
  }
}
