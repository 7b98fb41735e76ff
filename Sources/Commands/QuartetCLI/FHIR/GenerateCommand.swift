import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetSynthetic
import QuartetSystem

/// `quartet generate`: synthetic encounters as files.
enum GenerateCommand {
  static let spec = CommandSpec(
    "generate", "Generate synthetic FHIR encounters",
    discussion: """
      Generates 111 and 999 calls and their outcomes in four nations, with the rate and mix of a winter weekend's peak \
      day, ending about now. The same --encounters, --seed and --at give the same file. Patients have valid numbers \
      from test ranges; one in ten is not identified, 3 % of calls are somebody's third within 96 hours, 8 % are for \
      patients from another nation.

      Give the result to 'quartet fhir import'. An NHS, CHI or H&C number belongs to one patient, so import only one \
      seed's output into a cluster.
      """,
    options: [
      OptionSpec("--encounters", "N", "How many. Default 1000."),
      OptionSpec("--seed", "S", "The random seed. Default 2026."),
      OptionSpec("--at", "TIME", "When they end, as 2026-01-10T09:30:00Z. Default the last full ten minutes."),
      OptionSpec(
        "--format", "ndjson|bundles",
        "One resource, or one encounter's transaction bundle, per line. Default ndjson."),
      OptionSpec(
        "--full", nil,
        "Encounters of real size: 18 to 132 KB each instead of 8, with triage, bookings and prescriptions."),
      OptionSpec("--out", "FILE", "The output file. Default standard output."),
    ],
    examples: [
      .init("quartet generate --encounters 10000 --out day.ndjson", "60,000 resources in a file."),
      .init("quartet generate --encounters 100 --full | quartet fhir import -",
        "Generate 100 encounters, and import them."),
    ],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let count = try invocation.integer("--encounters", in: 1...50_000_000) ?? 1_000
    let seed = try invocation.integer("--seed", in: 0...UInt64.max) ?? 2026
    let isBundles = try invocation.choice("--format", of: ["ndjson", "bundles"], default: "ndjson") == "bundles"
    let end = try Self.end(invocation)
    let path = invocation.text("--out")
    if invocation.isJSON, path == nil { throw CommandFailure.usage("--json needs --out, because the data would otherwise share standard output with the report") }
    let file = try OutputFile(path)
    var source = SyntheticEncounters(
      seed: seed, detail: invocation.has("--full") ? .full : .brief,
      delay: SyntheticEncounters.delay(ofFirst: count, endingAt: Int(end.milliseconds / 1_000)))
    var resources = 0
    var bytes = 0
    for number in 1...count {
      let encounter = source.next()
      let lines = isBundles ? [bundle(encounter)] : encounter.resources.map(\.body)
      for line in lines {
        try file.write(line + [0x0A])
        bytes += line.count + 1
      }
      resources += encounter.resources.count
      if number % 500 == 0 { invocation.console.progress("\(number) of \(count) encounters", isMilestone: false) }
    }
    try file.finish()
    if invocation.isJSON {
      invocation.console.json([
        "encounters": .integer(count), "resources": .integer(resources), "bytes": .integer(bytes), "seed": .integer(seed),
        "at": .string("\(end)"),
      ])
    } else {
      invocation.console.progress(
        "\(count) encounters, \(resources) resources, \(bytes / 1_024) KB, --seed \(seed) --at \(end)", isMilestone: true)
    }
    return .ok
  }

  /// Of the clock only full ten minutes count, so that files made one after the other go together.
  private static func end(_ invocation: Invocation) throws(CommandFailure) -> Instant {
    guard let text = invocation.text("--at") else {
      let (now, tenMinutes) = (FHIRCommands.now(), Int64(600_000))
      return Instant(milliseconds: now.milliseconds / tenMinutes * tenMinutes) ?? now
    }
    // The youngest patients were born in 2019.
    guard let end = Instant(text), ("2020"..<"9999").contains("\(end)") else {
      throw .usage("--at takes a time from 2020 on, such as 2026-01-10T09:30:00Z")
    }
    return end
  }

  /// The encounter as a transaction: each resource under a `urn:uuid:` that the others refer to.
  private static func bundle(_ encounter: SyntheticEncounters.Encounter) -> [UInt8] {
    var names: [String: String] = [:]
    for resource in encounter.resources { names["\(resource.type)/\(resource.id)"] = "urn:uuid:\(resource.id)" }
    func renamed(_ value: JSONValue) -> JSONValue {
      switch value {
      case .array(let elements): .array(elements.map(renamed))
      case .object(let members):
        .object(
          members.map { member in
            guard member.name == "reference", let text = member.value.string, let name = names[text] else {
              return JSONMember(member.name, renamed(member.value))
            }
            return JSONMember(member.name, .string(name))
          })
      case .null, .bool, .number, .string: value
      }
    }
    let entries = encounter.resources.map { resource -> JSONValue in
      guard var json = try? JSONValue(parsing: resource.body) else { preconditionFailure("a generated resource is not valid JSON") }
      json = renamed(json)
      json.setMember("id", to: nil)
      return [
        "fullUrl": .string("urn:uuid:\(resource.id)"), "resource": json,
        "request": ["method": "POST", "url": .string(resource.type)],
      ]
    }
    let bundle: JSONValue = ["resourceType": "Bundle", "type": "transaction", "entry": .array(entries)]
    return bundle.serialized()
  }
}
