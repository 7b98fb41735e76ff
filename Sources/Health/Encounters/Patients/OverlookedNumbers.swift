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

extension OpenEncounter: PatientRecording {
  var recorded: R4.Patient? { if case .new(let patient) = subject { patient } else { nil } }
  var amended: ResourceID? { nil }
}

extension EncounterStore {
  /// Refuses a verified number that an active record has, though it is registered for nobody. Nations that do not answer at
  /// once hold up nothing: the checker finds what was missed.
  func requireNotOverlooked(_ operation: some EncounterOperation, _ request: Request) async throws(EncounterError) {
    guard let recording = operation as? any PatientRecording, let patient = recording.recorded, patient.isActive else {
      return
    }
    for (number, isVerified) in patient.numbers where isVerified {
      let clock = Deadline(min(request.deadline / 4, .milliseconds(500)))
      guard let found = try? await findPatients(number, timeout: clock.rest) else { continue }
      let holders = found.patients.filter(\.isVerified).map(\.patient)
      guard !holders.isEmpty, !holders.contains(where: { $0 == recording.amended }) else { continue }
      let key = Keys.claim(ofNumber: secrets.code(of: number))
      guard let claim = try? await store(of: number.scheme.registry).get(key, options: clock.reading),
        claim.value == nil
      else { continue }
      for holder in holders {
        guard let record = try? await read(R4.Patient.self, holder, timeout: clock.rest), record.resource.isActive,
          holder != ResourceID(home: record.nation, request: request.id, role: "patient")
        else { continue }
        throw .taken(10, by: "\(R4.Patient.type)/\(holder)", in: record.nation)
      }
    }
  }

  /// Those of some records whose number is verified by what the records themselves say.
  func verified(
    _ number: PatientNumber, among records: [ResourceID], at nation: Nation, timeout: Interval
  ) async -> Set<ResourceID> {
    let records = records.prefix(Limits.readKeysMax)
    let keys = records.map { Keys.body(R4.Patient.type, $0) }
    guard !keys.isEmpty, let rows = try? await store(of: nation).get(keys, options: ReadOptions(timeout: timeout))
    else {
      return []
    }
    let verified = zip(records, rows.value).filter { _, row in
      (row?.json.flatMap { R4.Patient(json: $0) }?.numbers ?? []).contains { $0.number == number && $0.isVerified }
    }
    return Set(verified.map(\.0))
  }
}
