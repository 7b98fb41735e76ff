public import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// Completes the linking of a call to a patient: updates the call's resources to refer to that patient, and notifies
/// pharmacies and clinics.
///
/// ``LinkPatient`` already does this as far as its caller's roles allow. The warning `not-moved` lists the resources
/// that remain.
public struct FinishLink: EncounterOperation, Decodable {
  public static let name = "finishLink"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var encounter: ResourceID

  public init(of encounter: ResourceID) { self.encounter = encounter }

  public var home: Nation? { encounter.home }

  /// Only validates the call. The follow-up step after the transaction does the work, and adds its writes to the
  /// result.
  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let call = try view.subject(R4.Encounter.self, encounter).resource
    try call.requireNotArchived()
    view.note(encounter: encounter, patient: call.patient)
    return Written([])
  }
}

extension FinishLink: StagedOperation {
  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Written>) async {
    var steps = RelinkFollowUp(reader, encounter: encounter, request: request)
    await steps.run()
    await steps.recheckPrescriptions()
    performed.result.resources = steps.written
    performed.warnings += steps.warnings
  }
}

extension LinkPatient: StagedOperation {
  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Opened>) async {
    guard performed.takeCallToFinish() != nil else { return }
    var steps = RelinkFollowUp(reader, encounter: encounter, request: request)
    await steps.run()
    await steps.recheckPrescriptions()
    await steps.warnOfDataLeftBehind()
    performed.warnings += steps.warnings
  }
}

extension MarkAttendance: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<VersionedID>)
    async
  {
    await reader.finishLink(after: &performed, request)
    guard attendance == .noShow else { return }
    performed.warnings += await reader.warningsOfLostBookings(afterEnding: appointment, in: performed.nation)
  }
}

extension CheckReader {
  /// Completes the pending patient link of a call whose order was just fulfilled. The user who linked the call may have
  /// lacked permission to update the order.
  func finishLink<Result>(after performed: inout Performed<Result>, _ request: Request) async {
    let calls = performed.pendingSteps.compactMap { if case .finishLink(let call, _, _) = $0 { call } else { nil } }
    guard let id = calls.first else { return }
    let located = await read(.previousPatient) { [home = performed.nation] in
      try await $0.locate(R4.Encounter.type, id, near: home)
    }
    guard let encounter = located.value else { return }
    // Try to update the call's other resources to the new patient, and ignore refusals, because this user may lack
    // permission to change them. Until they are updated, reads take the correct patient from the call.
    var steps = RelinkFollowUp(self, encounter: encounter, request: request)
    await steps.run()
    if steps.wasInterrupted { performed.warnings += steps.warnings }
  }
}

extension StoreContext {
  package func unfinishedLinks(progress: (Int) -> Void = { _ in })
    async throws(EncounterError) -> [ResourceID]
  {
    var unfinished: [ResourceID] = []
    var count = 0
    for nation in Nation.allCases {
      var range = Keys.requests
      while true {
        let page = try await reading { () async throws(QuartetError) in
          try await store(of: nation).range(
            RangeQuery(range: range, limit: 500), options: clock.reading
          ).value
        }
        for record in page.items.compactMap(\.json) where record["operation"]?.string == LinkPatient.name {
          guard let call = record["encounter"]?.string.flatMap({ ResourceID($0, at: nation) }) else { continue }
          if await isLinkUnfinished(of: call) { unfinished.append(call) }
        }
        count += page.items.count
        progress(count)
        guard page.more, let last = page.items.last else { break }
        range.start = last.key.successor
      }
    }
    var seen: Set<RecordReader.Person> = []
    return unfinished.filter { seen.insert(.init(id: $0, home: $0.home)).inserted }
  }

  private func isLinkUnfinished(of encounter: ResourceID) async -> Bool {
    let parts = await callParts(of: encounter)
    guard parts.unread.isEmpty, parts.silent.isEmpty else { return true }
    return await zip(parts.read, standings(of: parts.read.map { ($0.json, $0.nation) })).contains {
      part, standing in
      standing.isMisleading || standing == .unknown || standing != .asNamed && part.isOpenOrder
    }
  }
}
