import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Describes one input or output of an operation.
struct OperationParameter: Sendable {
  let name: String
  /// A FHIR type, such as `string`, `Reference` or `Patient`.
  let type: String
  var documentation: String?
  /// The allowed values, or empty if the parameter has no fixed list.
  var codes: [String] = []
  var (min, max): (Int, Int) = (1, 1)
  /// Returns the extensions that an output has beside its value.
  var extensions: (@Sendable (_ value: JSONValue) -> JSONValue)?

  init(_ name: String, _ type: String = "string", _ documentation: String? = nil) {
    self.name = name
    self.type = type
    self.documentation = documentation
  }

  static func reference(_ name: String, to type: String) -> OperationParameter {
    OperationParameter(name, "Reference", "\(type)/ID")
  }
  static func service(_ name: String) -> OperationParameter {
    OperationParameter(name, "string", "NATION/ODS, such as england/RX6")
  }

  static func choice<Choice: CaseIterable & RawRepresentable<String>>(_ name: String, _: Choice.Type)
    -> OperationParameter
  {
    var parameter = OperationParameter(name, "code", Choice.allCases.map(\.rawValue).joined(separator: ", "))
    parameter.codes = Choice.allCases.map(\.rawValue)
    return parameter
  }

  var optional: OperationParameter { times(0, 1) }

  func times(_ min: Int, _ max: Int) -> OperationParameter {
    var parameter = self
    (parameter.min, parameter.max) = (min, max)
    return parameter
  }

  /// The name of the field in `Parameters.parameter` that holds the value, such as `valueString` or `resource`.
  var member: String {
    let isResource = type.first?.isUppercase == true && !["Reference", "Coding", "Period", "Quantity"].contains(type)
    return isResource ? "resource" : "value" + type.prefix(1).uppercased() + type.dropFirst()
  }

  func definition(use: String) -> JSONValue {
    .object(present: [
      "name": .string(name), "use": .string(use), "min": .integer(min), "max": .string(max == .max ? "*" : "\(max)"),
      "documentation": documentation.map { .string($0) }, "type": .string(type),
    ])
  }
}

extension JSONValue {
  /// Returns a Parameters resource, given the values of each output.
  static func parameters(_ outputs: [OperationParameter], _ values: [[JSONValue]]) -> JSONValue {
    let parameters: [JSONValue] = zip(outputs, values).flatMap { output, values in
      values.map { value in
        let extensions: [JSONMember] = output.extensions.map { [JSONMember("extension", $0(value))] } ?? []
        return .object([JSONMember("name", .string(output.name))] + extensions + [JSONMember(output.member, value)])
      }
    }
    return .object(present: ["resourceType": "Parameters", "parameter": .list(parameters)])
  }
}

/// The result of an operation as FHIR parameters.
protocol OperationOutput: RecordedResult {
  static var outputs: [OperationParameter] { get }
  /// The values of each output, in the order of ``outputs``.
  var values: [[JSONValue]] { get }
}

extension VersionedID: OperationOutput {
  static var outputs: [OperationParameter] { outputs(called: "resource") }
  var values: [[JSONValue]] { [[link], [.integer(version)]] }

  fileprivate var link: JSONValue { ["reference": .string(reference)] }
  fileprivate static func outputs(called name: String) -> [OperationParameter] {
    [
      OperationParameter(name, "Reference"),
      OperationParameter("version", "integer", "The version of '\(name)' after the operation."),
    ]
  }
}

extension Written: OperationOutput {
  static var outputs: [OperationParameter] { [OperationParameter("resource", "Reference").times(0, .max)] }
  var values: [[JSONValue]] { [resources.map(\.link)] }
}

extension Arranged: OperationOutput {
  static var outputs: [OperationParameter] {
    VersionedID.outputs(called: "encounter") + [
      OperationParameter("task", "Reference").optional, OperationParameter("made", "Reference").times(0, .max),
      OperationParameter(
        "wasMerged", "boolean", "True if the request was merged into an open one instead of creating a second."),
    ]
  }

  var values: [[JSONValue]] {
    let all = made.sorted { $0.key < $1.key }
    return encounter.values + [made["task"].map { [$0.link] } ?? [], all.map(\.value.link), [.bool(wasMerged)]]
  }
}

extension Claimed: OperationOutput {
  static var outputs: [OperationParameter] {
    VersionedID.outputs(called: "resource") + [
      OperationParameter("lease", "integer"), OperationParameter("until", "instant"),
    ]
  }

  var values: [[JSONValue]] { item.values + [[.integer(lease)], [.string("\(until)")]] }
}

extension Disposed: OperationOutput {
  static var outputs: [OperationParameter] {
    VersionedID.outputs(called: "encounter") + [
      OperationParameter("rank", "integer"),
      OperationParameter(
        "wasRaised", "boolean",
        "True if the call was made more urgent than requested. "
          + "A repeat caller gets at least the priority of a callback from a clinician."),
      OperationParameter("raisedTask", "Reference", "An open task that was upgraded to the call's new priority.").times(
        0, .max),
    ]
  }

  var values: [[JSONValue]] { encounter.values + [[.integer(rank)], [.bool(wasRaised)], raisedTasks.map(\.link)] }
}

extension Opened: OperationOutput {
  static var outputs: [OperationParameter] {
    VersionedID.outputs(called: "encounter") + [
      OperationParameter("patient", "Reference"),
      OperationParameter(
        "repeatCaller", "code",
        "Whether the patient has had at least two earlier calls within 96 hours: `yes`, `no` or `partial`. "
          + "`partial` means that such calls were found but might be about somebody else, so ask the caller."
      ),
      OperationParameter("earlier", "Reference").times(0, .max),
      OperationParameter(
        "unheard", "code",
        "A nation that could not be fully checked for earlier calls. Ask the caller whether they have called before."
      ).times(0, .max),
    ]
  }

  var values: [[JSONValue]] {
    encounter.values + [
      [["reference": .string("Patient/\(patient)")]], [.string(repeatCaller.answer.rawValue)],
      repeatCaller.earlier.map { ["reference": .string("Encounter/\($0)")] },
      repeatCaller.unheard.map { .string("\($0)") },
    ]
  }
}
