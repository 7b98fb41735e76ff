import QuartetBase
import QuartetJSON
import QuartetSimulator

/// Requests and runs on their way between the processes of one simulation: one line of JSON each.
enum SimulationLine {
  static func json(_ request: SimulationOptions) -> JSONValue {
    .object(present: [
      "seed": .integer(request.seed), "profile": .string(request.profile.rawValue),
      "defect": request.defect.map { .string($0.rawValue) },
      "kept": request.kept.map { .array($0.map { .integer($0) }) },
      "calmed": .array(request.calmed.map { .string($0.rawValue) }), "until": .integer(request.faultyTime.nanoseconds),
      "variant": .integer(request.variant),
    ])
  }

  static func request(_ json: JSONValue) -> SimulationOptions? {
    guard let seed = json["seed"]?.uint64, let profile = json["profile"]?.string.flatMap(SimulationProfile.init),
      let until = json["until"]?.int64
    else { return nil }
    return SimulationOptions(
      seed: seed, profile: profile, faultyTime: Interval(nanoseconds: until),
      defect: json["defect"]?.string.flatMap(PlantedDefect.init),
      kept: json["kept"]?.array.map { Set($0.compactMap { $0.int64.map { Int($0) } }) },
      calmed: Set((json["calmed"]?.array ?? []).compactMap { $0.string.flatMap(WeatherKind.init) }),
      variant: json["variant"]?.uint64 ?? 0)
  }

  static func json(_ run: SimulationReport) -> JSONValue {
    .object(present: [
      "seed": .integer(run.seed), "violation": run.violation.map { .string($0) },
      "time": .integer(run.virtualTime.nanoseconds), "events": .integer(run.events),
      "writes": .integer(run.acknowledgedWrites), "reads": .integer(run.answeredReads),
      "unknown": .integer(run.unknownOutcomes),
      "faults": .array(run.faults.map { [.string($0.kind.rawValue), .integer($0.count)] }),
      "probes": .array(run.probes.map { [.string($0.probe.rawValue), .integer($0.count)] }),
      "injections": .array(
        run.injections.map {
          .array([.integer($0.number), .integer($0.at.nanoseconds), .string($0.text)])
        }), "fingerprint": .base64(run.fingerprint.bytes),
    ])
  }

  static func run(_ json: JSONValue) -> SimulationReport? {
    guard let seed = json["seed"]?.uint64, let bytes = json["fingerprint"]?.base64Bytes else { return nil }
    var reader = ByteReader(bytes)
    guard let fingerprint = try? reader.digest("fingerprint") else { return nil }
    func integer(_ name: String) -> Int64 { json[name]?.int64 ?? 0 }
    return SimulationReport(
      seed: seed, violation: json["violation"]?.string, virtualTime: Interval(nanoseconds: integer("time")),
      events: json["events"]?.uint64 ?? 0, acknowledgedWrites: Int(integer("writes")),
      answeredReads: Int(integer("reads")), unknownOutcomes: Int(integer("unknown")),
      faults: counts(json["faults"]).map { .init(kind: $0, count: $1) },
      probes: counts(json["probes"]).map { .init(probe: $0, count: $1) },
      injections: (json["injections"]?.array ?? []).compactMap { item in
        guard let number = item[0]?.int64, let at = item[1]?.int64, let text = item[2]?.string else { return nil }
        return Injection(number: Int(number), at: Interval(nanoseconds: at), kinds: [], text: text)
      }, fingerprint: fingerprint)
  }

  private static func counts<Kind: RawRepresentable<String>>(_ json: JSONValue?) -> [(Kind, Int)] {
    (json?.array ?? []).compactMap { item in
      guard let kind = item[0]?.string.flatMap(Kind.init(rawValue:)), let count = item[1]?.int64 else { return nil }
      return (kind, Int(count))
    }
  }
}
