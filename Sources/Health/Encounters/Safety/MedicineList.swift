import QuartetBase
import QuartetClient

extension StoreContext {
  /// Returns a patient's medicines of any age, from every type that the safety summary reads for them.
  ///
  /// A warning names each type that the caller may not read.
  /// - Throws: if the caller may not read prescription items.
  package func medicines(of patient: ResourceID) async throws(EncounterError) -> PatientRecord {
    var found: PatientRecord = try await record(of: patient, only: R4.MedicationRequest.type)
    for source in SafetySummary.Source.allCases where source.part == .medicines && source != .items {
      do throws(EncounterError) {
        let more: PatientRecord = try await record(of: patient, only: source.rawValue)
        found.resources += more.resources
        found.doubtful += more.doubtful.filter { !found.doubtful.contains($0) }
        found.warnings += more.warnings.filter { !found.warnings.contains($0) }
      } catch  where error.code == .unauthorised {
        let text: String = "the patient's \(source.words) are not shown, because \(SafetySummary.lackOfRole)"
        found.warnings.append(EncounterWarning(.unchecked, text))
      }
    }
    return found
  }
}
