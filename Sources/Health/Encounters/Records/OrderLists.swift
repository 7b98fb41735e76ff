package import QuartetBase
import QuartetClient
public import QuartetJSON
import QuartetModel

/// A prescription item or appointment, with the details that a pharmacy or clinic needs to carry it out.
public struct ListedOrder: Hashable, Sendable, Encodable {
  public var id: ResourceID
  /// The resource. If its call was relinked, it refers to the new patient, even if the stored resource does not yet.
  public var json: JSONValue
  /// The patient's surviving record after all merges, or nil if it could not be read.
  public var patient: R4.Patient?
  /// Warnings to show to the user. For example, the order was made for another patient record, its call was withdrawn,
  /// an item has expired, or the patient has an allergy or has died. They do not include an allergy's substance.
  public var warnings: [EncounterWarning]
  /// The allergies from the patient's ``PatientRecord/SafetySummary``. Set only for an open prescription item.
  public var allergies: [PatientRecord.SafetySummary.Allergy] = []
  /// The patient's overall allergy status. Nil unless this is an open prescription item.
  public var allergyStatus: PatientRecord.SafetySummary.AllergyStatus?
  /// The patient's active Flags. Set only for an open prescription item.
  public var flags: [PatientRecord.SafetySummary.Entry] = []
  /// What could not be read of the allergies and Flags. Show these as prominently as an allergy.
  public var gaps: [PatientRecord.SafetySummary.Gap] = []
  /// A description of what has been supplied. Set only when the item's status is not enough: after a part supply, a
  /// past supply or a voided dispense.
  public var supplied: String?

  /// ``warnings``, with the substance added to each warning about an allergy.
  package var warningsWithSubstances: [EncounterWarning] {
    warnings.map { warning in
      guard let allergy = allergies.first(where: { warning.about.contains($0.resource.reference) }) else {
        return warning
      }
      var named: EncounterWarning = warning
      named.name(substanceOf: allergy.resource.json, on: allergy.record)
      return named
    }
  }

  package mutating func withholdFlags(because reason: String) {
    flags = []
    gaps.append(SafetySummary.Gap(part: .alerts, reason: reason))
  }

  package init(id: ResourceID, json: JSONValue, warnings: [EncounterWarning] = []) {
    self.id = id
    self.json = json
    self.warnings = warnings
  }
}

extension StoreContext {
  package func appointments(
    ofService dosService: String, at nation: Nation, from: Instant, before: Instant, limit: Int = .max
  ) async throws(EncounterError) -> [ResourceID] {
    let slots = try await slots(
      ofService: dosService, at: nation, from: from, before: before, status: nil, limit: .max)
    // Look up the appointment of every slot, whatever its status. An import may leave a booked slot marked as free, or
    // a busy slot without its appointment.
    let rows = try await RecordReader(self).rows(slots.map { Keys.holder(ofSlot: $0.slot) }, of: nation)
    let ids = rows.compactMap(\.self).compactMap { row in
      let id = row.holder(R4.Appointment.type, at: nation)
      if id == nil { reportDamage(row.key, of: nation) }
      return id
    }
    return Array(ids.prefix(max(limit, 0)))
  }

  package func orders(_ type: String, _ ids: [ResourceID]) async throws(EncounterError)
    -> [ListedOrder]
  {
    var reader = RecordReader(self)
    try await reader.preload(ids.map { ResourceName(type: type, id: $0) })
    var stored: [StoredJSON] = []
    for id in ids { stored += [try await reader.find(type, id, near: nil)].compactMap(\.self) }
    let standings = await standings(ofOrders: stored.map { ($0.json, $0.nation) })
    var orders = zip(stored, standings).map { order, standing in
      ListedOrder(
        id: order.id, json: standing.corrected(order.json),
        warnings: standing.warnings(of: order.reference, order.json))
    }
    let records = await records(orders.map { (PatientReference(in: $0.json)?.record, $0.id.home) })
    for place in orders.indices { orders[place].patient = records[place] }
    return await type == R4.Appointment.type ? caching().addingAlerts(to: orders) : addingSafetyFacts(to: orders)
  }

