import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// Prevents two concurrent requests from both creating a patient after each has found no record with that national
/// number.
///
/// The two requests may have only the number in common, and may write to different nations. So each first tries to
/// write the same reservation row, in the nation that registers the number, and only one succeeds.
///
/// A reservation is not deleted when its patient no longer has the number. Instead, the next request reserves a new
/// row, whose key is derived from that patient's id, so the rows form a chain.
extension DecisionView {
  /// A reservation counts as abandoned if its patient has not been stored after this many seconds.
  private static let reservationSeconds: Int64 = 30
  private static let reservationsMax: Int = 16

  /// Reserves a new, active patient's national numbers. The caller has searched by number and found nobody, so the
  /// request is refused if another patient has meanwhile reserved a number that was searched for.
  /// - Parameter condition: the number that was searched for, or nil if all the patient's numbers were.
  mutating func reserveNumbers(of patient: R4.Patient, for id: ResourceID, condition: PatientNumber? = nil)
    throws(DecisionStop)
  {
    guard patient.isActive else { return }
    // Reserve in sorted order, so that two requests cannot each hold a number that the other needs.
    for number in Set(patient.numbers.map(\.number)).sorted(by: { $0.digits < $1.digits }) {
      if let refusal = try reserve(number, for: "\(R4.Patient.type)/\(id)"), condition == nil || condition == number {
        throw .refused(refusal)
      }
    }
  }

  /// Tries to reserve one number. Returns the error to report if another patient holds it, and otherwise nil.
  private mutating func reserve(_ number: PatientNumber, for owner: String) throws(DecisionStop) -> EncounterError? {
    let registry: Nation = number.scheme.registry
    var previous: String = ""
    for _ in 0..<Self.reservationsMax {
      let key: Key = secrets.key(
        of: SourceID(source: "reserved after \(previous)", type: R4.Patient.type, id: secrets.code(of: number)))
      // Skip the reservation if the number's nation has no quorum. Care must go on, and a duplicate record can be
      // merged later.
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
          return EncounterError(.duplicate, "another request has created this patient", about: [row.owner])
        }
      } else if now.seconds(since: row.at) < Self.reservationSeconds {
        return EncounterError(.unavailable, "another request is registering this patient: retry")
      }
      previous = row.owner
    }
    return nil
  }
}
