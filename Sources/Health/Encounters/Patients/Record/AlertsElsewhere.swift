import QuartetBase

/// The deaths and restrictions on the unmerged records that are certainly a patient's.
package struct AlertsElsewhere: Sendable {
  package var alerts: [PatientAlert] = []
  /// One for each alert, and one if a nation did not answer.
  package var warnings: [EncounterWarning] = []
}

extension StoreContext {
  /// Searches all nations, and the last known copy of one that does not answer. It reads only Patients and indexes.
  /// - Parameter subject: a patient, or a call for its patient.
  package func alertsElsewhere(of subject: Access.Subject) async -> AlertsElsewhere {
    var found = AlertsElsewhere()
    var isWhole: Bool
    do throws(EncounterError) {
      let ahead = await readingAhead(about: [subject])
      let nations = try await ahead.within(min(timeout / 2, CheckLabel.patience)).indexGaps()
      isWhole = nations.silent.allSatisfy { $0.error.code == .unauthorised }
      let store = ahead.without(nations.silent.map(\.nation), lastKnown: nations.stale.map(\.nation))
      for patient in try await store.records(of: subject) {
        let search = try await RecordSearch(store, patient, withRelated: true, includesPossible: false, scanning: [])
        for other in search.related.map(\.record) {
          found.alerts += [.deceased, .restricted].filter {
            other.resource.alerts.contains($0) && !found.alerts.contains($0)
          }
          found.warnings += EncounterWarning.of(other.resource.alerts, inLookalike: other.id)
        }
      }
    } catch {
      // Most roles may read only some types, and a record that the caller may not read is no gap in its answer.
      isWhole = error.code == .unauthorised
    }
    guard !isWhole else { return found }
    gaps?.noteOmission()
    let text: String = "a nation did not answer, so a recently recorded death or restriction may be missing"
    found.warnings.append(EncounterWarning(.unchecked, text))
    return found
  }
}
