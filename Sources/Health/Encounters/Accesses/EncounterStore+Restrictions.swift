import QuartetBase
import QuartetJSON

/// Whether a person's data is restricted.
package enum RestrictionStatus: Hashable, Sendable {
  case unrestricted
  /// The records could not be read in time.
  case unchecked
  /// Restricted by the security label on the given Patient records. A corrupt record also counts as restricted, because
  /// otherwise corrupting it would lift the restriction.
  case restricted(by: [ResourceID])

  /// Combines several results into the strictest of them.
  package init(_ all: some Sequence<RestrictionStatus>) {
    self = all.reduce(.unrestricted) { strictest, next in
      switch (strictest, next) {
      case (.restricted(let some), .restricted(let more)): .restricted(by: Set(some + more).sorted())
      case (.restricted, _), (_, .unrestricted): strictest
      default: next
      }
    }
  }

  package var isRestricted: Bool { if case .restricted = self { true } else { false } }
}

extension StoreContext {
  /// Determines for each subject whether its data is restricted. It is if any Patient record that is, or may be, that
  /// person's has a restricting security label.
  ///
  /// For an unreachable nation, related records are searched with stale reads, so that its outage does not block access
  /// to everybody's data. If the person's own record is in that nation, a stale read can prove a restriction but cannot
  /// rule one out, so the result is at best `unchecked`.
  package func restrictions(of subjects: Set<Access.Subject>) async -> [Access.Subject:
    RestrictionStatus]
  {
    guard !subjects.isEmpty else { return [:] }
    let store = await readingAhead(about: Array(subjects))
    let silent =
      await unlessFailed { try await store.silentNations(within: min(timeout / 2, .seconds(1))) }
      ?? Nation.allCases
    let copies = store.readingStale(silent)
    let named = await subjects.results { subject in
      var isLabelled = false
      let found = await copies.checking { (store) async throws(EncounterError) in
        try await store.records(of: subject) { isLabelled = $0.statedAlerts.contains(.restricted) }
      }
      return isLabelled ? (records: found.records, doubt: .restricted(by: found.records)) : found
    }
    // Check each distinct patient once, because many subjects resolve to the same patient.
    let labelled = await Set(
      named.values.flatMap(\.records).map { Access.Subject.patient($0, near: $0.home ?? .england) }
    )
    .results { subject -> RestrictionStatus? in
      guard case .patient(let id, let home) = subject else { return nil }
      let found = await copies.checking { (store) async throws(EncounterError) in
        try await store.restrictedRecords(relatedTo: id)
      }
      guard found.records.isEmpty else { return .restricted(by: found.records) }
      return RestrictionStatus([found.doubt, silent.contains(home) ? .unchecked : .unrestricted])
    }
    return named.mapValues { records, doubt in
      RestrictionStatus([doubt] + records.map { labelled[.patient($0, near: $0.home ?? .england)] ?? .unchecked })
    }
  }

  /// Returns the open tasks of a call and of those that reopened it. A nation that does not answer is left out.
  package func openTasks(of encounter: ResourceID) async -> [R4.Task] {
    var (waiting, seen): ([ResourceID], Set<ResourceID>) = ([encounter], [encounter])
    var tasks: [R4.Task] = []
    while let call = waiting.popLast() {
      let parts = await callParts(of: call, types: [R4.Task.type, R4.Encounter.type]).read
      tasks += parts.compactMap { R4.Task(json: $0.json) }.filter { $0.status?.isOpen == true }
      waiting += parts.filter { $0.type == R4.Encounter.type && seen.insert($0.id).inserted }.map(\.id)
    }
    return tasks
  }

  private func checking(_ search: (Self) async throws(EncounterError) -> [ResourceID]) async
    -> (records: [ResourceID], doubt: RestrictionStatus)
  {
    let (store, gaps) = observed()
    do {
      let records = try await search(store)
      return (records, gaps.damaged.isEmpty ? .unrestricted : .restricted(by: []))
    } catch {
      return ([], error.code == .damaged ? .restricted(by: []) : .unchecked)
    }
  }

