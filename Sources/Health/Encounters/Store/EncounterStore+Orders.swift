public import QuartetBase

extension EncounterStore {
  /// The same as ``perform(_:as:)``.
  public func rebook(_ rebooking: RebookAppointment, as request: Request) async throws(EncounterError)
    -> Performed<Written>
  {
    try await perform(rebooking, as: request)
  }

  /// Slots of a healthcare service that begin in `from` up to, not including, `before`, in order.
  public func slots(
    ofService dosService: String, at nation: Nation, from: Instant, before: Instant, status: SlotStatus? = .free,
    limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [SlotFound] {
    try await context.within(timeout).slots(
      ofService: dosService, at: nation, from: from, before: before, status: status, limit: limit)
  }

  /// Items for a pharmacy that were issued in a nation, latest first. Those without a time come last.
  public func prescriptions(
    forPharmacy ods: String, issuedIn nation: Nation, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [PrescriptionFound] {
    try await context.within(timeout).prescriptions(forPharmacy: ods, issuedIn: nation, limit: limit)
  }

  /// Items for a pharmacy from all nations that answer, latest first. Those without a time come last.
  public func prescriptions(
    forPharmacy ods: String, limit: Int = .max, timeout: Interval = .seconds(5)
  ) async throws -> PartialAnswer<[PrescriptionFound]> {
    try await context.within(timeout).prescriptions(forPharmacy: ods, limit: limit)
  }

  /// Returns the current items of a prescription. An empty result means that the number was never used.
  ///
  /// - Throws: `archived` if the items were archived or erased, and `damaged` if an item is corrupt. A store from
  ///   ``reportingDamage(to:)`` instead reports the corrupt item and omits it, provided that other items remain.
  public func prescription(
    _ number: String, _ form: PrescriptionForm, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [Found<R4.MedicationRequest>] {
    try await context.within(timeout).prescription(number, form)
  }

  /// Returns the dispenses of an item, oldest first. Voided ones have the status `entered-in-error`.
  public func dispenses(of item: ResourceID, timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> [R4.MedicationDispense]
  {
    try await context.within(timeout).dispenses(of: item)
  }

  /// Returns the appointments in a healthcare service's slots that begin in `from` up to, not including, `before`.
  public func appointments(
    ofService dosService: String, at nation: Nation, from: Instant, before: Instant, limit: Int = .max,
    timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [ResourceID] {
    try await context.within(timeout).appointments(
      ofService: dosService, at: nation, from: from, before: before, limit: limit)
  }

  /// Loads the orders in a pharmacy's or clinic's list, with their patients. Corrupt orders are reported and omitted.
  ///
  /// - Parameters:
  ///   - type: `MedicationRequest` or `Appointment`.
  ///   - timeout: of each patient's checks, so that a long list is checked to its end.
  public func orders(_ type: String, _ ids: [ResourceID], timeout: Interval = .seconds(5)) async throws(EncounterError)
    -> [ListedOrder]
  {
    try await context.allowingEachRead(timeout).orders(type, ids)
  }
}
