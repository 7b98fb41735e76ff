import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel

// Older clients do not know all codes that say that a number was traced. They write "not verified" into the index, and
// register the number for nobody.

/// An operation that records what is known of a patient.
protocol PatientRecording {
  var recorded: R4.Patient? { get }
  /// The record that is there already.
  var amended: ResourceID? { get }
}

extension RegisterPatient: PatientRecording {
  var recorded: R4.Patient? { patient }
  var amended: ResourceID? { nil }
}

extension AmendPatient: PatientRecording {
  var recorded: R4.Patient? { patient }
  var amended: ResourceID? { id }
}

extension CorrectNumber: PatientRecording {
  var recorded: R4.Patient? { (try? PatientNumber(number)).map { R4.Patient($0, isVerified: isVerified) } }
  var amended: ResourceID? { patient }
}

extension OpenEncounter: PatientRecording {
  var recorded: R4.Patient? { if case .new(let patient) = subject { patient } else { nil } }
  var amended: ResourceID? { nil }
}

extension EncounterStore {
  /// Looks who else has the numbers that an operation records. It refuses a verified number that an active record has
  /// without a claim. Nations that do not answer at once hold up nothing: the checker finds what was missed.
  ///
  /// - Returns: a warning for each number that two records will have.
  func checkNumbers(
    _ operation: some EncounterOperation, _ request: Request
  ) async throws(EncounterError) -> [EncounterWarning] {
    guard let recording = operation as? any PatientRecording, let patient = recording.recorded, patient.isActive,
      let home = operation.home
    else { return [] }
    let own = recording.amended ?? ResourceID(home: home, request: request.id, role: "patient")
    var warnings: [EncounterWarning] = []
    for (number, isVerified) in patient.numbers {
      let clock = Deadline(min(request.deadline / 4, .milliseconds(500)))
      guard let found = try? await findPatients(number, timeout: clock.rest) else { continue }
      if isVerified { await releaseIfGivenUp(number, found, timeout: request.deadline / 4) }
      let others = found.patients.filter { $0.patient != own && !$0.alerts.contains(.merged) }
      guard !others.isEmpty else { continue }
      warnings.append(.sharedNumber(of: PersonIdentity(patient: patient.json), with: others))
      warnings += others.flatMap { EncounterWarning.of($0.alerts, inLookalike: $0.patient) }
      guard isVerified, !found.patients.contains(where: { $0.patient == own && $0.isVerified }),
        let holder = others.first(where: { $0.isVerified && !$0.alerts.contains(.inactive) })?.patient,
        let claim = try? await store(of: number.scheme.registry).get(
          Keys.claim(ofNumber: secrets.code(of: number)), options: clock.reading),
        claim.value == nil
      else { continue }
      throw .taken(10, by: "\(R4.Patient.type)/\(holder)", in: holder.home ?? home)
    }
    return warnings
  }

  /// Frees a number that is registered for a record which calls it old. If that fails, the claim refuses its owner.
  func releaseIfGivenUp(_ number: PatientNumber, _ found: PatientsFound, timeout: Interval) async {
    guard !found.formerHolders.isEmpty, let owner = try? await claimant(of: number, Deadline(timeout)),
      found.formerHolders.contains(owner)
    else { return }
    _ = try? await releaseClaim(on: number, timeout: timeout)
  }
}
