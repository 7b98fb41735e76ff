import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let dispatch = DeskCommand(
    "dispatch", "Request an ambulance",
    discussion: """
      Puts a task in the queue of a service, and prints the task's id. If the call already has an open task with the \
      same --need, no second task is created, even if the first was handed over to another service. The open task gets \
      the new location instead, and the new priority if that is more urgent. To queue a further unit, add --need \
      backup.

      The service may be another nation's. If that nation does not answer, a warning says so, and the task waits in \
      the queue of the encounter's own service.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--service", "NATION/ODS", "The ambulance service.", .service),
      DeskWords.priority,
      OptionSpec("--to", "TEXT", "The patient's location. Default: the call's address."),
      OptionSpec("--postcode", "POSTCODE", "The location's postcode.", .postcode),
      OptionSpec(
        "--need", "NEED",
        "What is needed, such as backup. A call has at most one open task for each need. Default ambulance. It is "
          + "stored unencrypted, so put nothing about the patient in it."),
    ] + DeskWords.writing,
    examples: [
      .init(
        "quartet encounter dispatch ID --service england/RX6 --priority C2 --to 'by the bandstand'",
        "Request a C2 ambulance, and print the task's id.")
    ],
    work: { try await $0.dispatch() })

  static let allocate = DeskCommand(
    "allocate", "Send a unit to a task",
    discussion: """
      Claims the task for --user and sends the unit as its leading one. A task that another dispatcher has claimed is \
      refused, as is a unit that is on another task.
      """,
    arguments: [ArgumentSpec("TASK", "Its id, or Task/ID.")],
    options: [
      OptionSpec("--unit", "CALLSIGN", "Which unit.", .callsign),
      OptionSpec("--service", "NATION/ODS", "The unit's service. Default the task's.", .service),
      OptionSpec("--lease", "N", "An existing claim number.", .wholeNumber),
      OptionSpec("--support", nil, "Send it as a supporting unit."),
      OptionSpec(
        "--status", "STATUS", "Update the unit's status instead, as 'quartet dispatch unit' does.",
        .word(UnitStatus.allCases.map(\.rawValue))),
    ] + DeskWords.writing,
    examples: [.init("quartet encounter allocate TASK --unit A1", "Claim it and send A1.")],
    work: { try await $0.allocate() })
}

extension EncounterDesk {
  fileprivate func dispatch() async throws -> ExitCode {
    let encounter = try await resource(R4.Encounter.type, invocation.required(0), called: "ENCOUNTER")
    let service = try neededService("--service", "the ambulance service")
    let priority = try neededPriority(service.nation, or: encounter.home)
    let location = try location() ?? R4.Location.unstated
    let asked = try await perform(
      RequestAmbulance(
        for: encounter, from: service, priority, at: location, need: invocation.text("--need") ?? "ambulance"))
    let task = asked.result.made["task"]
    report(
      asked,
      [
        JSONMember("encounter", asked.result.encounter.json), JSONMember("task", task?.json ?? .null),
        JSONMember("merged", .bool(asked.result.wasMerged)),
        JSONMember("location", asked.result.made["location"]?.json ?? .null),
      ],
      ["\(task?.id.text ?? "")"] + (asked.result.wasMerged ? [Self.merged(asked)] : []))
    return asked.exit
  }

  private static func merged(_ asked: Performed<Arranged>) -> String {
    let news = asked.warnings.contains { $0.code == .notPassedOn } ? "NOT notified" : "notified"
    let place =
      asked.result.made["location"].map { "; the dispatcher was \(news) of the new location, \($0.reference)" } ?? ""
    return "merged into the open request for the same need" + place
      + ". A repeated request can raise its priority, but not lower it"
  }

  fileprivate func allocate() async throws -> ExitCode {
    let task = try await resource(R4.Task.type, invocation.required(0), called: "TASK")
    let unit = try await unit(of: task)
    if let status = try member("--status", of: UnitStatus.self) {
      let done = try await perform(UpdateUnitStatus(unit, on: task, status))
      report(done, [JSONMember("task", done.result.json)], ["\(unit.callsign) \(status.rawValue)"])
      return .ok
    }
    if invocation.has("--support") {
      let done = try await perform(AllocateUnit(unit, to: task, as: .support, lease: nil))
      report(done, [JSONMember("task", done.result.json)], ["\(unit.callsign) is allocated as a supporting unit"])
      return .ok
    }
    let lease: UInt64
    let done: Performed<VersionedID>
    if let given = try invocation.integer("--lease", in: 1...UInt64.max) {
      lease = given
      done = try await perform(AllocateUnit(unit, to: task, lease: lease))
    } else {
      (lease, done) = try await claimAndAllocate(unit, to: task)
    }
    report(
      done, [JSONMember("task", done.result.json), JSONMember("lease", .integer(lease))],
      ["\(unit.callsign) is allocated"])
    return .ok
  }

  private func claimAndAllocate(_ unit: Unit, to task: ResourceID) async throws -> (UInt64, Performed<VersionedID>) {
    var attempt = ""
    while true {
      let lease = try await perform(ClaimTask(task, holder: try holder()), step: "claim" + attempt).result.lease
      do throws(CommandFailure) {
        return (lease, try await perform(AllocateUnit(unit, to: task, lease: lease)))
      } catch {
        guard error.exit == .notApplied else { throw error }
        // The allocation was refused, so release the claim that this command has just taken. Nobody else has the claim
        // number needed to release it, so it would lock all dispatchers out of the task for two minutes.
        let release = try? await perform(ReleaseTask(task, lease: lease), step: "release" + attempt)
        guard release?.isRepeat == true else { throw error }
        // This command is a retry: an earlier run with the same request id already took and released this claim, so the
        // calls above only returned that run's stored results. Change the step name, so that the next iteration counts
        // as a new request and takes a fresh claim.
        attempt = " after \(lease)"
      }
    }
  }

  /// Returns the unit that `--unit` names. Its service is `--service`, or by default the service that owns the task.
  func unit(of task: ResourceID) async throws -> Unit {
    let callsign = try need("--unit", "the unit's callsign")
    var service = try service("--service")
    if service == nil, let nation = task.home {
      let timeout = try invocation.timeout()
      let found = try await reading { () async throws(EncounterError) in
        try await store.within(timeout).read(R4.Task.self, task)
      }
      service = found.resource.service.flatMap { Service(nation, $0) }
    }
    guard let service else { throw CommandFailure.usage("the task's service is unknown: name it with --service") }
    return try unit(callsign, of: service, called: "--unit")
  }

  func unit(_ callsign: String, of service: Service, called name: String) throws(CommandFailure) -> Unit {
    guard let unit = Unit(callsign, of: service) else {
      throw .usage("\(name) takes 1 to 16 characters from A-Z, 0-9 and '-'")
    }
    return unit
  }
}
