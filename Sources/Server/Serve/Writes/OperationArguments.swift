import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetJSON

/// The arguments of one operation request. Their names, types and counts have been validated.
struct OperationArguments: Sendable {
  private let inputs: [OperationParameter]
  private var values: [String: [JSONValue]] = [:]

  init(_ parameters: JSONValue?, for inputs: [OperationParameter]) throws(Problem) {
    self.inputs = inputs
    guard let list = (parameters?["parameter"] ?? []).array else { throw .badRequest("'parameter' must be a list") }
    for given in list {
      let name = given["name"]?.string ?? ""
      guard let input = inputs.first(where: { $0.name == name }) else {
        let known = inputs.map(\.name).joined(separator: ", ")
        throw .badRequest("the parameter \(Problem.naming(name)) is unknown; this operation takes \(known)")
      }
      guard let value = given[input.member], given.members?.count(where: { $0.name != "id" }) == 2 else {
        throw .badRequest("the parameter '\(name)' must have its value in '\(input.member)', and no other fields")
      }
      values[name, default: []].append(value)
    }
    for input in inputs {
      let count = values[input.name]?.count ?? 0
      if count < input.min {
        throw .badRequest("the parameter '\(input.name)' is required, with its value in '\(input.member)'")
      }
      if count > input.max { throw .badRequest("the parameter '\(input.name)' is given more than \(input.max) times") }
    }
  }

  /// The values of all parameters that are resources.
  var allResources: [JSONValue] { inputs.filter { $0.member == "resource" }.flatMap { values[$0.name] ?? [] } }

  var json: JSONValue { .object(values.map { JSONMember($0.key, .array($0.value)) }) }

  /// True if a parameter refers to a resource by a search, or by an identifier other than a national number.
  var hasReferenceByIdentifier: Bool {
    inputs.filter { $0.type == "Reference" }.flatMap { values[$0.name] ?? [] }.contains {
      $0["reference"]?.string?.contains("?") ?? ($0.patientNumber == nil)
    }
  }

  func resolving(by own: OwnReferences) throws -> OperationArguments {
    var resolved: OperationArguments = self
    for input in inputs where input.member == "resource" {
      resolved.values[input.name] = try values[input.name]?.map { try own.resolving($0) }
    }
    return resolved
  }

  func has(_ name: String) -> Bool { values[name] != nil }

  /// Requires exactly one of two mutually exclusive parameters, and returns true if it is `name`.
  func has(_ name: String, ratherThan other: String) throws(Problem) -> Bool {
    guard has(name) != has(other) else { throw .badRequest("give either '\(name)' or '\(other)'") }
    return has(name)
  }

  func all<Value>(_ name: String, _ read: (JSONValue) throws -> Value?) throws -> [Value] {
    try (values[name] ?? []).map { json in
      if let value = try read(json) { return value }
      let input = inputs.first { $0.name == name }
      throw Problem.invalid(
        name, "'\(name)' must be a valid \(input?.type ?? "value")\(input?.documentation.map { ": \($0)" } ?? "")")
    }
  }

  func one<Value>(_ name: String, _ read: (JSONValue) throws -> Value?) throws -> Value {
    guard let value = try all(name, read).first else { throw Problem.badRequest("the parameter '\(name)' is required") }
    return value
  }

  func text(_ name: String) throws -> String { try one(name, \.string) }
  func optionalText(_ name: String) throws -> String? { try all(name, \.string).first }
  func flag(_ name: String) throws -> Bool? { try all(name, \.bool).first }
  func instant(_ name: String) throws -> Instant? { try all(name) { $0.string.flatMap { Instant($0) } }.first }
  func service(_ name: String) throws -> Service { try one(name) { $0.string.flatMap(ReferenceParser.service) } }

  func choice<Choice: RawRepresentable<String>>(_ name: String, or standard: Choice? = nil) throws -> Choice {
    if let standard, !has(name) { return standard }
    return try one(name) { $0.string.flatMap { Choice(rawValue: $0) } }
  }

  func coding(_ name: String) throws -> Coding {
    try one(name) { json in
      guard let system = json["system"]?.string, let code = json["code"]?.string else { return nil }
      return Coding(system: system, code: code, display: json["display"]?.string)
    }
  }

  /// Returns a parameter's resources. They may lack required fields, which the operation fills in or reports as
  /// missing.
  func resources<Resource: R4Resource>(_ name: String) throws -> [Resource] {
    try all(name) { Resource(json: try RequestContext.validated($0, .partial)) }
  }

  func resource<Resource: R4Resource>(_ name: String) throws -> Resource {
    try one(name) { Resource(json: try RequestContext.validated($0, .partial)) }
  }

  func optionalResource<Resource: R4Resource>(_ name: String) throws -> Resource? {
    has(name) ? try resource(name) as Resource : nil
  }

  var reason: String { get throws { try text("reason") } }
  var lease: UInt64 { get throws { try one("lease", \.uint64) } }
  var optionalLease: UInt64? { get throws { try all("lease", \.uint64).first } }
  var seconds: Int64? { get throws { try all("seconds", \.int64).first } }
  var unit: Unit { get throws { try one("unit") { $0.string.flatMap(ReferenceParser.unit) } } }
  var nation: Nation { get throws { try one("nation") { $0.string.flatMap { Nation($0) } } } }
  var due: Instant { get throws { try one("due") { $0.string.flatMap { Instant($0) } } } }

  /// Parses the parameter `priority`. Each nation has its own ambulance categories, such as England's C2, so the code
  /// is looked up in each of `nations` in turn. If none has it, it is parsed as an urgency that needs no ambulance.
  func priority(in nations: Nation?...) throws -> Priority {
    try one("priority") { json in
      guard let code = json.string else { return nil }
      let own = nations.compactMap { nation in nation.flatMap { Priority($0, code) } }
      return own.first ?? Priority.withoutAmbulance.first { $0.code == code }
    }
  }
}
