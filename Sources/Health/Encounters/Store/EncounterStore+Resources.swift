public import QuartetBase

extension EncounterStore {
  /// The resource as it stands.
  ///
  /// - Throws: `notFound`; also for one entered in error, unless `includingHidden`.
  public func read<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, includingHidden: Bool = false, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> Found<Resource> {
    try await context.within(timeout).read(type, id, includingHidden: includingHidden)
  }

  /// A version that was.
  public func read<Resource: R4Resource>(
    _ type: Resource.Type, _ id: ResourceID, version: UInt64, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> Found<Resource> {
    try await context.within(timeout).read(type, id, version: version)
  }

  /// All versions, newest first.
  public func history(
    _ type: String, _ id: ResourceID, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [VersionNote] {
    try await context.within(timeout).history(type, id)
  }

  /// The same id with its home: told by the id, or looked up in all four keyspaces.
  ///
  /// - Parameter nation: of a reference, whose resource holds it: it means that nation's own, if there is one.
  /// - Throws: `conflict` when several nations have one of this id; `unavailable` when none of those that answer has it.
  public func locate(
    _ type: String, _ id: ResourceID, near nation: Nation? = nil, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> ResourceID {
    try await context.within(timeout).locate(type, id, near: nation)
  }

  /// Finds a resource by its Quartet id, or by the id that it has in a source system from which it was imported.
  ///
  /// - Parameters:
  ///   - source: the source system that assigned the id, or nil for any.
  ///   - nation: the home of the resource; nil for any.
  /// - Throws: `conflict` if the id matches several resources. The message names their sources.
  public func find(
    _ type: String, called id: String, by source: String? = nil, at nation: Nation? = nil,
    timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> ResourceID {
    try await context.within(timeout).find(type, called: id, by: source, at: nation)
  }

  /// Returns a warning if archiving may have removed entries from multi-patient lists in these nations. Such lists are
  /// a pharmacy's items, a clinic's slots and appointments, and the access log.
  ///
  /// - Parameter start: how far back the list reaches, or nil if it has no limit.
  public func archiveWarnings(in nations: [Nation], since start: Instant? = nil, timeout: Interval = .seconds(5))
    async throws(EncounterError) -> [EncounterWarning]
  {
    try await context.within(timeout).archiveWarnings(in: nations, since: start)
  }

  /// Returns the cluster time, which governs claim expiry, queue order and response targets. Returns nil if the
  /// keyspace reports none, in which case the caller's clock is used.
  public func clusterTime(
    of nation: Nation, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> Instant? {
    try await context.within(timeout).clusterTime(of: nation)
  }

  /// Lists who has read or written a person's data in all four nations, the latest first.
  ///
  /// The list covers the person's merged records, unmerged records that are certainly theirs, and the records created
  /// for calls that were later linked to them. An archived call appears as one entry with the operation `archive`.
  /// - Parameter patient: pass the id ``Access/everybody`` to get the reads of multi-patient lists.
  public func accesses(to patient: ResourceID, limit: Int = .max, timeout: Interval = .seconds(5))
    async throws(EncounterError) -> [RecordedAccess]
  {
    try await context.allowingEachRead(timeout).accesses(to: patient, limit: limit)
  }
}
