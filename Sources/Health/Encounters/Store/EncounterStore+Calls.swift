public import QuartetBase

extension EncounterStore {
  /// The encounters that a service has open, oldest first. Those without a start come last.
  ///
  /// The list includes encounters transferred from other nations, which remain stored there. Those come from stale
  /// reads, which are up to a second old, or older if that keyspace has no quorum. Only the service's own nation must
  /// answer.
  public func openEncounters(
    at service: Service, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [EncounterFound] {
    try await context.within(timeout).openEncounters(at: service, limit: limit)
  }

  /// Returns an encounter and its resources from all nations. The order is: the encounter, its patient, the resources
  /// that refer to it (by nation, type and id), the patient's documents and medication records that have it as their
  /// `context` and that the caller may read, and the patient's Locations.
  /// - Throws: `unavailable` if a nation is unreachable; use ``despiteSilence(timeout:_:)`` to omit that nation
  ///   instead. `damaged` if a resource is corrupt; use ``reportingDamage(to:)`` to report and omit it instead.
  public func everything(
    of encounter: ResourceID, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [StoredJSON] {
    try await context.within(timeout).everything(of: encounter)
  }

  /// Returns the safety summary of a call. Its `gaps` list the parts that could not be read because of missing
  /// permissions, corruption or a timeout.
  ///
  /// - Throws: if the call itself cannot be read.
  public func safetySummary(of encounter: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientRecord.SafetySummary
  {
    try await context.within(timeout).safetySummary(of: encounter)
  }

  /// Returns the safety summary for the call of a prescription item, or for the item's patient if it has no call.
  public func safetySummary(ofItem item: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> PatientRecord.SafetySummary
  {
    try await context.within(timeout).safetySummary(ofItem: item)
  }
}

extension EncounterStore where Store: ChangeSource {
  /// Returns a page of a service's calls that began or changed in a period, whatever their status. Fetch each with
  /// ``everything(of:timeout:)``.
  ///
  /// A call is the service's if the service has ever had the call or one of its tasks. It has changed if the encounter,
  /// its patient or a resource that refers to it was stored. The pages together list each call once.
  ///
  /// - Parameters:
  ///   - start: in cluster time. The time on a paper form does not count.
  ///   - end: exclusive. The period ends at the latest when the first page is read.
  ///   - cursor: ``EncounterFound/Page/next`` of the previous page, for the same service and period.
  ///   - timeout: of each read. The page ends early once half of it has passed.
  /// - Throws: `unavailable` if a nation is unreachable; `invalid` if the cursor is not one of this cluster. `damaged`
  ///   if a row is corrupt; use ``reportingDamage(to:)`` to report and skip it instead.
  public func changedEncounters(
    at service: Service, since start: Instant, before end: Instant? = nil, after cursor: String? = nil,
    limit: Int = 200, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> EncounterFound.Page {
    try await context.allowingEachRead(timeout).changedEncounters(
      at: service, since: start, before: end, after: cursor, limit: limit)
  }
}
