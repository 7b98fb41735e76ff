import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel

// Records stored by earlier releases can have a verified national number that is indexed as unverified, and that has no
// claim row to keep it unique. This file searches for such records before a number is stored.

extension RegisterPatient: StagedOperation {
  var recorded: R4.Patient? { patient }
}

extension AmendPatient: StagedOperation {
  var recorded: R4.Patient? { patient }
  var amended: ResourceID? { id }
}

extension CorrectNumber: StagedOperation {
  var recorded: R4.Patient? { (try? PatientNumber(number)).map { R4.Patient($0, isVerified: isVerified) } }
  var amended: ResourceID? { patient }
}

extension OpenEncounter: StagedOperation {
  var recorded: R4.Patient? { if case .new(let patient) = subject { patient } else { nil } }
}

extension CheckReader {
  /// Searches for other patients who have the national numbers that the operation stores.
  ///
  /// Throws if a verified number is already verified in another active record, but has no claim row to enforce its
  /// uniqueness. The search is brief, so that a slow nation does not block the operation. The invariant
  /// checker finds any duplicate that the search misses.
  ///
  /// - Returns: a warning for each number that two records will have.
  func checkNumbers(
    _ operation: (any StagedOperation)?, _ request: Request
  ) async throws(EncounterError) -> [EncounterWarning] {
    guard let operation, let patient = operation.recorded, patient.isActive, let home = operation.home else {
      return []
    }
    let own = operation.amended ?? ResourceID(home: home, request: request.id, role: "patient")
    var warnings: [EncounterWarning] = []
    for (number, isVerified) in patient.numbers {
      guard let found = await read(.sharedNumber, { try await $0.within($0.timeout / 2).findPatients(number) }).value
      else {
        continue
      }
      if isVerified { await write { await $0.within(request.deadline / 4).releaseIfFormerNumber(number, found) } }
      let others = found.patients.filter { $0.patient != own && !$0.alerts.contains(.merged) }
      guard !others.isEmpty else { continue }
      warnings.append(.sharedNumber(of: PersonIdentity(patient: patient.json), with: others))
      warnings += others.flatMap { EncounterWarning.of($0.alerts, inLookalike: $0.patient) }
      guard isVerified, !found.patients.contains(where: { $0.patient == own && $0.isVerified }),
        let holder = others.first(where: { $0.isVerified && !$0.alerts.contains(.inactive) })?.patient,
        case .found(nil) = await read(.sharedNumber, { try await $0.claimant(of: number) })
      else { continue }
      throw .taken(10, by: "\(R4.Patient.type)/\(holder)", in: holder.home ?? home)
    }
    return warnings
  }
}

extension StoreContext {
  /// Releases the claim on a national number if the record that holds the claim has marked the number as old. Errors
  /// are ignored: the claim then remains, and registering the number for its new owner is refused.
  func releaseIfFormerNumber(_ number: PatientNumber, _ found: PatientsFound) async {
    guard !found.formerHolders.isEmpty, let owner = await unlessFailed({ try await claimant(of: number) }),
      found.formerHolders.contains(owner)
    else { return }
    await unlessFailed { try await allowingEachRead(timeout).releaseClaim(on: number) }
  }
}

extension Check {
  static let sharedNumber: Check = Check(
    subject: "other records with this number", advice: "search by the number later, and merge any duplicate",
    isBrief: true)
}
