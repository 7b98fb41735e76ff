public import QuartetBase

extension EncounterStore {
  /// Verifies every rule over the whole store. It changes nothing. Services may go on meanwhile.
  ///
  /// It takes time in proportion to the store, and a fixed amount of memory: tens of megabytes.
  ///
  /// - Parameter progress: told how many rows have been checked.
  /// - Throws: `wrongIndexKeys`, instead of a fault for every row that they would make.
  public func check(
    timeout: Interval = .seconds(10), progress: (@Sendable (Int) -> Void)? = nil
  ) async throws(EncounterError) -> CheckReport {
    try await context.allowingEachRead(timeout).check(progress: progress)
  }

  /// The same, from any place on.
  ///
  /// - Parameters:
  ///   - mark: where a check was broken off, or `CheckMark()`.
  ///   - settler: in whose name requests between nations that were broken off more than a minute ago are completed or taken
  ///     back; nil: they are left as they are.
  ///   - onStep: told after each page of rows how far the check has come.
  /// - Throws: `invalid` if the mark was made in another cluster, or the store has been put back since.
  public func check(
    from mark: CheckMark, settlingAs settler: Agent? = nil, timeout: Interval = .seconds(10),
    onStep: (CheckStep) -> Void = { _ in }
  ) async throws(EncounterError) -> CheckReport {
    try await context.allowingEachRead(timeout).check(from: mark, settlingAs: settler, onStep: onStep)
  }

  /// Gives up a patient's number that is registered for a record which never came to be, or does not have it any more: so
  /// that another can have it.
  ///
  /// First a fence is put up at the record's home, in a transaction that holds only while the record is as it was seen; from
  /// then on the record can never rely on the claim, however late its own transaction comes. Then the claim goes.
  ///
  /// - Returns: false when nobody has the number.
  /// - Throws: `conflict` while an active record has the number.
  public func releaseClaim(
    on number: PatientNumber, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> Bool {
    try await context.allowingEachRead(timeout).releaseClaim(on: number)
  }

  /// Rebuilds every index row from the stored resources. This is safe while services are running: a row is written only
  /// if neither it nor its source resources have changed since they were read.
  public func rebuildIndexes(timeout: Interval = .seconds(10)) async throws(EncounterError) -> RebuildCounts {
    try await context.allowingEachRead(timeout).rebuildIndexes()
  }
}
