public import QuartetBase

extension EncounterStore {
  /// The same as ``perform(_:as:)``.
  @discardableResult
  public func merge(_ merging: MergePatients, as request: Request) async throws(EncounterError)
    -> Performed<VersionedID>
  {
    try await perform(merging, as: request)
  }

  /// Finds the people who have one of a patient's national numbers, or who match in at least three of the five
  /// demographic fields. The best match comes first.
  public func match(_ patient: R4.Patient, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientsFound
  {
    try await context.within(timeout).match(patient)
  }

  /// Who has a number, in whichever nation the record is at home: four keyspaces are read at once.
  ///
  /// - Throws: `unavailable` when nobody was found and a keyspace did not answer.
  public func findPatients(
    _ number: PatientNumber, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> PatientsFound {
    try await context.within(timeout).findPatients(number)
  }

  /// The active record that stands for a verified number, as its registry tells; nil when there is none. Of records that were merged
  /// it is the one that stayed.
  public func holder(
    of number: PatientNumber, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> ResourceID? {
    try await context.within(timeout).holder(of: number)
  }

  /// Who agrees in at least three of the five demographics, best first.
  public func matchPatients(
    _ demographics: Demographics, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> PatientsFound {
    try await context.within(timeout).matchPatients(demographics)
  }

  /// Says whether a caller would count as a repeat caller, without opening anything.
  public func checkRepeatCaller(
    _ patient: ResourceID, at: Instant, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> RepeatCaller {
    try await context.within(timeout).checkRepeatCaller(patient, at: at)
  }

  /// Returns a person's whole record, given any of the records that were merged into it. It covers unmerged records that
  /// are certainly the person's.
  ///
  /// Any nation listed by ``nationsToRebuild(timeout:)`` needs a full scan, which is slow.
  ///
  /// - Parameter timeout: the time limit of each read.
  /// - Throws: `unavailable` if a nation is unreachable. Use ``despiteSilence(timeout:_:)`` to get an answer without
  ///   that nation.
  public func record(of patient: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientRecord
  {
    try await context.allowingEachRead(timeout).record(of: patient)
  }

  /// Returns a person's resources of one type, such as `AllergyIntolerance`, `MedicationRequest`, `Condition`,
  /// `Observation` or `Appointment`. The caller needs no permission to read the other types.
  ///
  /// The result covers unmerged records that are certainly the person's. Resources of records that are only possible
  /// matches are listed in `doubtful`.
  public func record(of patient: ResourceID, only type: String, timeout: Interval = .seconds(5))
    async throws(EncounterError) -> PatientRecord
  {
    try await context.allowingEachRead(timeout).record(of: patient, only: type)
  }

  /// The encounters of a person, latest first, wherever they took place. Those without a start come last.
  ///
  /// In the nations listed by ``nationsToRebuild(timeout:)``, the result misses encounters that refer to the patient by
  /// national number, or to a duplicate record that the surviving record does not link back to.
  public func encounters(
    of patient: ResourceID, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [EncounterFound] {
    try await context.within(timeout).encounters(of: patient, limit: limit)
  }

  /// Returns the reachable nations that may lack the index rows introduced in 0.3.0. ``rebuildIndexes(timeout:)`` adds
  /// those rows.
  public func nationsToRebuild(timeout: Interval = .seconds(5)) async throws(EncounterError) -> [Nation] {
    try await context.within(timeout).nationsToRebuild()
  }

  /// Returns the relinked calls that still have a resource referring to the previous patient, or that could not be
  /// checked. Repair each with ``FinishLink``. This scans all request records.
  ///
  /// - Parameter timeout: for each read.
  public func unfinishedLinks(timeout: Interval = .seconds(10), progress: (Int) -> Void = { _ in })
    async throws(EncounterError) -> [ResourceID]
  {
    try await context.allowingEachRead(timeout).unfinishedLinks(progress: progress)
  }
}
