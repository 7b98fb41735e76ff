import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet dispatch queues` and `units`.
extension DispatchCommands {
  static let queues = DeskCommand(
    "queues", "List all non-empty queues",
    discussion: """
      Shows the ambulance and callback queues of all services. Use it to find a task that was queued under a mistyped \
      service code. Exit code 75 if a nation did not answer.
      """,
    options: [OptionSpec("--nation", "NATION", "Only this nation. Default all four.", .nation)] + DeskWords.asking,
    examples: [.init("quartet dispatch queues", "Check that every queue has a dispatcher.")],
    work: { desk in
      let timeout = try desk.invocation.timeout()
      var (queues, silent): ([QueueSummary], [Nation]) = ([], [])
      if let nation = try FHIRCommands.nation(desk.invocation) {
        queues = try await desk.store.within(timeout).queues(in: nation)
      } else {
        silent = try await desk.despiteSilence { store in
          for nation in Nation.allCases { queues += try await store.within(timeout).queues(in: nation) }
        }.silent
      }
      if desk.invocation.isJSON {
        let rows: [JSONValue] = queues.map {
          [
            "service": .string("\($0.nation)/\($0.service)"), "kind": .string($0.kind.rawValue),
            "waiting": .integer($0.waiting), "rank": $0.rank.map { .integer($0) } ?? .null,
          ]
        }
        desk.console.json(["queues": .array(rows), "silent": silent.json])
      } else {
        var table = TextTable(["SERVICE", "KIND", ">WAITING", ">MOST URGENT RANK"])
        for queue in queues {
          table.add([
            "\(queue.nation)/\(queue.service)", queue.kind.rawValue, "\(queue.waiting)",
            queue.rank.map { "\($0)" } ?? EncounterDesk.unknown,
          ])
        }
        desk.console.write(table.text)
        if queues.isEmpty, silent.isEmpty {
          desk.reportEmptyList(check: "'quartet dispatch units NATION/ODS': a task that has a unit is in no queue")
        }
      }
      return desk.report(silent: silent)
    })

  static let units = DeskCommand(
    "units", "List the units that are on a task",
    arguments: [ArgumentSpec("NATION/ODS", "The ambulance service, such as england/RX6.", .one, .service)],
    options: DeskWords.asking,
    examples: [.init("quartet dispatch units england/RX6", "Busy units and their status.")],
    work: { desk in
      let service = try desk.service(desk.invocation.required(0), called: "NATION/ODS")
      let timeout = try desk.invocation.timeout()
      let units = try await desk.store.within(timeout).busyUnits(of: service)
      let places = try await desk.store.within(timeout).places(of: units.map(\.task), in: service.nation)
      if desk.invocation.isJSON {
        let rows: [JSONValue] = units.map {
          [
            "unit": .string($0.callsign), "task": .string("Task/\($0.task)"), "part": .string($0.part.rawValue),
            "status": $0.status.map { .string($0.rawValue) } ?? .null,
            "priority": $0.priorityCode.map { .string($0) } ?? .null,
            "radio_reference": .string($0.task.radioReference), "since": .text($0.since?.description) ?? .null,
            "place": places[$0.task].map { .string($0) } ?? .null,
          ]
        }
        desk.console.json(["units": .array(rows)])
      } else {
        var table = TextTable(["UNIT", "TASK", "ROLE", "STATUS", "PRIORITY", "REFERENCE", "LOCATION"])
        for unit in units {
          table.add([
            unit.callsign, unit.task.text, unit.part.rawValue, unit.status?.rawValue ?? "sent",
            unit.priorityCode ?? "-", unit.task.radioReference,
            places[unit.task] ?? EncounterDesk.unknown,
          ])
        }
        desk.console.write(table.text)
        if units.isEmpty { desk.hintAtMistypedService() }
      }
      return .ok
    })
}
