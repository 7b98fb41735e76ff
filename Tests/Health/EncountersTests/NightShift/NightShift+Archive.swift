import QuartetBase
import QuartetEncounters
import QuartetRetention

// The steps that move calls into the archive and back. The job's clock is weeks ahead of the shift's.
extension NightShift {
  func archiveEndedCalls(closing calls: [Call]) async throws {
    for call in calls where call.isOpen { try await close(call) }
    try await desks.ward.deliverMessages()
    let before = try await clinicalFacts()
    let report = try await archive.run()
    note("\(report.calls) archived, kept \(report.kept.mapValues(\.count))")
    for call in model.calls where try await desks.ward.encounter(call.id).archiveFile != nil {
      model.archived.append((call, model.orders.filter { $0.call === call }))
      model.calls.removeAll { $0 === call }
      model.orders.removeAll { $0.call === call }
    }
    let difference = try await clinicalFacts().symmetricDifference(before)
    try require(difference.isEmpty, "archiving has changed \(difference)")
  }

  func recall(_ call: Call) async throws {
    let report = try await archive.recall(call.id)
    try require(report.calls.count == 1 && report.differing.isEmpty, "the recall gave \(report)")
    model.calls.append(call)
    model.orders += model.archived.filter { $0.call === call }.flatMap(\.orders)
    model.archived.removeAll { $0.call === call }
  }

  /// Archives everything possible a year later, retries every request, and then recalls everything from the archive.
  func archiveEverything() async throws {
    for job in model.jobs { try await perform(StandDown(job.id, reason: "the shift is over"), as: .dispatch) }
    for call in model.calls where call.isOpen { try await close(call) }
    for (alias, record) in model.aliases.sorted(by: { $0.key < $1.key }).prefix(1)
    where try await survivor(of: alias) == alias {
      _ = try await desks[.callHandling].merge(MergePatients(alias, into: record), as: nextRequest())
    }
    try await desks.ward.deliverMessages()
    let whole = try await archive.snapshot()
    archive.days = 400
    try await archiveEndedCalls(closing: [])
    try require(model.calls.isEmpty, "\(model.calls.map(\.id)) stayed")
    let faults = try await archive.faults()
    try require(faults.isEmpty, "the checker found \(faults)")

    let archived = try await archive.snapshot()
    for send in repeats { try? await send() }
    let effects = try await archive.snapshot().symmetricDifference(archived)
    try require(effects.isEmpty, "repeated requests wrote \(effects)")

    for line in archived where line.contains(" v/Encounter/") {
      guard let id = ResourceID(String(line.split { $0 == "/" || $0 == " " }[3])), !whole.contains(line) else {
        continue
      }
      try await archive.recall(id)
    }
    let difference = try await archive.snapshot().symmetricDifference(whole)
    try require(difference.isEmpty, "the recalls differ in \(difference)")
  }

  /// Returns every patient's alerts and allergies, and the possible allergies that a prescriber would be warned about.
  private func clinicalFacts() async throws -> Set<String> {
    var facts: Set<String> = []
    for id in model.people.map(\.record) + model.aliases.keys {
      let record = try await desks[.prescribing].record(
        of: id, only: R4.AllergyIntolerance.type, timeout: Self.patience)
      let allergies = record.resources.map(\.id.text) + record.doubtful.map { "perhaps \($0)" }
      facts.insert("\(id): \(try await desks.ward.alerts(id)) \(allergies.sorted())")
    }
    return facts
  }
}
