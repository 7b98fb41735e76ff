import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// Keeps two requests that have both found nobody with a number from both creating the patient.
///
/// They may differ in every other detail, even in their home nation, so they meet at a row of the number's registry.
/// Such a row is never deleted. Once its patient has lost the number, a row whose key names that patient takes over.
extension DecisionView {
  /// A request that has reserved a number and stored no patient after this many seconds has failed.
  private static let reservationSeconds: Int64 = 30
  private static let reservationsMax: Int = 16

  /// - Parameter condition: the only number that was looked up, or nil if all were.
  mutating func reserveNumbers(of patient: R4.Patient, for id: ResourceID, condition: PatientNumber? = nil)
    throws(DecisionStop)
  {
    guard patient.isActive else { return }
    // One order for all requests keeps two from each holding a number that the other needs.
    for number in Set(patient.numbers.map(\.number)).sorted(by: { $0.digits < $1.digits }) {
      if let refusal = try reserve(number, for: "\(R4.Patient.type)/\(id)"), condition ?? number == number {
        throw .refused(refusal)
      }
    }
  }

  /// Returns why the number is taken, or nil.
  private mutating func reserve(_ number: PatientNumber, for owner: String) throws(DecisionStop) -> EncounterError? {
    let registry: Nation = number.scheme.registry
    var previous: String = ""
    for _ in 0..<Self.reservationsMax {
      let key: Key = secrets.key(
        of: SourceID(source: "reserved after \(previous)", type: R4.Patient.type, id: secrets.code(of: number)))
      // A duplicate can be merged later, so a registry without a quorum does not stop care.
      guard case .row(let bytes) = try elsewhere(registry, key, mustAnswer: false), !unheardNations.contains(registry)
      else { return nil }
      guard let bytes else {
        if registry == home {
          put(key, ClaimRow(owner: owner, home: home, request: request.id, at: now).bytes)
        } else {
          claim(Claim(nation: registry, key: key, owner: owner, rule: 10))
        }
        return nil
      }
      guard let row = ClaimRow(bytes), row.owner != owner, let holder = LocalReference(row.owner) else { return nil }
      if case .row(let body?) = try elsewhere(row.home, Keys.body(holder.type, holder.id), mustAnswer: false) {
        if let record = (try? JSONValue(parsing: body)).flatMap({ R4.Patient(json: $0) }), record.isActive,
          record.numbers.contains(where: { $0.number == number })
        {
          return EncounterError(.duplicate, "another request has created it", about: [row.owner])
        }
      } else if now.seconds(since: row.at) < Self.reservationSeconds {
        return EncounterError(.unavailable, "another request is registering this patient: retry")
      }
      previous = row.owner
    }
    return nil
  }
}