  /// Adds what a pharmacy must read before it dispenses: the patient's allergies and Flags, and what was supplied already.
  ///
  /// - Parameter orders: orders whose patient references have already been corrected for relinked calls.
  package func addingSafetyFacts(to orders: [ListedOrder]) async -> [ListedOrder] {
    guard let home = orders.first.map({ $0.id.home ?? .england }) else { return [] }
    let items: [R4.MedicationRequest?] = orders.map { R4.MedicationRequest(json: $0.json) }
    let subjects: [SafetySummarySubject?] = zip(orders, items).map { order, item in
      item != nil && order.json.isOpenOrder
        ? SafetySummarySubject(ofOrder: order.json, in: order.id.home ?? .england) : nil
    }
    async let supplies: [Int: String] = Set(orders.indices).results { place in
      guard let item = items[place] else { return nil }
      return await supplyText(of: item, orders[place].id)
    }
    let time: Instant = await within(clock.rest / 4).now(orElse: self.localTime(), of: home) ?? self.localTime()
    // The searches share a cache, so that they do not each wait for a nation that hangs.
    let summaries = await Set(subjects.compactMap(\.self)).results { [store = caching()] in
      await store.within(timeout).safetySummary(about: $0, adding: [.flags])
    }
    var completed: [ListedOrder] = orders
    for (place, text) in await supplies { completed[place].supplied = text }
    for place in orders.indices {
      guard let item = items[place], let subject = subjects[place], let summary = summaries[subject] else { continue }
      let name = "\(R4.MedicationRequest.type)/\(orders[place].id)"
      var warnings: [EncounterWarning] = summary.warnings.filter { $0.code == .unchecked }
      if !summary.activeAllergies.isEmpty {
        let listed = MedicineCheck.MedicineItem(name: name, json: item.json)
        warnings = await allergyWarnings(for: listed, summary, near: subject.home) + warnings
      }
      if summary.alerts.contains(.deceased) {
        warnings.append(EncounterWarning(.deceased, "the patient is recorded as dead"))
      }
      if let warning = item.validityWarning(at: time, about: name) { completed[place].warnings.append(warning) }
      completed[place].warnings += warnings.map { EncounterWarning($0.code, $0.message, about: [name] + $0.about) }
      completed[place].allergies = summary.allergies
      completed[place].flags = summary.flags
      completed[place].gaps = summary.gaps
      completed[place].allergyStatus = summary.allergyStatus
    }
    return completed
  }

  /// Loads each patient's surviving record. A record that cannot be read is returned as nil, so that an unreachable
  /// nation does not block the list. Each step takes half of the time that is left.
  private func records(_ named: [(id: ResourceID?, near: Nation?)]) async -> [R4.Patient?] {
    var reader = RecordReader(self)
    reader.takesLastKnown = true
    var silent: Set<Nation?> = []
    func home(of patient: (id: ResourceID?, near: Nation?)) -> Nation? { patient.id?.home ?? patient.near }
    for nation in Nation.allCases {
      let names = Set(named.filter { home(of: $0) == nation }.compactMap(\.id)).map {
        ResourceName(type: R4.Patient.type, id: $0)
      }
      reader.store = within(timeout / 2)
      if await unlessFailed({ try await reader.load(names, of: nation) }) == nil { silent.insert(nation) }
    }
    var records: [R4.Patient?] = []
    for (id, near) in named {
      reader.store = within(timeout / 2)
      records.append(
        await unlessFailed {
          guard let id, !silent.contains(id.home), let record = try await reader.patient(id, near: near) else {
            return nil
          }
          return try await reader.person(of: record).resource
        })
    }
    return records
  }

  /// Warns of a death or restriction on another record of a booking's patient, or that this could not be checked.
  private func addingAlerts(to bookings: [ListedOrder]) async -> [ListedOrder] {
    let subjects: [Access.Subject?] = bookings.map { booking in
      guard booking.json.isOpenOrder else { return nil }
      return PatientReference(in: booking.json)?.record.map { .patient($0, near: booking.id.home ?? .england) }
    }
    let found = await Set(subjects.compactMap(\.self)).results { await within(timeout).alertsElsewhere(of: $0) }
    return zip(bookings, subjects).map { booking, subject in
      var booking = booking
      booking.warnings += (subject.flatMap { found[$0] }?.warnings ?? []).map {
        EncounterWarning($0.code, $0.message, about: ["\(R4.Appointment.type)/\(booking.id)"] + $0.about)
      }
      return booking
    }
  }

  /// Corrects the patient reference of each prescription item, appointment and dispense whose call was relinked. The
  /// warnings report these corrections, and resources that could not be checked.
  package func correctingOrders(in versions: [StoredVersion]) async -> (
    versions: [StoredVersion], warnings: [EncounterWarning]
  ) {
    let types = CallResources.orderTypes + [R4.MedicationDispense.type]
    let places = versions.indices.filter { types.contains(versions[$0].name.type) }
    let standings = await standings(
      ofOrders: places.map { (versions[$0].json, versions[$0].name.id.home ?? .england) })
    var (versions, warnings) = (versions, [EncounterWarning]())
    for (place, standing) in zip(places, standings) {
      warnings += standing.warnings(of: versions[place].name.reference, versions[place].json)
      versions[place].json = standing.corrected(versions[place].json)
    }
    return (versions, warnings)
  }
}
