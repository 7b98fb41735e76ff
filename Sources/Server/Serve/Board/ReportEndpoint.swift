import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

/// Gives the board the figures and rows of `quartet encounter report`.
enum ReportEndpoint {
  /// A server holds the whole report in memory, so longer ones are left to the command.
  private static let daysMax: Int64 = 7

  static func answer(_ call: RequestContext) async throws -> JSONValue {
    func value(_ name: String) throws -> String? { try call.query().first { $0.name == name }?.value }
    guard let service = try value("service").flatMap(ReferenceParser.service),
      let start = try value("since").flatMap({ Instant($0) }), let end = try value("before").flatMap({ Instant($0) })
    else { throw Problem.badRequest("'service' must be NATION/ODS, and 'since' and 'before' must be instants") }
    let now: Instant = try await call.cluster.within(call.timeout).clusterTime(of: service.nation) ?? end
    guard now.seconds(since: start) <= daysMax * 86_400 else {
      throw Problem.badRequest("the board reports the last \(daysMax) days: ask an administrator for an earlier period")
    }
    let silent: [Nation] = try await call.cluster.silentNations(within: .seconds(1)).filter { $0 != service.nation }
    let (store, gaps) = call.cluster.guarded(by: call.pass).observed()
    let report: CallReport = try await gaps.requiringNone {
      try await store.allowingEachRead(call.timeout).report(of: service, since: start, before: end, without: silent)
    }
    await call.oversight?.record([try call.access(to: .everybody(service.nation), shown: "the report of \(service)")])
    let doubts: [String] =
      report.warnings.map(\.message) + gaps.damaged.map(\.warning)
      + silent.map { "'\($0)' does not answer, so the calls and tasks that it stores are missing" }
    var json: JSONValue = report.summary
    json.setMember("gaps", to: .array(doubts.map { .string($0) }))
    json.setMember("csv", to: .string(String(decoding: report.csv, as: UTF8.self)))
    return json
  }
}
