/// Changes only an encounter's status: the caller is waiting, a clinician is attending, or observation begins or ends.
public struct MoveEncounter: EncounterOperation, Decodable {
  public static let name = "moveEncounter"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  /// The status change to make.
  public enum Step: String, Hashable, Sendable, CaseIterable, Codable {
    case arrive, attend, leave, comeBack
  }
  public var encounter: ResourceID
  public var step: Step

  public init(_ encounter: ResourceID, _ step: Step) {
    self.encounter = encounter
    self.step = step
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
    let (loaded, status) = try view.encounter(encounter, step.event)
    return try view.move(loaded, to: status)
  }
}

extension MoveEncounter.Step {
  var event: EncounterEvent {
    switch self {
    case .arrive: .arrive
    case .attend: .attend
    case .leave: .leave
    case .comeBack: .comeBack
    }
  }
}

/// Transfers an encounter to another service in any nation. The encounter remains stored in its home nation.
public struct TransferCare: EncounterOperation, Decodable {
  public static let name = "transferCare"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  static let referral: JSONValue = .concept("http://snomed.info/sct", "3457005", "Patient referral")
  public var encounter: ResourceID
  public var service: Service
  public var reason: String

  public init(_ encounter: ResourceID, to service: Service, reason: String) {
    self.encounter = encounter
    self.service = service
    self.reason = reason
  }

  public var home: Nation? { encounter.home }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Arranged {
    let (loaded, _) = try view.encounter(encounter, .arrange)
    let code: JSONValue = Self.referral
    var request = R4.ServiceRequest(
      encounter: encounter, patient: loaded.resource.json["subject"], code: code, performer: service, at: view.at)
    request.json.setMember("reasonCode", to: [["text": .string(reason)]])
    var changed = loaded.resource
    changed.setService(service)
    let work = (view.request.isMinimal ? [] : try view.openTasks(of: encounter)).filter {
      $0.id.home != service.nation || $0.task?.service != service.code
    }
    if !work.isEmpty {
      view.warnings.append(
        EncounterWarning(
          .notMoved,
          "the call's tasks were not transferred with it: move any that \(service) should take over. "
            + "Callbacks cannot be moved to another nation",
          about: work.map { "\(R4.Task.type)/\($0.id)" }))
    }
    let made = try view.createInMinute(request, role: "request")
    return Arranged(encounter: try view.update(loaded, changed), made: ["request": made])
  }
}

extension TransferCare: StagedOperation {
  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    minimal(request, if: error.code == .unauthorised)
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Arranged>) async {
    // Warn if the receiving nation is partitioned. `isAway` returns false for a timeout above `timeoutMax`, assuming
    // that the client prefers to wait. A transfer never waits for the receiving nation, so cap the timeout to get a
    // real answer.
    let patience = min(reader.clock.rest, AbsenceWatch.timeoutMax)
    guard service.nation != home, await reader.isAway(service.nation, before: patience) else {
      performed.warnings += await reader.warningsOfUnknown(service, given: encounter)
      return
    }
    performed.warnings.append(
      EncounterWarning(
        .notConfirmed,
        "the call was transferred and is no longer in your list, but '\(service.nation)' does not answer, "
          + "so the receiving service may not see the call: "
          + "ring \(service), or transfer the call back",
        about: ["\(R4.Encounter.type)/\(encounter)"]))
  }
}

extension DecisionView {
  /// Sets the encounter's status. Writes no new version if it already has that status.
  mutating func move(_ loaded: Loaded<R4.Encounter>, to status: EncounterStatus) throws(DecisionStop) -> VersionedID {
    guard loaded.resource.status != status else {
      return VersionedID(type: R4.Encounter.type, id: loaded.id, version: loaded.version)
    }
    var changed = loaded.resource
    changed.setStatus(status, at: at)
    return try update(loaded, changed)
  }
}