  /// Resolves a subject to the ids of its stored Patient records. Each id includes its home nation.
  /// - Parameter inspect: is given the subject's call, if it is one.
  func records(of subject: Access.Subject, inspect: (R4.Encounter) -> Void = { _ in })
    async throws(EncounterError) -> [ResourceID]
  {
    var reader = RecordReader(self)
    switch subject {
    case .everybody: return []
    case .patient(let id, let nation):
      return id.home != nil ? [id] : try await reader.patient(id, near: nation).map { [$0.id] } ?? []
    case .encounter(let id, let nation):
      guard let call = try await reader.find(R4.Encounter.type, id, near: nation) else { return [] }
      R4.Encounter(json: call.json).map(inspect)
      let holders = try await holders(ofNumberIn: call.json)
      guard let patient = PatientReference(in: call.json)?.record else { return holders }
      return try await records(of: .patient(patient, near: call.nation)) + holders
    }
  }

  private func restrictedRecords(relatedTo id: ResourceID) async throws(EncounterError)
    -> [ResourceID]
  {
    async let linked = outcome { () async throws(EncounterError) in try await records(linkedInPlaceOf: id) }
    async let own = outcome { () async throws(EncounterError) in try await restrictedRecords(of: id) }
    let answers = await (own: own, linked: linked)
    var found = try answers.own.get()
    guard found.isEmpty else { return found }
    for other in try answers.linked.get() where found.isEmpty { found = try await restrictedRecords(of: other) }
    return found
  }

  /// If this record was created with a call, returns the other records that the call is linked to. Linking may leave
  /// this record unmerged, and it still holds details that the caller gave about that patient.
  private func records(linkedInPlaceOf id: ResourceID) async throws(EncounterError) -> [ResourceID] {
    guard id.isMadeHere, let home = id.home, let request = try await firstRequest(of: R4.Patient.type, id)
    else { return [] }
    let call = ResourceID(home: home, request: request, role: "encounter")
    return try await records(of: .encounter(call, near: home)).filter { $0 != id }
  }

  private func restrictedRecords(of id: ResourceID) async throws(EncounterError) -> [ResourceID] {
    var reader = RecordReader(self)
    guard let person = try await reader.patient(id) else { return [] }
    let survivor = try await reader.person(of: person)
    // After a merge, a "restricted" label on either record counts, unless the surviving record explicitly lifts the
    // restriction. That exception is needed because the replaced record cannot be amended to remove its label.
    let deciding = survivor.resource.deniedAlerts.contains(.restricted) ? [survivor] : [person, survivor]
    if deciding.contains(where: { $0.resource.alerts.contains(.restricted) }) { return [survivor.id] }
    let search = try await RecordSearch(
      self, survivor.id, withRelated: true, having: .restricted, scanning: [], reusing: reader)
    return search.related.map(\.record.id)
  }
}

extension R4.Patient {
  /// Returns true if replacing `earlier` with this version could lift a restriction: by clearing the security label, or
  /// by changing a detail that is used to match related records.
  package func mayLiftRestriction(of earlier: R4.Patient) -> Bool {
    let hasLabel = earlier.alerts.contains(.restricted)
    if hasLabel, !alerts.contains(.restricted), deniedAlerts.contains(.restricted) { return true }
    let (old, new) = (earlier.demographics, demographics)
    let details: [KeyPath<Demographics, String?>] =
      [\.given, \.family, \.birthDate, \.gender, \.postcode]
    return details.contains { old[keyPath: $0] != nil && old[keyPath: $0] != new[keyPath: $0] }
      || !Set(earlier.numbers.map(\.number)).isSubset(of: numbers.map(\.number))
      // Adding a verified number can lift a restriction too: this record then stops matching a restricted record that
      // has a different verified number.
      || !Set(PersonIdentity(patient: json).verified).isSubset(of: PersonIdentity(patient: earlier.json).verified)
  }
}
