package import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// Details of a patient that still have to be copied to the record, because that is in another nation than the request.
///
/// The request's own transaction stores them in a row at ``Keys/pendingDetails(_:_:_:_:)``. The row has the form of a
/// source's mapping, so that earlier releases accept it and an erasure deletes it.
struct PendingDetails: Sendable {
  let key: Key
  let details: AdditionalPatientDetails
  /// The calls of the request's nation that show the details meanwhile.
  let calls: [ResourceID]

  init(key: Key, details: AdditionalPatientDetails, calls: [ResourceID]) {
    self.key = key
    self.details = details
    self.calls = calls
  }

  init?(_ row: KeyValue, in nation: Nation) {
    guard let record = SourceIDMappingRow(row.value?.bytes ?? [])?.record, let json = row.json,
      let patient = json["patient"]
    else { return nil }
    key = row.key
    details = AdditionalPatientDetails(to: record, patient, from: json["statedBy"]?.string)
    calls = json.elements("calls").compactMap { ResourceID($0.string ?? "", at: nation) }
  }

  func store(_ view: inout DecisionView) {
    let members: JSONValue = .object(present: [
      "patient": details.patient, "statedBy": details.source.map { .string($0) },
      "calls": .list(calls.map { .string($0.text) }),
    ])
    view.put(members, at: key, of: "", for: R4.Patient.type, details.record)
  }
}

/// Deletes the row of details that have been copied. Its calls lose their alerts, so that amending the record lifts them.
struct FinishPatientCopy: EncounterOperation {
  static let name = "finishPatientCopy"
  static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  let nation: Nation
  let key: [UInt8]
  let calls: [ResourceID]
  /// The Patient resource that was copied.
  let patient: JSONValue

  var home: Nation? { nation }

  func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    view.put(Key(key), nil)
    let copied: [PatientAlert] = R4.Patient(json: patient)?.alerts ?? []
    var written: [VersionedID] = []
    for id in calls {
      guard let call = try view.load(R4.Encounter.self, id),
        call.resource.statedAlerts.contains(where: copied.contains),
        let head = try view.stored(R4.Encounter.type, id)?.head
      else { continue }
      var changed: R4.Encounter = call.resource
      changed.json.statedDetails = changed.json.statedDetails.map { $0.without(copied) }
      written.append(try view.update(call, changed, isHidden: head.isHidden))
    }
    return Written(written)
  }
}

extension StoreContext {
  /// Copies the details that wait in `nation` to their patients' records, the oldest first. Any number of processes may
  /// do so at once, because each step's request id derives from its row.
  ///
  /// - Parameter patient: nil for all patients.
  /// - Returns: how many rows were copied, and the errors that left others waiting.
  package func copyPendingDetails(in nation: Nation, of patient: ResourceID? = nil, by agent: Agent)
    async -> (copied: Int, failures: [EncounterError])
  {
    var rows: [PendingDetails] = []
    do throws(EncounterError) {
      try await scan(Keys.pendingDetails(of: patient), of: nation) { row in
        if let pending = PendingDetails(row, in: nation) { rows.append(pending) }
      }
    } catch { return (0, [error]) }
    var failures: [EncounterError] = []
    var copied: Int = 0
    var unreachable: Set<Nation?> = []
    for pending in rows where !unreachable.contains(pending.details.record.home) {
      do throws(EncounterError) {
        try await within(timeout).copy(pending, from: nation, by: agent)
        copied += 1
      } catch {
        failures.append(error)
        if error.isUnanswered { unreachable.insert(pending.details.record.home) }
      }
    }
    return (copied, failures)
  }

  private func copy(_ pending: PendingDetails, from nation: Nation, by agent: Agent)
    async throws(EncounterError)
  {
    let digest: Digest = Digest(of: pending.key.bytes)
    var request: Request = Request(Identifier(high: digest.word0, low: digest.word1), by: agent, at: localTime())
    request.replacesUndone = true
    var adding: StoreResources = StoreResources(at: pending.details.record.home ?? nation, [])
    adding.additions = [pending.details]
    _ = try await performUnreported(adding, as: request.step("copy").within(clock))
    let finishing: FinishPatientCopy = FinishPatientCopy(
      nation: nation, key: pending.key.bytes, calls: pending.calls, patient: pending.details.patient)
    _ = try await performUnreported(finishing, as: request.step("finish").within(clock))
  }

  /// Does a request's steps ``PendingStep/copyDetails(patient:)``. It waits only briefly for the other nation, because
  /// the call shows the details meanwhile.
  func copyDetails<Result>(after performed: inout Performed<Result>, _ request: Request) async {
    for case .copyDetails(let patient) in performed.pendingSteps {
      let patience: Interval = min(clock.rest / 2, .seconds(1))
      guard let home = patient.home, await !isAway(home, before: patience),
        await allowingEachRead(patience).copyPendingDetails(in: performed.nation, of: patient, by: request.agent)
          .failures
          .isEmpty
      else { continue }
      performed.complete(.copyDetails(patient: patient))
    }
  }
}
